import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { EvidenceLog } from "../../../core/src/context/evidence-log.ts";
import type { NodeStats, WallEvidence } from "../api/api.ts";
import { EvidenceMirror } from "./evidence-mirror.ts";
import { Mirror } from "./mirror.ts";

const entry = (at: number): WallEvidence => ({ type: "joined", from: "x", incarnation: 1, at, time: new Date(at) });

test("the copy has the log's limit and drops the name with the oldest entry; updates without new entries do not count", () => {
  const mirror = new EvidenceMirror();
  for (let i = 0; i < 4096; i++) mirror.set(`m${i}`, [entry(i)]);
  mirror.set("m0", [entry(0), entry(5000)]);
  mirror.set("m1", [entry(1)]);
  mirror.set("new", [entry(5001)]);
  expect(mirror.about("m0")).toHaveLength(2);
  expect(mirror.about("m1")).toEqual([]);
  expect(mirror.about("m2")).toHaveLength(1);
  mirror.set("m2", []);
  mirror.set("newer", [entry(5002)]);
  expect([mirror.about("m2").length, mirror.about("m3").length]).toEqual([0, 1]);
});

test("has the same content as the log, however the batches are divided", () => {
  const log = new EvidenceLog();
  const reported = new Mirror();
  const mirror = new EvidenceMirror();
  const names = new Set<string>();
  const rng = new Rng(7);
  const notify = () => {
    const batch = reported.take({
      member: () => undefined,
      evidence: (name) => log.about(name).map((one) => ({ ...one, time: new Date(one.at) })),
      coordinate: () => undefined,
      stats: () => ({ drops: {} }) as NodeStats,
      joinState: { is: "joined" } as const,
      isSyncing: false,
      reasons: [],
    });
    for (const [name, evidence] of batch.evidence) mirror.set(name, evidence);
  };
  for (let i = 0; i < 40_000; i++) {
    const name = `m${rng.below(9000)}`;
    names.add(name);
    log.add(name, entry(i));
    reported.change(name);
    if (rng.below(300) === 0) notify();
  }
  notify();
  const held = (source: { about(name: string): readonly unknown[] }) =>
    [...names].filter((name) => source.about(name).length > 0).sort();
  expect(held(mirror)).toHaveLength(4096);
  expect(held(mirror)).toEqual(held(log));
});
