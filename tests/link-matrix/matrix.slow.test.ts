/** Keeps `npm run links` alive: one small row on the sources, the choice of rows, and the verdict. */
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { figuresOf, worseFigures } from "./figures.ts";
import { neverMs, play, type Run } from "./play/play.ts";
import { allRows, rowsNamed } from "./rows.ts";
import { lineOf } from "./table.ts";

test("a row measures each write, request and message at each reader", async () => {
  const link = { members: 3, access: { link: { delayMs: 20 }, behind: "reader" } } as const;
  const workload = { seconds: 1, everyMs: 100, keys: 1, bytes: 100, writers: 2 };
  const run = await play(createTestPool, { name: "small", link, workload }, 1);
  expect([run.writes, run.edge, run.requests, run.messages].map(({ length }) => length)).toEqual([10, 10, 5, 10]);
  expect(run).toMatchObject({ failed: 0, kept: 10, lost: 0, suspicions: 0 });
  expect(Math.min(...run.edge)).toBeGreaterThanOrEqual(20);
  expect(Math.min(...run.requests)).toBeGreaterThanOrEqual(40);
  expect(Math.max(...run.writes, ...run.edge, ...run.messages)).toBeLessThan(neverMs);
});

test("a name selects a link, a workload, or any pair of both", () => {
  const namesOf = (name: string) => rowsNamed(name).map((row) => row.name);
  expect(namesOf("near5/up")).toEqual(["near5/up:leave", "near5/up:handover"]);
  expect(namesOf("status")).toEqual(["near5/all16:status"]);
  expect(namesOf("lan:status")).toEqual(["lan:status"]);
  expect(namesOf("lan:unknown")).toEqual([]);
  expect(new Set(allRows.map((row) => row.name)).size).toBe(allRows.length);
});

const counts = { failed: 0, stale: 0, kept: 100, lost: 0, suspicions: 0, bytes: 50_000, streams: 3 };
const usual: Run = { writes: [60], edge: [], requests: [200], messages: [1], ...counts };

test.each<[Partial<Run>, string[]]>([
  [{ messages: [40], requests: [290], suspicions: 1, stale: 30, streams: 30 }, []],
  [{ writes: [120] }, ["writes p50"]],
  [{ requests: [neverMs], failed: 2 }, ["requests p50", "requests p99", "failed"]],
  [{ suspicions: 2, bytes: 80_000 }, ["suspicions", "kB"]],
  [{ kept: 60, lost: 40 }, ["lost", "kept"]],
])("the change %j is clearly worse in %j", (change, worse) => {
  const [changed, other] = [figuresOf([{ ...usual, ...change }]), figuresOf([usual])];
  expect(worseFigures(changed, other)).toEqual(worse);
  expect(worseFigures(other, changed)).toEqual([]);
});

test("a line has the percentiles of all runs, and the mean of their counts", () => {
  const line = lineOf("0.15.0", figuresOf([usual, { ...usual, writes: [10, 80, 90], failed: 1 }]));
  expect(line.trim().split(/ +/).join(" ")).toBe("0.15.0 60/80 - 200/200 1/1 0.5 0 100 0 0 50 3");
});
