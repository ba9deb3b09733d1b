/** The options for replicated state: defaults, ranges, and which of them need it. */

import { settingsOf } from "@hearsay/node/testing/all-features";
import type { StateNodeOptions } from "hearsay/api";
import { expect, test } from "vitest";
import { filePrefix, reservedPrefixOf, rolloutPrefix } from "../protocol/config/reserved-keys.ts";

test("without options, a node has state and writes no file", () => {
  const defaults = { config: {}, saveIntervalMs: 10_000, file: undefined };
  const states = [{}, { protocol: 3 }, { protocol: 2 }, { state: false }].map((options) => settingsOf(options).state);
  expect(states).toEqual([defaults, defaults, undefined, undefined]);
  const given = { state: { syncNodes: 2 }, phi: { raisePhi: 2 } };
  expect(settingsOf(given)).toMatchObject({ ...given, state: { config: given.state } });
});

const wrong: [StateNodeOptions, option: string][] = [
  [{ detector: "cut", state: false }, "detector"],
  [{ stateFile: "/x", state: false }, "stateFile"],
  [{ detector: "gossip" as "swim" }, "detector"],
  [{ stateSaveIntervalMs: 99 }, "stateSaveIntervalMs"],
  [{ crashGraceMs: 60_001 }, "crashGraceMs"],
  [{ crashGraceMs: -1 }, "crashGraceMs"],
  [{ state: { syncNodes: 0 } }, "state"],
  [{ phi: { raisePhi: -1 } }, "phi"],
];

test.each(wrong)("%o is refused", (options, option) => {
  expect(() => settingsOf(options)).toThrow(expect.objectContaining({ code: "BAD_OPTION", option }));
});

test("an unknown setting of replicated state is refused by its name", () => {
  expect(() => settingsOf({ state: { maxEvents: 100 } } as StateNodeOptions)).toThrow("unknown option state.maxEvents");
});

test("a protocol without tags has neither a state file nor another detector", () => {
  for (const [options, option] of [
    [{ stateFile: "/x" }, "stateFile"],
    [{ detector: "phi" }, "detector"],
  ] as const)
    expect(() => settingsOf({ ...options, protocol: 2 })).toThrow(
      expect.objectContaining({ code: "BAD_OPTION", option }),
    );
});

test("keys of Hearsay itself are known by their prefix", () => {
  const keys = ["\0counter/hits", `${filePrefix}app`, `${rolloutPrefix}app`, "\0other", "counter/hits", ""];
  expect(keys.map(reservedPrefixOf)).toEqual(["\0counter/", "\0file/", "\0rollout/", undefined, undefined, undefined]);
});
