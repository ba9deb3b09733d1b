import { runWhole, type Settings, settingsOf } from "@hearsay/sim/report/experiment";
import { Report } from "@hearsay/sim/report/report";
import { expect, it } from "vitest";
import { defineExperiment, runSeed, setting } from "./read-settings.ts";

const settings = {
  nodes: setting.list("", "8", [2, 100]),
  stop: setting.choice("", "leave", ["leave", "kill"]),
  repeat: setting.integer("", 3, [1, 9]),
  full: setting.flag("", false),
};

/** The values that a run gets. */
function read(changes: Settings): unknown {
  let found: unknown;
  const experiment = defineExperiment({
    name: "test",
    summary: "",
    settings,
    *run(_, values) {
      found = { ...values };
      yield { share: 1, doing: "" };
    },
  });
  runWhole(experiment, new Report("test", 1, {}), settingsOf(experiment, changes));
  return found;
}

it("reads lists, numbers, texts and flags", () => {
  const values = { nodes: [2, 16, 100], stop: "kill", repeat: 3, full: true };
  expect(read({ nodes: "2, 16,100", stop: "kill", full: true })).toEqual(values);
  expect(read({ nodes: 7, repeat: 7 })).toMatchObject({ nodes: [7], repeat: 7 });
});

it("names the invalid setting", () => {
  for (const nodes of ["1", "101", "8,,9", "", "x", "8;9", true, null])
    expect(() => read({ nodes }), String(nodes)).toThrow(/^nodes must be a number from 2 to 100, received /);
  expect(() => read({ stop: "die" })).toThrow('stop must be one of leave, kill, received "die"');
  expect(() => read({ repeat: 1.5 })).toThrow("repeat must be an integer from 1 to 9, received 1.5");
});

it("gives each run its own seed, which is always the same", () => {
  const seeds = ["a 1", "a 2", "b 1"].map((label) => runSeed(1, label));
  expect(new Set(seeds).size).toBe(3);
  expect(runSeed(1, "a 1")).toBe(seeds[0]);
  expect(runSeed(2, "a 1")).not.toBe(seeds[0]);
});
