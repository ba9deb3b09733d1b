/** Busy pools in which chosen messages are lost. Anti-entropy is off, so only pushes and offers deliver. */
import { describe, expect, test } from "vitest";
import { decodeStateMessage } from "../codec/decode.ts";
import { emptyBatch } from "../codec/encode.ts";
import type { StateMessage } from "../codec/messages.ts";
import { endpointOf, Net, nameOf } from "../testing/net.ts";

const size = 10;
const members = Array.from({ length: size }, (_, i) => i);

/** A pool that makes 100 writes a second. */
function busyPool(map: "own" | "shared") {
  const pool = {
    /** Sees each packet before its receiver. Returns false to lose it. */
    onPacket: (_from: number, _to: number, _message: StateMessage): boolean => true,
    net: new Net({
      nodes: size,
      config: { syncIntervalMs: 1e9 },
      around: (node, to) => ({
        start: (...args) => node.start(...args),
        setPeer: (...args) => node.setPeer(...args),
        handleTimeout: (now) => node.handleTimeout(now),
        pollEvent: () => node.pollEvent(),
        nextDeadline: () => node.nextDeadline(),
        handlePacket(from, bytes, now) {
          const message = decodeStateMessage(bytes, 1000) as StateMessage;
          if (pool.onPacket(from.port, to, message)) node.handlePacket(from, bytes, now);
        },
      }),
    }),
    /** Loses all packets and streams between two members for which the test holds. */
    cut(isCut: (a: number, b: number) => boolean) {
      pool.net.admitsStream = (from, to) => !isCut(from, to) && !isCut(to, from);
      pool.onPacket = pool.net.admitsStream;
    },
    /** These members write for this long. Returns the longest time until all of them held a write. */
    write(ms: number, users = members): number {
      const { net } = pool;
      let open: { writer: number; key: string; at: number }[] = [];
      let longest = 0;
      for (const end = net.now + ms; net.now < end || (open.length > 0 && longest < 5000); net.tick()) {
        const write = { writer: users[(net.now / 10) % users.length]!, key: `key-${net.now}`, at: net.now };
        net.nodes[write.writer]![map === "own" ? "set" : "setShared"](write.key, new Uint8Array(50), net.now);
        if (net.now < end) open.push(write);
        longest = Math.max(longest, net.now - open[0]!.at);
        open = open.filter(({ writer, key }) =>
          users.some((i) => !(map === "own" ? net.nodes[i]!.getOf(nameOf(writer), key) : net.nodes[i]!.getShared(key))),
        );
      }
      return longest;
    },
  };
  pool.write(2000);
  return pool;
}

describe.each(["own", "shared"] as const)("%s keys", (map) => {
  /** The longest delay without a fault: up to five hops, each with the link's pause and 30 ms in transit. */
  const treeMs = 300;
  /** The wait for a confirmation with round trips of 60 ms, two offers with their pauses and transit, and the pause of a pull. */
  const repairMs = 600;

  test("each member gets each write once, and opens no stream", () => {
    const pool = busyPool(map);
    let copies = 0;
    pool.onPacket = (_from, _to, { deltas, writes }) => {
      copies += writes.length + deltas.flatMap((delta) => delta.writes).length;
      return true;
    };
    const { now: began, streams } = pool.net;
    expect(pool.write(5000)).toBeLessThan(treeMs);
    expect(copies / (((pool.net.now - began) / 10) * (size - 1))).toBeLessThan(1.02);
    expect(pool.net.streams).toBe(streams);
  });

  test.each([0, 1, 2])("the writes get past member %i while it is silent", (silent) => {
    const pool = busyPool(map);
    pool.cut((member) => member === silent);
    expect(pool.write(3000, members.toSpliced(silent, 1))).toBeLessThan(treeMs + repairMs);
  });

  test.each([0, 1, 2])("member %i gets all writes although its link to a neighbour is cut", (member) => {
    const pool = busyPool(map);
    const [neighbour] = pool.net.nodes[member]!.neighbours;
    pool.cut((a, b) => a === member && nameOf(b) === neighbour);
    expect(pool.write(3000)).toBeLessThan(treeMs + repairMs);
  });

  test("a lost batch is repaired without a stream", () => {
    const pool = busyPool(map);
    pool.net.admitsStream = () => false;
    let lost = 0;
    pool.onPacket = (from, _to, { deltas, writes }) => from !== 0 || deltas.length + writes.length === 0 || ++lost > 1;
    expect(pool.write(100, [0, 1])).toBeLessThan(treeMs + repairMs);
    expect(lost).toBeGreaterThan(1);
  });

  test("confirmations of other batches hide no loss", () => {
    const pool = busyPool(map);
    const until = pool.net.now + 150;
    pool.onPacket = (from, to, message) => {
      if (from !== 0 || message.kind !== "batch" || pool.net.now > until) return true;
      pool.net.nodes[0]!.handlePacket(endpointOf(to), emptyBatch([message.number + 1000, 0]), pool.net.now);
      return false;
    };
    expect(pool.write(150)).toBeLessThan(treeMs + repairMs);
  });
});
