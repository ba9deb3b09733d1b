/** Names of counter instances in the counter table: see `counter-instances.ts`. */

const digits = 8;
/** Latest time that fits into a name: wall-clock ms. */
export const largestTime = 36 ** digits - 1;

/** Fields encoded in the name of an instance. */
export interface CounterInstance {
  readonly counter: string;
  /** Time of creation: wall-clock ms; 0 if the name does not contain it. */
  readonly born: number;
  /** Time of expiry: wall-clock ms; Infinity: never. */
  readonly end: number;
}

/** Parses the name of an instance. A name in another format is a counter without times. */
export function parseInstance(name: string): CounterInstance {
  const at = name.lastIndexOf("\0");
  const plain = { counter: name, born: 0, end: Number.POSITIVE_INFINITY };
  if (at < 1) return plain;
  const times = name.slice(at + 1);
  if (!/^(?:[0-9a-z]{8}){1,2}$/.test(times)) return plain;
  const born = Number.parseInt(times.slice(0, digits), 36);
  const end = times.length > digits ? Number.parseInt(times.slice(digits), 36) : Number.POSITIVE_INFINITY;
  return { counter: name.slice(0, at), born, end };
}

/**
 * @param born wall-clock ms
 * @param end wall-clock ms; Infinity: never
 */
export function instanceName(counter: string, born: number, end: number): string {
  const text = (ms: number) => Math.min(Math.floor(ms), largestTime).toString(36).padStart(digits, "0");
  return `${counter}\0${text(born)}${end === Number.POSITIVE_INFINITY ? "" : text(end)}`;
}
