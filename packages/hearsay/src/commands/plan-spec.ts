/** The command description of `hearsay plan`: flags for the pool and its network, then for each protocol setting. */
import type { CommandSpec, FlagSpec } from "@hearsay/agent/cli/spec";
import { PLAN_INPUTS, PLAN_SETTINGS, type PlanFlag, type PlanFlagKind } from "./plan-settings.ts";

const VALUES: Readonly<Record<PlanFlagKind, string | undefined>> = {
  integer: "N",
  duration: "DURATION",
  share: "SHARE",
  rate: "RATE",
  "bytes-rate": "RATE",
  switch: undefined,
};

function flagSpec({ flag, kind, help }: PlanFlag): FlagSpec {
  const value = VALUES[kind];
  return value === undefined ? { name: flag, help } : { name: flag, value, help };
}

export const PLAN_SPEC: CommandSpec = {
  name: "plan",
  summary: "Predicts the cost and speed of a pool of a given size",
  about: `Predicts the behaviour of a pool before it exists: bandwidth, time for a message to spread, time to detect a
crash, wrong suspicions, memory, and the limit that the pool reaches first. Shows the source of each
formula. With -verify, the simulator runs the same pool and the output compares predictions and
measurements. Ctrl-C keeps the measurements made so far.`,
  flags: [
    flagSpec(PLAN_INPUTS.nodes),
    { name: "profile", value: "PROFILE", help: "Timing: lan (the default), wan or local." },
    ...Object.values<PlanFlag>(PLAN_INPUTS).slice(1).map(flagSpec),
    { name: "verify", help: "Also run the pool in the simulator (at most 10000 members)." },
    { name: "seed", value: "N", help: "Seed of the simulator. The same seed gives the same result. Default 1." },
    { name: "broadcasts", value: "N", help: "Number of broadcasts that -verify measures." },
    { name: "crashes", value: "N", help: "Number of members that -verify crashes." },
    { name: "json", help: "Print JSON." },
    ...Object.values<PlanFlag>(PLAN_SETTINGS).map(flagSpec),
  ],
  meantBy: (word) => (/^\d+$/.test(word) ? `-nodes=${word}` : undefined),
  load: () => import("./plan.ts"),
};
