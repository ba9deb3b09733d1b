import { SettingError, type Settings, settingsOf } from "@hearsay/sim/report/experiment";
import { Report } from "@hearsay/sim/report/report";
import { expect, test } from "vitest";
import { experiments } from "../registry.ts";

const find = (name: string) => experiments.find((one) => one.name === name)!;

test.each<[string, Settings, string]>([
  [
    "levels",
    { members: 8, agents: 8 },
    "agents is too high: each zone needs at least one member that is not a Serf agent",
  ],
  ["detect", { nodes: "16,8", slow: "5" }, "slow must be at most half of the nodes, received 5 of 8"],
  ["firmware", { periodMs: 60_000, awakeMs: 61_000 }, "awake must not exceed the period"],
  ["firmware", { stages: "0.5,0.1,1" }, "stages must be increasing fractions that end with 1"],
  ["firmware", { stages: "0.1,0.5" }, "stages must be increasing fractions that end with 1"],
  ["firmware", { awakeMs: 10_000, linkBytes: 20_000 }, "twice the time needed to transfer one chunk over this link"],
])("%s refuses %j before its first measurement", (name, settings, message) => {
  const experiment = find(name);
  const run = experiment.run(new Report(name, 1, {}), settingsOf(experiment, settings));
  const first = () => run.next();
  expect(first).toThrow(SettingError);
  expect(() => experiment.run(new Report(name, 1, {}), settingsOf(experiment, settings)).next()).toThrow(message);
});

/** MB for the settings, rounded to two digits. Measured: 300 MB for the program, and what each pair of members takes. */
test.each<[string, Settings, number]>([
  ["levels", { zones: 100, members: 100, agents: 0 }, 1100],
  ["levels", { zones: 100, members: 100, agents: 100 }, 980],
  ["state", { nodes: "1000,100", keys: 10 }, 1700],
  ["state-partition", { nodes: 1000, keys: 10, sharedKeys: 1 }, 3500],
])("%s asks for the memory that %j needs", (name, settings, megabytes) => {
  const experiment = find(name);
  const heap = experiment.heapMb!(settingsOf(experiment, settings));
  expect(Number(heap.toPrecision(2))).toBe(megabytes);
});
