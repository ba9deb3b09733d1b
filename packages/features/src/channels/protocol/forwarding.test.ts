/** A forwarder passes each record on to its segment once, whatever its own log holds. No time passes, so no repair hides a gap. */
import { expect, test } from "vitest";
import { type Data, decodeChannelMessage, encodeChannelMessage } from "./peers/messages.ts";
import { type Node, Pool, value } from "./testing/channel-pool.ts";

/** Takes the packets with records that a node wants to send. */
function takeData({ machine }: Node): { readonly to: string; readonly data: Data }[] {
  const packets = [];
  for (let packet = machine.pollPacket(); packet; packet = machine.pollPacket()) {
    const data = decodeChannelMessage(packet.bytes);
    if (data?.type === "data") packets.push({ to: packet.to, data });
  }
  return packets;
}

/** A sender has published the messages 2 and 3 to 20 subscribers, in five segments. The test delivers them to the first forwarder. */
function setUp() {
  const pool = new Pool(21);
  const [sender, ...subscribers] = pool.nodes as [Node, ...Node[]];
  for (const { machine } of subscribers) machine.subscribe("x", pool.now);
  pool.run(100);
  sender.machine.publish("x", value("1"), pool.now);
  pool.run(100);
  expect(subscribers.filter(({ received }) => received.length !== 1)).toEqual([]);
  for (const text of ["2", "3"]) sender.machine.publish("x", value(text), pool.now);
  sender.machine.handleTimeout(pool.now);
  const { to, data } = takeData(sender)[0]!;
  expect(data).toMatchObject({ segment: [0, 5], records: [{ seq: 2 }, { seq: 3 }] });
  const forwarder = subscribers.find(({ name }) => name === to)!;
  const mates = subscribers.slice(0, 4).filter((one) => one !== forwarder);
  /** Returns the messages that the forwarder passes on, as "receiver seq". */
  const deliver = (from: Node, segment: Data["segment"], seqs: readonly number[]) => {
    const records = data.records.filter(({ seq }) => seqs.includes(seq));
    const packet = encodeChannelMessage({ ...data, segment, index: seqs[0]!, records });
    forwarder.machine.handlePacket(from.name, packet, pool.now);
    return takeData(forwarder).flatMap((sent) => sent.data.records.map(({ seq }) => `${sent.to} ${seq}`));
  };
  return {
    pool,
    forwarder,
    stream: (...seqs: number[]) => deliver(sender, data.segment, seqs),
    repair: (...seqs: number[]) => deliver(subscribers.at(-1)!, undefined, seqs),
    toSegment: (...seqs: number[]) => mates.flatMap(({ name }) => seqs.map((seq) => `${name} ${seq}`)),
  };
}

test.each([[[]], [[2]], [[3]], [[2, 3]]])("records are forwarded once after a repair has brought %j", (repaired) => {
  const { stream, repair, toSegment } = setUp();
  for (const seq of repaired) expect(repair(seq)).toEqual([]);
  expect([stream(2), stream(3), stream(2, 3)]).toEqual([toSegment(2), toSegment(3), []]);
});

test("a record is forwarded although a later one has overtaken it", () => {
  const { stream, toSegment } = setUp();
  expect([stream(3), stream(2), stream(3)]).toEqual([toSegment(3), toSegment(2), []]);
});

test("a forwarder whose new subscription is not ready forwards the records that it cannot take", () => {
  const { pool, forwarder, stream, toSegment } = setUp();
  forwarder.machine.unsubscribe("x", pool.now);
  forwarder.machine.subscribe("x", pool.now);
  expect(stream(2, 3)).toEqual(toSegment(2, 3));
});
