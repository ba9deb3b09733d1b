/** Numbers and times as text. */
import { isEpidemic, type LabSettings } from "@hearsay/experiments/lab/index";

/** `97 ms`, `1.8 s`, `2 min 5 s`. */
export function timeText(ms: number): string {
  if (ms < 999.5) return `${ms < 9.95 && ms > 0 ? ms.toFixed(1) : Math.round(ms)} ms`;
  const seconds = ms / 1000;
  if (seconds < 99.95) return `${Number(seconds.toFixed(1))} s`;
  return `${Math.floor(Math.round(seconds) / 60)} min ${Math.round(seconds) % 60} s`;
}

/** A time of a story: `7 rounds` for an epidemic in rounds, `97 ms` for a protocol. */
export function spanText({ mode, intervalMs }: LabSettings, ms: number): string {
  if (!isEpidemic(mode)) return timeText(ms);
  const rounds = Number((ms / intervalMs).toFixed(1));
  return rounds === 1 ? "1 round" : `${rounds} rounds`;
}

export function countText(count: number): string {
  return count.toLocaleString("en");
}

/** `1, 4 and 9`. */
export function listText(members: readonly number[]): string {
  return new Intl.ListFormat("en-GB").format(members.toSorted((a, b) => a - b).map(String));
}
