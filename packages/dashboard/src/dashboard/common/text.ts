/** Numbers, times and durations as text. */

/** `10.0.0.1:7946` or `[fd00::1]:7946`, as the commands accept it. */
export const addressText = ({ address, port }: { readonly address: string; readonly port: number }): string =>
  address.includes(":") ? `[${address}]:${port}` : `${address}:${port}`;

export const countText = (count: number | bigint): string => count.toLocaleString("en");

export const perSecond = (rate: number): string => `${rate < 10 ? rate.toFixed(1) : countText(Math.round(rate))}/s`;

/** `1 member`, `5 members`. */
export const plural = (count: number, noun: string): string => `${countText(count)} ${noun}${count === 1 ? "" : "s"}`;

export const capitalised = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);

/** Longest name that is shown in full: characters. */
export const NAME_LETTERS = 32;
/** The same for the names of keys, channels and jobs in tables. */
export const KEY_LETTERS = 64;

/** A long name without its middle. Host names often differ at the start, names of pods at the end. */
export function short(name: string, most = NAME_LETTERS): string {
  const letters = [...name];
  if (letters.length <= most) return name;
  const kept = Math.max(2, most - 1);
  return `${letters.slice(0, Math.ceil(kept / 2)).join("")}…${letters.slice(-Math.floor(kept / 2)).join("")}`;
}

/** A long value without its end. */
export const clipped = (text: string, most = 200): string => (text.length > most ? `${text.slice(0, most)}…` : text);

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
