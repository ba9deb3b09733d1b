import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { CounterSync } from "./counter-sync.ts";
import { encodeCounterMessage } from "./table/counter-codec.ts";
import { CounterTable } from "./table/counter-table.ts";
import { CounterNet } from "./testing/counter-net.ts";

test("a late answer shortens the digests for half a minute", () => {
  let now = 0;
  const table = new CounterTable({ writer: "a", counterGeneration: 0 });
  const streams = { now: () => now, isListed: () => true, needsWriters: () => false, request() {} };
  const sync = new CounterSync(table, new Rng(1), now, {}, undefined, undefined, streams);
  let version = 0;

  /** The bytes of the digests in a round, after 64 members have added. The peer's answer differs in all buckets. */
  function digestBytes(roundAt: number, answerMs: number): number {
    now = roundAt;
    sync.handleTimeout(now);
    version++;
    for (let i = 0; i < 64; i++) {
      const id = (4 * i).toString(16).padStart(2, "0").repeat(8);
      const tallies = [{ counter: "requests", plus: version, minus: 0, version }];
      const generations = [{ id, writer: `n${i}`, from: 0, to: version, tallies }];
      sync.handlePacket("b", encodeCounterMessage({ type: "delta", generations }));
    }
    now += answerMs;
    sync.handlePacket("b", encodeCounterMessage({ type: "buckets", checksums: new Uint32Array(64) }));
    let bytes = 0;
    for (let packet = sync.pollTransmit(); packet; packet = sync.pollTransmit()) bytes += packet.bytes.length;
    return bytes;
  }

  digestBytes(2000, 10);
  const usual = digestBytes(5000, 10);
  expect(digestBytes(10_000, 500)).toBeLessThan(0.6 * usual);
  expect(digestBytes(39_000, 10)).toBeLessThan(0.6 * usual);
  expect(digestBytes(41_000, 10)).toBeGreaterThan(0.9 * usual);
});

test("the counts of a new process arrive although its first counters, which fill several packets, are void", () => {
  const net = new CounterNet({ size: 2, table: { isVoid: ({ counter }) => counter.startsWith("deleted/") } });
  for (let i = 0; i < 100; i++) net.table(0).add(`deleted/${i}`, 1);
  net.table(0).add("orders", 100);
  net.run(3);
  expect(net.values("orders")).toEqual(new Set([100n]));
});
