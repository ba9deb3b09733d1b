/** Nodes close channels that no program uses any more. Their messages continue when a program publishes there again. */
import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { Channels } from "./channels.ts";
import { decodeChannelMessage, encodeChannelMessage, type Positions } from "./peers/messages.ts";
import { type Node, Pool, value } from "./testing/channel-pool.ts";
import { type Member, Zones } from "./testing/zoned-channels.ts";

const read = ({ received }: Pick<Node | Member, "received">) =>
  received.map(({ value: bytes, seq, missed, restarted }) => [
    new TextDecoder().decode(bytes),
    seq,
    missed,
    ...(restarted ? ["restarted"] : []),
  ]);

test("a bridge publishes to another zone again after it has closed the channel", () => {
  const pool = new Zones({ eu: 1, us: 1 }, { bridges: 1, maxAgeMs: 10_000 });
  const [bridge, far] = pool.members as [Member, Member];
  far.machine.subscribe("x", pool.now);
  pool.run(5000);
  for (const text of ["a", "b"]) bridge.machine.publish("x", value(text), pool.now);
  // Bridges look for unused channels each minute, if they have work.
  for (let i = 0; i < 6; i++) {
    pool.run(15_000);
    bridge.machine.publish("y", value("text"), pool.now);
  }
  const id = bridge.machine.publish("x", value("c"), pool.now)!;
  pool.run(5000);
  expect([read(far), bridge.published.has(id)]).toEqual([
    [
      ["a", 1, 0],
      ["b", 2, 0],
      ["c", 3, 0],
    ],
    true,
  ]);
});

test("a node publishes again after it has closed the channel to use others", () => {
  const pool = new Pool(3, { maxAgeMs: 100 });
  const [node, early, late] = pool.nodes as [Node, Node, Node];
  const publish = (text: string) => {
    node.machine.publish("x", value(text), pool.now);
    pool.run(50);
  };
  early.machine.subscribe("x", pool.now);
  pool.run(50);
  for (const text of ["a", "b"]) publish(text);
  pool.run(150);
  for (let i = 0; i < 1024; i++) node.machine.publish(`other ${i}`, value("text"), pool.now);
  pool.run(150);
  late.machine.subscribe("x", pool.now);
  pool.run(50);
  publish("c");
  const since = [["c", 3, 0]];
  expect([read(early), read(late)]).toEqual([[["a", 1, 0], ["b", 2, 0], ...since], since]);
});

test("a node that has closed too many channels to remember their messages continues as a later process", () => {
  const machine = new Channels({ name: "me", living: () => [], isAlive: () => true }, new Rng(1), 7, 1300, {
    maxTotalBytes: 1024,
  });
  const positionIn = (channel: string, now: number) => {
    const hello = { type: "hello", channel, subscribed: true, ageMs: 0, all: false } as const;
    machine.handlePacket("b", encodeChannelMessage(hello), now);
    const { positions } = decodeChannelMessage(machine.pollPacket()!.bytes) as Positions;
    return positions.map(({ generation, last }) => [generation, last]);
  };
  const closed = 17 * 1024 + 1;
  for (let i = 0; i <= closed; i++) machine.publish(`x${i}`, value("text"), i);
  expect([positionIn("x0", closed + 5), positionIn(`x${closed - 2000}`, closed + 10)]).toEqual([[[8, 0]], [[7, 1]]]);
});
