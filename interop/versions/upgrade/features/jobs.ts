/** Scheduled jobs: each zone keeps running each job, and finishes no tick twice. Ticks that pass during a change of the owner count as one. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Feature } from "../feature.ts";
import { NAMES, zoneOf } from "../versions.ts";

/** The jobs have different owners, so most replacements move one. */
const JOBS = ["a", "b", "c", "d"];
const TICK_MS = 1000;
/** A leave has to wait for some runs. */
const RUN_MS = 300;

const keyOf = (name: string, job: string) => `${zoneOf(name)}-job-${job}`;

export const jobs: Feature = {
  name: "jobs",
  start(node, { name, library, record }) {
    for (const job of JOBS) {
      const key = keyOf(name, job);
      library.schedule(node, job, { everyMs: TICK_MS }, async ({ time, signal }) => {
        await sleep(RUN_MS, undefined, { signal });
        record("done", { key, value: Number(time) });
      });
    }
    return {};
  },
  lacking(phase) {
    const finished = new Set(phase.all("done").map(({ key }) => key));
    const keys = new Set(NAMES.flatMap((name) => JOBS.map((job) => keyOf(name, job))));
    return [...keys].filter((key) => !finished.has(key)).map((key) => `${key} has not run`);
  },
  losses(history) {
    const runs = history.all("done").map(({ key, value }) => `${key} has finished the tick ${value}`);
    return runs.filter((run, i) => runs.indexOf(run) < i).map((run) => `${run} again`);
  },
};
