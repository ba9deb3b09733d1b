/** Messages for members that lack them: sizes of packets, and no packet twice. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { DataPackets } from "../model/packets.ts";
import { SenderLog } from "../model/sender-log.ts";
import type { ChannelContext } from "../model/types.ts";
import { type ChannelMessage, type Data, encodeChannelMessage } from "../peers/messages.ts";
import { Retransmitter } from "./retransmitter.ts";

function setUp(isWide = false, maxBytes = 300) {
  const sent: Data[] = [];
  const send = (_: string, message: ChannelMessage) => void sent.push(message as Data);
  const others = isWide ? { bridges: () => [] } : undefined;
  const context = {
    channel: "x",
    name: "me.a",
    maxBytes,
    others,
    send,
    transport: { isOpen: () => false },
  } as unknown as ChannelContext;
  const packets = new DataPackets(context);
  const retransmitter = new Retransmitter(context, packets);
  const take = () => sent.splice(0).map(({ index, records }) => [index, index + records.length - 1]);
  return { sent, packets, retransmitter, take };
}

/** A log with records of 100 bytes, one published in each millisecond. */
function logOf(count: number, sender = "me.a"): SenderLog {
  const log = new SenderLog(sender, 1, 0);
  for (let seq = 1; seq <= count; seq++) log.add(seq, { seq, isEnd: true, bytes: new Uint8Array(100) }, seq);
  return log;
}

test("packets respect their limits of size and number, and have all records in order", () => {
  const sizes = fc.array(fc.nat({ max: 200 }), { minLength: 1, maxLength: 30 });
  fc.assert(
    fc.property(
      sizes,
      fc.boolean(),
      fc.integer({ min: 1, max: 30 }),
      fc.nat({ max: 9 }),
      (list, isWide, most, from) => {
        const { packets } = setUp(isWide);
        const log = new SenderLog("sender.with-a-name", 2 ** 52, 0);
        list.forEach((size, i) => {
          const record = { seq: i + 1, isEnd: true, bytes: new Uint8Array(Math.min(size, packets.maxRecordBytes)) };
          log.add(i + 1, record, 0);
        });
        const written = packets.write(log, from, list.length, most, 2 ** 31);
        expect(written.length).toBeLessThanOrEqual(most);
        let next = Math.max(1, from);
        for (const packet of written) {
          expect(encodeChannelMessage({ ...packet, segment: [30, 30] }).length).toBeLessThanOrEqual(300);
          expect(packet.index).toBe(next);
          expect(packet.records.length).toBeGreaterThan(0);
          next += packet.records.length;
        }
        if (written.length < most) expect(next).toBe(Math.max(next, list.length + 1));
      },
    ),
  );
});

test("over several zones, packets tell the age of their records, and of those that were dropped", () => {
  const { packets } = setUp(true, 1000);
  const log = logOf(4);
  while (log.read());
  log.evict(4, { maxMessages: 2, maxBytes: 1e6, maxAgeMs: 1e6 });
  const [packet] = packets.write(log, 1, 4, 9, 100);
  expect(packet).toMatchObject({ first: 3, index: 3, droppedMs: 98, records: [{ ageMs: 97 }, { ageMs: 96 }] });
  expect(packets.write(logOf(1), 1, 1, 9, 100)[0]).toMatchObject({ droppedMs: 0 });
  expect(setUp(false, 1000).packets.write(log, 1, 4, 9, 100)[0]).not.toHaveProperty("droppedMs");
});

test("a member gets the records that it lacks, and none again within 100 ms", () => {
  const { sent, retransmitter, take } = setUp();
  const log = logOf(10);
  retransmitter.send("b", log, 3, 8, 1000);
  expect(sent.map(({ reply }) => reply)).toEqual([...new Array(sent.length - 1).fill(false), true]);
  expect([take()[0]![0], sent]).toEqual([3, []]);
  retransmitter.send("b", log, 3, 0, 1099);
  expect([take().at(0)![0], retransmitter.send("c", log, 10, 0, 1099), take()]).toEqual([8, undefined, [[10, 10]]]);
  retransmitter.send("b", log, 3, 4, 1199);
  expect(take()).toEqual([[3, 3]]);
  retransmitter.noteSent("d", log, 10, 1199);
  retransmitter.send("d", log, 1, 0, 1200);
  expect(take()).toEqual([]);
});

test("a member gets at most 64 packets at once", () => {
  const { retransmitter, take } = setUp();
  const log = logOf(200);
  retransmitter.send("b", log, 1, 0, 1000);
  const first = take();
  expect(first).toHaveLength(64);
  retransmitter.send("b", log, 1, 0, 1050);
  expect(take()[0]![0]).toBe(first.at(-1)![1]! + 1);
});

test("another zone gets no records that may still be on their way to it", () => {
  const { retransmitter, take } = setUp(true);
  const log = logOf(10);
  retransmitter.send("b.other", log, 9, 0, 309);
  expect(take()).toEqual([[9, 9]]);
  retransmitter.send("c.a", log, 10, 0, 309);
  // It has received later ones.
  retransmitter.send("d.other", log, 10, 12, 309);
  expect(take()).toEqual([
    [10, 10],
    [10, 10],
  ]);
});
