/** `hearsay/app`: the start and the stop of an application that embeds a node, its scheduled jobs, and the wait for a roll-out. */

export { schedule } from "@hearsay/features/schedule/node/schedule";
export type * from "@hearsay/features/schedule/node/schedule-api";
export { waitForRollout } from "@hearsay/fleet/rollouts/node/wait-for-rollout";
export { type EnvOptions, optionsFromEnv } from "./app/options-from-env.ts";
export { type RunOptions, run } from "./app/run.ts";
