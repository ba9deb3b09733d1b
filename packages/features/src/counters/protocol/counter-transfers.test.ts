/** A fetch while no stream reaches the peer. */
import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { CounterSync } from "./counter-sync.ts";
import { generationId } from "./table/counter-generation.ts";
import { CounterTable } from "./table/counter-table.ts";

function pair(processes: number, maxGenerations: number) {
  const old = new CounterSync(new CounterTable({ writer: "old", counterGeneration: 1 }), new Rng(1), 0);
  const next = new CounterSync(
    new CounterTable({ writer: "next", counterGeneration: 1, maxGenerations }),
    new Rng(2),
    0,
  );
  const tallies = [{ counter: "n", plus: 1, minus: 0, version: 1 }];
  for (let i = 0; i < processes; i++)
    old.table.merge({ id: generationId("w", i), writer: "w", from: 0, to: 1, tallies });
  const deliver = (from: CounterSync, to: CounterSync) => {
    for (let packet = from.pollTransmit(); packet; packet = from.pollTransmit())
      to.handlePacket(from.table.writer, packet.bytes);
  };
  /** One round trip. */
  const step = () => {
    deliver(next, old);
    deliver(old, next);
  };
  return { next, step };
}

test("a fetch ends by packets alone", () => {
  const { next, step } = pair(200, 1000);
  next.transfers.fetchFrom({ name: "old" });
  next.transfers.askFetch();
  for (let i = 0; i < 200 && !next.transfers.isFetched(); i++) step();
  expect([next.transfers.isFetched(), next.table.value("n")]).toEqual([true, 200n]);
});

test("new attempts at a fetch that cannot end are no progress", () => {
  const { next, step } = pair(20, 5);
  const progress = Array.from({ length: 8 }, () => {
    next.transfers.fetchFrom({ name: "old" });
    for (let i = 0; i < 30; i++) {
      next.transfers.askFetch();
      step();
    }
    return next.transfers.progress;
  });
  expect([next.transfers.isFetched(), progress[0]! > 0, progress[7]]).toEqual([undefined, true, progress[3]]);
});
