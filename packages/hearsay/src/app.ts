/** `hearsay/app`: the start and the stop of an application that embeds a node. */

export { schedule } from "@hearsay/features/schedule/node/schedule";
export type * from "@hearsay/features/schedule/node/schedule-api";
export { type EnvOptions, optionsFromEnv } from "./app/options-from-env.ts";
export { type RunOptions, run } from "./app/run.ts";
