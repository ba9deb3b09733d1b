import { expect, it } from "vitest";
import type { Evidence } from "../model/evidence.ts";
import { EvidenceLog } from "./evidence-log.ts";

const entry = (at: number): Evidence => ({ type: "refuted", at, incarnation: 1, from: "" });

it("keeps the latest entries of each member", () => {
  const log = new EvidenceLog(3);
  for (let at = 1; at <= 5; at++) log.add("a", entry(at));
  log.add("b", entry(6));
  expect([log.about("a"), log.about("b"), log.about("c")]).toEqual([[entry(3), entry(4), entry(5)], [entry(6)], []]);
});

it("keeps 4096 members, without those whose newest entry is oldest", () => {
  const log = new EvidenceLog();
  for (let i = 0; i < 4096; i++) log.add(`n${i}`, entry(i));
  log.add("n0", entry(5000));
  log.add("new", entry(5001));
  expect(["n0", "n1", "n2", "new"].map((name) => log.about(name).length)).toEqual([2, 0, 1, 1]);
});
