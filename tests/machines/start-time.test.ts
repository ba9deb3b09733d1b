/** Machines get monotonic times, which begin anywhere: what a node does must not depend on when it starts. */
import { lanConfig, Rng, Swim } from "@hearsay/core";
import { createCodec } from "@hearsay/wire";
import { expect, test } from "vitest";
import { type ExtendedSerf, Facade } from "../facade.ts";
import { aliveOf } from "../solo.ts";

const codec = createCodec();
const options = () => ({
  name: "me",
  addr: Uint8Array.of(127, 0, 0, 1),
  port: 7946,
  config: lanConfig,
  codec,
  rng: new Rng(5),
});

/** All packets, streams and events of a node in its first minute, with their time since the start. Its only peer is silent. */
function history(machine: Swim | ExtendedSerf, start: number): string[] {
  const lines: string[] = [];
  const out = { buffer: new Uint8Array(codec.maxPacketBytes), length: 0, to: { address: "", port: 0 } };
  const drain = (now: number) => {
    const note = (text: string) => lines.push(`${Math.round(now - start)} ${text}`);
    while (machine.pollTransmit(out)) note(`${out.to.address} ${out.buffer.subarray(0, out.length).join()}`);
    for (let stream = machine.pollStream(); stream; stream = machine.pollStream())
      note(`${stream.kind} ${stream.to.address}`);
    for (let event = machine.pollEvent(); event; event = machine.pollEvent()) note(event.type);
  };
  machine.start(start);
  drain(start);
  machine.handlePacket({ address: "127.0.0.2", port: 7946 }, codec.encode(aliveOf(2)), start);
  drain(start);
  for (let now = machine.nextDeadline(); now <= start + 60_000; now = machine.nextDeadline()) {
    machine.handleTimeout(now);
    drain(now);
  }
  return lines;
}

test.each([
  ["memberlist", () => new Swim(options())],
  [
    "Serf with extensions",
    (start: number) => {
      const extensions = { wallOffsetMs: 1_700_000_000_000 - start, generation: 1, counterGeneration: 1 };
      return new Facade({ ...options(), extensions });
    },
  ],
])("%s: a node that starts late does the same as one that starts at 0", (_, create) => {
  const expected = history(create(0), 0);
  expect(expected.length).toBeGreaterThan(20);
  const late = 2 ** 30;
  expect(history(create(late), late)).toEqual(expected);
});
