/** The metrics of a node's scheduled jobs. Their label is `name`, because Prometheus sets the label `job` itself. */

import type { MetricSpec } from "@hearsay/node/metrics/metric-table";
import type { HistogramValues } from "@hearsay/node/time/histogram";
import type { Status } from "./status.ts";

/** Upper limits of the buckets: ms. */
export const durationLimits = [100, 1000, 10_000, 60_000, 300_000, 1_800_000, 7_200_000];

export interface JobNumbers {
  readonly name: string;
  readonly counts: { readonly runs: number; readonly failures: number };
  readonly durations: HistogramValues;
  readonly status: Status;
  readonly isFailing: boolean;
}

const byName = (read: (job: JobNumbers) => number) => ({
  label: "name",
  read: (jobs: readonly JobNumbers[]) => Object.fromEntries(jobs.map((job) => [job.name, read(job)])),
});

export const jobMetricSpecs: readonly MetricSpec<readonly JobNumbers[]>[] = [
  {
    name: "hearsay_job_runs_total",
    type: "counter",
    help: "Runs of a scheduled job that this node began.",
    ...byName(({ counts }) => counts.runs),
  },
  {
    name: "hearsay_job_failures_total",
    type: "counter",
    help: "Failures of a job that this node reported, such as errors of runs and given-up ticks.",
    ...byName(({ counts }) => counts.failures),
  },
  {
    name: "hearsay_job_duration_seconds",
    type: "histogram",
    help: "Duration of a job's runs on this node.",
    label: "name",
    limits: durationLimits,
    read: (jobs) => jobs.map(({ name, durations }) => [name, durations]),
  },
  {
    name: "hearsay_job_last_success_timestamp_seconds",
    type: "gauge",
    help: "End of a job's last successful run on any member, in Unix time; 0 if none is known.",
    ...byName(({ status }) => (status.success?.endedAt ?? 0) / 1000),
  },
  {
    name: "hearsay_job_failing",
    type: "gauge",
    help: "1 if a job's last run on any member failed, or its run on this node is stuck.",
    ...byName(({ isFailing }) => Number(isFailing)),
  },
];
