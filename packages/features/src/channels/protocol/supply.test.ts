/** Messages for members that lack them: sizes of packets, and no packet twice. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { Feed } from "./feed.ts";
import { type ChannelMessage, type Data, encodeChannelMessage } from "./messages.ts";
import { DataPackets } from "./packets.ts";
import { Supply } from "./supply.ts";
import type { ChannelContext } from "./types.ts";

function setUp(isWide = false, maxBytes = 300) {
  const sent: Data[] = [];
  const send = (_: string, message: ChannelMessage) => void sent.push(message as Data);
  const others = isWide ? { bridges: () => [], now: () => 0 } : undefined;
  const context = {
    name: "me.a",
    maxBytes,
    others,
    send,
    carrier: { isOpen: () => false },
  } as unknown as ChannelContext;
  const packets = new DataPackets("x", context);
  const supply = new Supply(context, packets);
  const take = () => sent.splice(0).map(({ index, records }) => [index, index + records.length - 1]);
  return { sent, packets, supply, take };
}

/** A feed with records of 100 bytes, one published in each millisecond. */
function feedOf(count: number, sender = "me.a"): Feed {
  const feed = new Feed(sender, 1, 0);
  for (let seq = 1; seq <= count; seq++) feed.add(seq, { seq, isEnd: true, bytes: new Uint8Array(100) }, seq);
  return feed;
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
        const feed = new Feed("sender.with-a-name", 2 ** 52, 0);
        list.forEach((size, i) => {
          const record = { seq: i + 1, isEnd: true, bytes: new Uint8Array(Math.min(size, packets.maxRecordBytes)) };
          feed.add(i + 1, record, 0);
        });
        const written = packets.write(feed, from, list.length, most, 2 ** 31);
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
  const feed = feedOf(4);
  while (feed.read());
  feed.evict(4, { maxMessages: 2, maxBytes: 1e6, maxAgeMs: 1e6 });
  const [packet] = packets.write(feed, 1, 4, 9, 100);
  expect(packet).toMatchObject({ first: 3, index: 3, droppedMs: 98, records: [{ ageMs: 97 }, { ageMs: 96 }] });
  expect(packets.write(feedOf(1), 1, 1, 9, 100)[0]).toMatchObject({ droppedMs: 0 });
  expect(setUp(false, 1000).packets.write(feed, 1, 4, 9, 100)[0]).not.toHaveProperty("droppedMs");
});

test("a member gets the records that it lacks, and none again within 100 ms", () => {
  const { sent, supply, take } = setUp();
  const feed = feedOf(10);
  supply.send("b", feed, 3, 8, 1000);
  expect(sent.map(({ reply }) => reply)).toEqual([...new Array(sent.length - 1).fill(false), true]);
  expect([take()[0]![0], sent]).toEqual([3, []]);
  supply.send("b", feed, 3, 0, 1099);
  expect([take().at(0)![0], supply.send("c", feed, 10, 0, 1099), take()]).toEqual([8, undefined, [[10, 10]]]);
  supply.send("b", feed, 3, 4, 1199);
  expect(take()).toEqual([[3, 3]]);
  supply.noteSent("d", feed, 10, 1199);
  supply.send("d", feed, 1, 0, 1200);
  expect(take()).toEqual([]);
});

test("a member gets at most 64 packets at once", () => {
  const { supply, take } = setUp();
  const feed = feedOf(200);
  supply.send("b", feed, 1, 0, 1000);
  const first = take();
  expect(first).toHaveLength(64);
  supply.send("b", feed, 1, 0, 1050);
  expect(take()[0]![0]).toBe(first.at(-1)![1]! + 1);
});

test("another zone gets no records that may still be on their way to it", () => {
  const { supply, take } = setUp(true);
  const feed = feedOf(10);
  supply.send("b.other", feed, 9, 0, 309);
  expect(take()).toEqual([[9, 9]]);
  supply.send("c.a", feed, 10, 0, 309);
  // It has received later ones.
  supply.send("d.other", feed, 10, 12, 309);
  expect(take()).toEqual([
    [10, 10],
    [10, 10],
  ]);
});
