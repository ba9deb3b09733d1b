/** TCP on slow and lossy links: shared segments, the queue at a bottleneck, and the cost of a loss. */
import type { ConnectionMachine } from "@hearsay/core";
import { describe, expect, it } from "vitest";
import { ScriptedMachine } from "../testing/scripted-machine.ts";
import type { StreamsHost } from "./connection.ts";
import { End } from "./kept-connection.ts";
import { World } from "./world.ts";

/** Records when the bytes of its connection arrive. */
class Reader extends ScriptedMachine {
  readonly arrivals: { readonly at: number; readonly bytes: Uint8Array }[] = [];
  readonly connections = {
    handleBytes: (_id: number, bytes: Uint8Array, at: number) => {
      this.arrivals.push({ at, bytes });
      return true;
    },
    handleDrain() {},
  } as Partial<ConnectionMachine> as ConnectionMachine;
}

/** An open connection from a writer to a reader. The writer's link has the given speed. */
function connect(oneWayMs: number, bytesPerSecond?: number) {
  const world = new World<Reader, string>({ seed: 1, network: { latency: { kind: "constant", ms: oneWayMs } } });
  const { network } = world;
  const add = (address: string) => world.add(new Reader(world.fidelity.codec), { address, port: 7946 });
  const [writer, reader] = [add("10.0.0.1"), add("10.0.0.2")];
  network.setBandwidth(writer, bytesPerSecond);
  const host: StreamsHost<Reader, string> = {
    network,
    traffic: undefined,
    ledger: { streamSent() {} } as unknown as StreamsHost<Reader, string>["ledger"],
    now: () => world.now,
    find: () => undefined,
    at: (time, run) => world.at(time, run),
    run: (node, command) => command(node.machine, world.now),
    whenAnswered() {},
  };
  const end = new End(host, writer, 1);
  end.peer = new End(host, reader, 1);
  end.peer.peer = end;
  const { arrivals } = reader.machine;
  return {
    world,
    writer,
    reader,
    arrivals,
    arrivalTimes: () => arrivals.map(({ at }) => at),
    write: (length: number, byte = 0) => end.write(new Uint8Array(length).fill(byte)),
    /** Sends a packet from the writer, and returns its delay: ms. Infinity if it is dropped. */
    packetDelay: () =>
      network.route(writer, reader, 50, world.now) ? network.arrivals[0] - world.now : Number.POSITIVE_INFINITY,
    /** The network loses the next segment, and no other. */
    loseOnce() {
      let draws = 0;
      // The network reads a loss rate twice for a draw, or once if the rate is 0.
      Object.defineProperty(writer, "egressLoss", { get: () => (draws++ < 2 ? 1 : 0) });
      network.uneven();
    },
  };
}

describe("small writes", () => {
  it("share segments while they wait for a slow link, and keep their order", () => {
    const { world, write, arrivals } = connect(10, 30_000);
    const bytes = Array.from({ length: 200 }, (_, i) => i);
    for (const byte of bytes) write(20, byte);
    world.run(1000);
    expect(arrivals.length).toBeLessThan(10);
    expect(arrivals.flatMap((arrival) => [...arrival.bytes])).toEqual(bytes.flatMap((byte) => Array(20).fill(byte)));
  });

  it("do not each wait for a turn behind another stream", () => {
    const { world, writer, reader, write, arrivals } = connect(10, 30_000);
    world.act(writer, (machine) => machine.dial(reader.endpoint, "x".repeat(500_000), { timeoutMs: 60_000 }));
    world.run(1000);
    for (let i = 0; i < 200; i++) {
      write(20);
      world.run(1);
    }
    world.run(1200);
    expect(arrivals.reduce((sum, { bytes }) => sum + bytes.length, 0)).toBe(4000);
  });
});

describe("the queue of a slow link", () => {
  it("holds a connection's window, so a packet waits behind the window", () => {
    const { world, write, packetDelay } = connect(10, 100_000);
    write(500_000);
    world.run(1);
    // Ten segments take 146 ms.
    expect(packetDelay()).toBeCloseTo(146 + 10, -1);
  });

  it("grows to the link's buffer of one second, and then the window halves", () => {
    const { world, write, packetDelay } = connect(10, 30_000);
    write(1_000_000);
    const delays = Array.from({ length: 150 }, () => {
      world.run(200);
      return packetDelay();
    });
    const longest = Math.max(...delays);
    expect(longest).toBeGreaterThan(900);
    expect(longest).toBeLessThan(1020);
    expect(Math.min(...delays.slice(delays.indexOf(longest)))).toBeLessThan(600);
  });

  it("stays short on a fast link, where a growing delay ends slow start", () => {
    const { world, write, packetDelay } = connect(1, 1_000_000);
    write(1_000_000);
    world.run(500);
    expect(packetDelay()).toBeLessThan(100);
  });

  it.each([1000, 30_000, 5_000_000])("keeps a link of %i bytes a second busy", (bytesPerSecond) => {
    const { world, write, arrivalTimes } = connect(1, bytesPerSecond);
    write(3 * bytesPerSecond);
    world.run(5000);
    expect(arrivalTimes().at(-1)).toBeCloseTo(3000, -2);
  });

  it("delays the handshake of another connection", () => {
    const { world, writer, reader, write } = connect(10, 100_000);
    write(10_000);
    world.run(1);
    world.act(writer, (machine) => machine.dial(reader.endpoint, "question"));
    world.run(1000);
    expect(writer.machine.log).toContain("120 connected");
  });
});

describe.each([1, 150])("a lost segment on a path of %i ms", (oneWayMs) => {
  const roundTripMs = 2 * oneWayMs;

  it("waits for a timeout of a round trip and 200 ms if no segment follows", () => {
    const { world, write, loseOnce, arrivalTimes } = connect(oneWayMs);
    loseOnce();
    write(100);
    world.run(2000);
    expect(arrivalTimes()).toEqual([oneWayMs + roundTripMs + 200]);
  });

  it("arrives a round trip after the next write, which waits for it", () => {
    const { world, write, loseOnce, arrivalTimes } = connect(oneWayMs);
    loseOnce();
    write(100);
    world.run(5);
    write(100);
    world.run(2000);
    expect(arrivalTimes()).toEqual(Array(2).fill(5 + oneWayMs + roundTripMs));
  });

  it("costs a round trip in a write of several segments", () => {
    const { world, write, loseOnce, arrivalTimes } = connect(oneWayMs);
    loseOnce();
    write(5000);
    world.run(2000);
    expect(arrivalTimes()).toEqual([oneWayMs + roundTripMs]);
  });
});
