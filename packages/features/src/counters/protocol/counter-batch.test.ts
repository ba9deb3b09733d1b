import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { DeltaBatch } from "./counter-batch.ts";
import { encodeCounterMessage } from "./table/counter-codec.ts";
import type { GenerationDelta } from "./table/counter-generation.ts";

test("no packet is larger than its limit, and nothing is missing between packets", () => {
  const rng = new Rng(1);
  const deltas: GenerationDelta[] = Array.from({ length: 60 }, (_, i) => {
    const tallies = Array.from({ length: 1 + rng.below(30) }, (_, version) => ({
      counter: "c".repeat(1 + rng.below(20)),
      plus: rng.uint32(),
      minus: 0,
      version: version + 1,
    }));
    return { id: String(i).padStart(16, "0"), writer: "w".repeat(60), from: 0, to: tallies.length, tallies };
  });
  for (const packetBytes of [200, 517, 1200]) {
    const batch = new DeltaBatch(packetBytes, 10_000);
    for (const delta of deltas) batch.add(delta);
    const packets = batch.packets();
    for (const generations of packets)
      expect(encodeCounterMessage({ type: "delta", generations }).length).toBeLessThanOrEqual(packetBytes);
    for (const { id, tallies } of deltas) {
      const parts = packets.flat().filter((part) => part.id === id);
      expect(parts.flatMap((part) => part.tallies)).toEqual(tallies);
      expect(parts.slice(1).map(({ from }) => from)).toEqual(parts.slice(0, -1).map(({ to }) => to));
    }
  }
});

test("a change that fits into no packet is left out, and the next ones are sent", () => {
  const batch = new DeltaBatch(200, 10);
  const deltaBy = (writer: string, i: number): GenerationDelta => {
    const tallies = [{ counter: "c", plus: 1, minus: 0, version: 1 }];
    return { id: String(i).padStart(16, "0"), writer, from: 0, to: 1, tallies };
  };
  const [large, small] = [deltaBy("w".repeat(255), 1), deltaBy("w", 2)];
  for (const delta of [large, small]) batch.add(delta);
  expect(batch.packets()).toEqual([[small]]);
});
