/** Condenses the runs of a row into figures, and finds the figures that are clearly worse than another build's. */
import type { Run } from "./play/play.ts";

export const delayNames = ["writes", "edge", "requests", "messages"] as const;
export const countNames = ["failed", "stale", "kept", "lost", "suspicions", "kB", "streams"] as const;

/** Ms. */
export interface Percentiles {
  readonly p50: number;
  readonly p99: number;
}

/** Percentiles cover all runs together, and are undefined without samples. Counts are the mean of the runs. */
export type Figures = Record<(typeof delayNames)[number], Percentiles | undefined> &
  Record<(typeof countNames)[number], number>;

export function figuresOf(runs: readonly Run[]): Figures {
  const mean = (countOf: (run: Run) => number) => runs.reduce((sum, run) => sum + countOf(run), 0) / runs.length;
  return {
    writes: percentilesOf(runs.flatMap((run) => run.writes)),
    edge: percentilesOf(runs.flatMap((run) => run.edge)),
    requests: percentilesOf(runs.flatMap((run) => run.requests)),
    messages: percentilesOf(runs.flatMap((run) => run.messages)),
    failed: mean((run) => run.failed),
    stale: mean((run) => run.stale),
    kept: mean((run) => run.kept),
    lost: mean((run) => run.lost),
    suspicions: mean((run) => run.suspicions),
    kB: mean((run) => run.bytes / 1000),
    streams: mean((run) => run.streams),
  };
}

function percentilesOf(delays: readonly number[]): Percentiles | undefined {
  if (delays.length === 0) return undefined;
  const sorted = Float64Array.from(delays).sort();
  const at = (share: number) => sorted[Math.floor(share * (sorted.length - 1))]!;
  return { p50: at(0.5), p99: at(0.99) };
}

/** A run has few calls, so a p99 must differ by more than one retransmission timeout. */
const marginsMs = { p50: 50, p99: 250 };

/** Whether a figure is higher by half, and by more than the margin. */
const clearlyExceeds = (figure: number, other: number, margin: number) =>
  figure > 1.5 * other && figure > other + margin;

/** The names of our figures that are clearly worse. Stale requests and streams only explain other figures, and are not judged. */
export function worseFigures(ours: Figures, theirs: Figures): string[] {
  const worse: string[] = [];
  for (const name of delayNames) {
    const [own, other] = [ours[name], theirs[name]];
    for (const rank of ["p50", "p99"] as const)
      if (own && other && clearlyExceeds(own[rank], other[rank], marginsMs[rank])) worse.push(`${name} ${rank}`);
  }
  for (const name of ["failed", "lost", "suspicions", "kB"] as const)
    if (clearlyExceeds(ours[name], theirs[name], 1)) worse.push(name);
  if (clearlyExceeds(theirs.kept, ours.kept, 1)) worse.push("kept");
  return worse;
}
