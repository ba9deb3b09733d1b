/**
 * The names of tallies. An instance is one life of a counter, and a mark is a tally that a deletion has written:
 *
 *     requests                      the first lasting instance
 *     requests NUL BORN             a further lasting instance
 *     requests NUL BORN END         an instance with a time to live
 *     NUL INSTANCE GENERATION       a mark: the counts of that generation's tally that a deletion has seen
 *     NUL INSTANCE                  a mark: the time of the instance's latest deletion, as `plus`
 *
 * BORN and END are wall-clock ms, 8 digits of base 36 each. INSTANCE and GENERATION are ids. The marks of an instance with a time to
 * live end in NUL 00000000 END, so that they expire with their instance.
 */
import { keyIdOf } from "../../../state/protocol/codec/key-id.ts";

const digits = 8;
/** Latest time that fits into a name: wall-clock ms. */
export const largestTime = 36 ** digits - 1;
const markPattern = /^\0([0-9a-f]{19})([0-9a-f]{16})?(?:\0[0]{8}[0-9a-z]{8})?$/;

/** Fields encoded in the name of a tally. */
export interface CounterInstance {
  /** Empty for a mark. */
  readonly counter: string;
  /** Time of creation: wall-clock ms; 0 if the name does not contain it. */
  readonly born: number;
  /** Time of expiry: wall-clock ms; Infinity: never. */
  readonly end: number;
}

/** Parses the name of a tally. A name in another format is a counter without times. */
export function parseInstance(name: string): CounterInstance {
  const at = name.lastIndexOf("\0");
  const times = name.slice(at + 1);
  const hasTimes = at > 0 && /^(?:[0-9a-z]{8}){1,2}$/.test(times);
  const counter = hasTimes ? name.slice(0, at) : name;
  return {
    counter: parseMark(name) ? "" : counter,
    born: hasTimes ? Number.parseInt(times.slice(0, digits), 36) : 0,
    end: hasTimes && times.length > digits ? Number.parseInt(times.slice(digits), 36) : Number.POSITIVE_INFINITY,
  };
}

/**
 * @param born wall-clock ms
 * @param end wall-clock ms; Infinity: never
 */
export function instanceName(counter: string, born: number, end: number): string {
  const text = (ms: number) => Math.min(Math.floor(ms), largestTime).toString(36).padStart(digits, "0");
  return `${counter}\0${text(born)}${end === Number.POSITIVE_INFINITY ? "" : text(end)}`;
}

/**
 * The id of the instance to which a tally belongs. A mark has no room for the instance's name. The record of deletions uses the same id,
 * so the hash has a prefix that no shared key has.
 */
export function instanceIdOf(name: string): string {
  return parseMark(name)?.instanceId ?? keyIdOf(`\0counter/\0${name}`);
}

/** @param generationId undefined: the mark holds the time of the deletion */
export function markName({ id, end }: { readonly id: string; readonly end: number }, generationId = ""): string {
  const name = `\0${id}${generationId}`;
  return end === Number.POSITIVE_INFINITY ? name : instanceName(name, 0, end);
}

/** Undefined for the name of an instance. */
export function parseMark(name: string): { instanceId: string; generationId: string | undefined } | undefined {
  const match = name[0] === "\0" ? markPattern.exec(name) : null;
  return match ? { instanceId: match[1]!, generationId: match[2] } : undefined;
}
