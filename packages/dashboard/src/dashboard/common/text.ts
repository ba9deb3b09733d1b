/** Numbers, times and durations as text. */

/** `10.0.0.1:7946` or `[fd00::1]:7946`, as the commands accept it. */
export const addressText = ({ address, port }: { readonly address: string; readonly port: number }): string =>
  address.includes(":") ? `[${address}]:${port}` : `${address}:${port}`;

export const countText = (count: number | bigint): string => count.toLocaleString("en");

export const perSecond = (rate: number): string => `${rate < 10 ? rate.toFixed(1) : countText(Math.round(rate))}/s`;

/** `1 member`, `5 members`. */
export const plural = (count: number, noun: string): string => `${countText(count)} ${noun}${count === 1 ? "" : "s"}`;

export const capitalised = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);

/** Longest name that is shown in full: characters. Higher values, here and below, leave the other columns less space. */
export const NAME_LETTERS = 32;
/** The same for the names of keys, channels and jobs in tables. */
export const KEY_LETTERS = 64;

/** Splits a text into the characters that a reader sees, so that no emoji or accent is cut apart. */
const characters = new Intl.Segmenter();

/** Shows the spaces at both ends of a name as ␣. */
export const withOuterSpaces = (name: string): string =>
  name.replace(/^ +| +$/g, (spaces) => "␣".repeat(spaces.length));

/** A long name without its middle. Host names often differ at the start, names of pods at the end. */
export function short(name: string, most = NAME_LETTERS): string {
  const whole = withOuterSpaces(name);
  if (whole.length <= most) return whole;
  const letters = Array.from(characters.segment(whole), ({ segment }) => segment);
  if (letters.length <= most) return whole;
  const kept = Math.max(2, most - 1);
  return `${letters.slice(0, Math.ceil(kept / 2)).join("")}…${letters.slice(-Math.floor(kept / 2)).join("")}`;
}

/** Longest value that a table shows in full: UTF-16 code units. */
const VALUE_LENGTH = 200;
/** Equal text that is shown on each side of a difference: UTF-16 code units. */
const CONTEXT_LENGTH = 40;

/** The part of a text between two positions, with … for each omitted end. */
function excerpt(text: string, from: number, to: number): string {
  const segments = characters.segment(text);
  const start = segments.containing(from)?.index ?? 0;
  const end = segments.containing(to)?.index ?? text.length;
  return `${start > 0 ? "…" : ""}${text.slice(start, end)}${end < text.length ? "…" : ""}`;
}

/** A long value without its end. */
export const clipped = (text: string, most = VALUE_LENGTH): string =>
  text.length > most ? excerpt(text, 0, most) : text;

/** Two values for a comparison. Long values lose most of their common start and end, but no difference. */
export function differing(a: string, b: string): [string, string] {
  if (a === b || Math.max(a.length, b.length) <= VALUE_LENGTH) return [clipped(a), clipped(b)];
  let start = 0;
  while (a[start] === b[start]) start++;
  let end = 0;
  while (start + end < Math.min(a.length, b.length) && a.at(-1 - end) === b.at(-1 - end)) end++;
  const part = (text: string) => excerpt(text, start - CONTEXT_LENGTH, text.length - end + CONTEXT_LENGTH);
  return [part(a), part(b)];
}

/** Six significant digits, as `hearsay aggregate` prints them. */
export const numberText = (value: number): string => String(Number(value.toPrecision(6)));

const clock = new Intl.DateTimeFormat("en-GB", { hour: "2-digit", minute: "2-digit", second: "2-digit" });
const day = new Intl.DateTimeFormat("en-GB", { day: "numeric", month: "short" });

/** The time of day; for other days with the date. */
export function timeText(time: Date): string {
  if (Number.isNaN(time.getTime())) return "unknown";
  const isToday = time.toDateString() === new Date().toDateString();
  return isToday ? clock.format(time) : `${day.format(time)} ${clock.format(time)}`;
}

/**
 * The agent writes the times of a summary in its own time zone, which it does not name. Zones differ by multiples of 15 minutes, so the
 * rest of such a time identifies the instant, which is then written in the browser's zone.
 * @param instants those that the summary can mention, in ISO 8601
 */
export function inOwnZone(summary: string, instants: readonly string[]): string {
  const quarterMs = 15 * 60_000;
  return summary.replace(
    /(?:\d{4}-\d\d-\d\d )?(\d\d:\d\d:\d\d(\.\d{3}))/g,
    (written, time: string, fraction: string) => {
      const rest = Date.parse(`1970-01-01T${time}Z`) % quarterMs;
      const instant = instants.findLast((one) => Date.parse(one) % quarterMs === rest);
      return instant === undefined ? `${written} (the agent’s time)` : `${timeText(new Date(instant))}${fraction}`;
    },
  );
}

/** `3 s`, `5 min`, `2 h`, `4 days`. */
export function ageText(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1000));
  if (seconds < 100) return `${seconds} s`;
  if (seconds < 100 * 60) return `${Math.round(seconds / 60)} min`;
  if (seconds < 48 * 3600) return `${Math.round(seconds / 3600)} h`;
  return `${countText(Math.round(seconds / 86_400))} days`;
}

/** `0.42 ms`, `18 ms`, `1.2 s`. */
export function millisecondsText(ms: number): string {
  if (ms >= 1000) return `${(ms / 1000).toFixed(1)} s`;
  return `${ms < 10 ? ms.toFixed(ms < 1 ? 2 : 1) : Math.round(ms)} ms`;
}

/** `312 B`, `4.2 kB`, `1.3 MB`. */
export function bytesText(bytes: number): string {
  if (bytes < 1000) return `${Math.round(bytes)} B`;
  return bytes < 1e6 ? `${(bytes / 1e3).toFixed(1)} kB` : `${(bytes / 1e6).toFixed(1)} MB`;
}
