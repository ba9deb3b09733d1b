// @ts-check
/** Starts `trial.mjs` inside a private network, for the benchmark and for its short form among the interop tests. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { text } from "node:stream/consumers";

/** Returns the history of each backend, and the warnings and errors that the servers have printed.
 *  @param {import("../../interop/network.ts").Network} network
 *  @param {Omit<import("./trial.mjs").Plan, "hub" | "hosts">} plan
 *  @returns {Promise<{ histories: import("./figures.mjs").History[], log: string }>} */
export async function runTrial({ hub, hosts }, plan) {
  const line = [process.execPath, join(import.meta.dirname, "trial.mjs"), JSON.stringify({ ...plan, hub, hosts })];
  const child = spawn("setpriv", ["--pdeathsig", "KILL", ...hub.enter, ...line]);
  const [report, log, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "exit")]);
  if (code !== 0) throw new Error(`the trial "${plan.fault}" has failed:\n${log}`);
  return { histories: JSON.parse(report), log };
}
