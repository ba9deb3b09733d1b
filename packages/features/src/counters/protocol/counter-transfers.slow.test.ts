/** Fetch and handoff by packets alone, as with members of earlier revisions. */
import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { CounterSync } from "./counter-sync.ts";
import { generationId } from "./table/counter-generation.ts";
import { CounterTable } from "./table/counter-table.ts";

function pair(processes: number, maxGenerations = 65_536) {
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
  /** One round trip, after both sides have added. */
  const step = () => {
    for (const { table } of [old, next]) table.add("busy", 1);
    deliver(next, old);
    deliver(old, next);
  };
  return { old, next, step };
}

test("a fetch runs at the pace of its answers, and ends while both sides add", () => {
  const { next, step } = pair(4000);
  next.transfers.fetchFrom({ name: "old" });
  next.transfers.askFetch();
  for (let i = 0; i < 200 && !next.transfers.isFetched(); i++) step();
  expect([next.transfers.isFetched(), next.table.value("n")]).toEqual([true, 4000n]);
});

test("a fetch waits for the counters that have changed since they were listed", () => {
  const { old, next, step } = pair(0);
  for (let i = 0; i < 2000; i++) old.table.add(`c${i}`, 1);
  next.transfers.fetchFrom({ name: "old" });
  next.transfers.askFetch();
  for (let i = 0; i < 3; i++) step();
  for (let i = 1000; i < 2000; i++) old.table.add(`c${i}`, 1);
  for (let i = 0; i < 200 && !next.transfers.isFetched(); i++) step();
  expect([next.transfers.isFetched(), next.table.size]).toEqual([true, 2001]);
});

test("a fetch and a handoff that cross do not take each other's questions for answers", () => {
  const { old, next, step } = pair(4000);
  next.transfers.fetchFrom({ name: "old" });
  next.transfers.askFetch();
  step();
  old.transfers.beginLeaving();
  old.transfers.handOff({ name: "next" });
  old.transfers.askHandoff();
  for (let i = 0; i < 200 && !old.transfers.isHandedOff; i++) {
    step();
    if (next.transfers.isFetched()) expect(next.table.value("n")).toBe(4000n);
  }
  expect([old.transfers.isHandedOff, next.table.value("n")]).toEqual([true, 4000n]);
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
