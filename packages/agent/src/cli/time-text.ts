/** Formats times in the local time zone. */

const two = (value: number): string => String(value).padStart(2, "0");

/** `10:00:00` */
export function clock(time: Date): string {
  return [time.getHours(), time.getMinutes(), time.getSeconds()].map(two).join(":");
}

/** `10:00:00.000` */
export function clockText(time: Date): string {
  return `${clock(time)}.${String(time.getMilliseconds()).padStart(3, "0")}`;
}

/** `2026-11-22` */
export function dateText(time: Date): string {
  return `${time.getFullYear()}-${two(time.getMonth() + 1)}-${two(time.getDate())}`;
}
