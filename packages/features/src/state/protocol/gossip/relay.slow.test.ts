/** Busy pools in which packets are lost selectively, or carry false receipts and clocks. */
import { Rng } from "@hearsay/core";
import { describe, expect, test } from "vitest";
import { decodeStateMessage } from "../codec/decode.ts";
import { MessageBuilder } from "../codec/encode.ts";
import { busyRumourHead, type StateMessage } from "../codec/messages.ts";
import { encodeReceipts, type ReceiptList } from "../codec/receipt-codec.ts";
import { endpointOf, Net, nameOf } from "../testing/net.ts";
import { fullReceipt, shortenerFor } from "./receipts.ts";

const size = 10;
const members = Array.from({ length: size }, (_, i) => i);

/** A pool without anti-entropy and streams, so that only trees and repairs deliver. It makes 100 writes a second. */
function busyPool(map: "own" | "shared", seed = 1) {
  const pool = {
    /** Sees each rumour before its receiver. Returns false to lose it. */
    onRumour: (_from: number, _to: number, _rumour: StateMessage): boolean => true,
    net: new Net({
      nodes: size,
      seed,
      noStreams: true,
      config: { syncIntervalMs: 1e9 },
      around: (node, to) => ({
        start: (...args) => node.start(...args),
        setPeer: (...args) => node.setPeer(...args),
        handleTimeout: (now) => node.handleTimeout(now),
        pollEvent: () => node.pollEvent(),
        nextDeadline: () => node.nextDeadline(),
        handlePacket(from, bytes, now) {
          const message = decodeStateMessage(bytes, 1000) as StateMessage;
          if (message.kind !== "rumour" || pool.onRumour(from.port, to, message)) node.handlePacket(from, bytes, now);
        },
      }),
    }),
    /** Delivers a forged rumour. */
    forge(from: number, to: number, list: ReceiptList) {
      const bytes = new MessageBuilder(1400).finish(busyRumourHead, encodeReceipts(list));
      pool.net.nodes[to]!.handlePacket(endpointOf(from), bytes, pool.net.now);
    },
    /** Writes for this long, and returns the longest time until all of these readers held a write. */
    write(ms: number, readers = members): number {
      const { net } = pool;
      let open: { writer: number; key: string; at: number }[] = [];
      let longest = 0;
      for (const end = net.now + ms; net.now < end || (open.length > 0 && longest < 5000); net.tick()) {
        const write = { writer: (net.now / 10) % size, key: `key-${net.now}`, at: net.now };
        net.nodes[write.writer]![map === "own" ? "set" : "setShared"](write.key, new Uint8Array(50), net.now);
        if (net.now < end) open.push(write);
        longest = Math.max(longest, net.now - open[0]!.at);
        open = open.filter(({ writer, key }) =>
          readers.some(
            (i) => !(map === "own" ? net.nodes[i]!.getOf(nameOf(writer), key) : net.nodes[i]!.getShared(key)),
          ),
        );
      }
      return longest;
    },
  };
  pool.write(2000);
  return pool;
}

const hasWrites = ({ deltas, writes }: StateMessage) => deltas.length + writes.length > 0;

describe.each(["own", "shared"] as const)("%s keys", (map) => {
  /** The longest delay without a fault: up to five hops, each with the link's pause and 30 ms in transit. */
  const treeMs = 400;
  /** The wait for a receipt, with round trips of up to 60 ms, and the repair's own hop. */
  const repairMs = 370;

  test("each member gets each write about once", () => {
    const pool = busyPool(map);
    let copies = 0;
    pool.onRumour = (_from, _to, { deltas, writes }) => {
      copies += writes.length + deltas.flatMap((delta) => delta.writes).length;
      return true;
    };
    const began = pool.net.now;
    expect(pool.write(5000)).toBeLessThan(treeMs);
    expect(copies / (((pool.net.now - began) / 10) * (size - 1))).toBeLessThan(1.15);
  });

  test.each([0, 1, 2])("the neighbours repair all writes that member %i fails to pass on", (broken) => {
    const pool = busyPool(map);
    const isForeign = ({ deltas, writes }: StateMessage) =>
      deltas.some(({ owner }) => owner !== nameOf(broken)) || writes.some(({ writer }) => writer !== nameOf(broken));
    pool.onRumour = (from, _to, rumour) => from !== broken || !isForeign(rumour);
    // The lost packets also carry some of that member's own writes, which are late by the writer's longer wait.
    expect(pool.write(3000)).toBeLessThan(treeMs + 3 * repairMs);
  });

  test("a writer repeats the writes that none of its neighbours has confirmed", () => {
    const pool = busyPool(map);
    const until = pool.net.now + 300;
    pool.onRumour = (from, _to, rumour) => from !== 0 || !hasWrites(rumour) || pool.net.now > until;
    expect(pool.write(300)).toBeLessThan(treeMs + 2 * repairMs);
  });

  test.each([1, 2, 3])("random receipts and clocks of one member delay no write, with seed %i", (seed) => {
    const pool = busyPool(map, seed);
    const rng = new Rng(seed);
    const u16 = () => rng.below(0x10000);
    pool.onRumour = (from, to) => {
      const receipts = Array.from({ length: rng.below(65) }, () => ({ item: rng.below(2 ** 24), version: u16() }));
      if (from === 0) pool.forge(from, to, { clock: u16(), echo: u16(), receipts });
      return true;
    };
    expect(pool.write(5000)).toBeLessThan(treeMs + repairMs);
  });

  test.each([
    { delayed: "no other member", readers: members.slice(1), extraMs: 0 },
    { delayed: "its sender by one and a half of the longest round trips", readers: [0], extraMs: 1500 },
  ])("a wrong echo delays $delayed", ({ readers, extraMs }) => {
    const pool = busyPool(map);
    const lostAt = pool.net.now + 1000;
    pool.onRumour = (from, to) => {
      if (from === 0) pool.forge(from, to, { clock: 1, echo: (pool.net.now - 30_000) & 0xffff, receipts: [] });
      // Members 0 and 1 miss some packets, which their neighbours must repair.
      return to > 1 || Math.abs(pool.net.now - lostAt) > 50;
    };
    expect(pool.write(1500, readers)).toBeLessThan(treeMs + repairMs + extraMs);
  });
});

test("false receipts for future versions cancel no child's copy", () => {
  const pool = busyPool("own");
  pool.onRumour = (from, to, { receipts }) => {
    const claims = pool.net.nodes.map(({ name, generation }) =>
      fullReceipt({ owner: name, generation, maxVersion: 20_000, lastGcVersion: 0, hash: 0 }),
    );
    if (receipts) pool.forge(from, to, { ...receipts, receipts: claims.map(shortenerFor(nameOf(to))) });
    return true;
  };
  expect(pool.write(3000)).toBeLessThan(400);
});
