/**
 * Parses and formats the lines of a snapshot file in Serf's format (Serf snapshot.go). Each line is one record. `state.ts`
 * combines the records to a state.
 *
 * A name can contain any character, also spaces: the last space of the line separates it from the address. A name with a line
 * feed is not written, because the rest of the name would be read as another record.
 */

import { addressBytes, formatEndpoint } from "@hearsay/core";
import { maxLTime } from "@hearsay/serf";

export type SnapshotRecord =
  | { readonly type: "alive"; readonly name: string; readonly address: string; readonly port: number }
  | { readonly type: "not-alive"; readonly name: string }
  | { readonly type: "clock" | "event-clock" | "query-clock"; readonly time: number }
  | { readonly type: "leave" }
  /** A comment for Serf, as are all types below. The member has failed: it may be in another part of the pool, or return. */
  | { readonly type: "failed"; readonly name: string; readonly address: string; readonly port: number }
  /** A failed member has left, or is not expected to return. */
  | { readonly type: "forgotten"; readonly name: string }
  /** For this type and the next one see `seen-events.ts`. */
  | { readonly type: "seen-range"; readonly from: number; readonly to: number }
  | { readonly type: "seen-event"; readonly time: number; readonly hash: string }
  /** Lines without effect: comments, and records of old Serf releases. */
  | { readonly type: "nothing" };

/**
 * Longest line that is read: bytes. The longest line that Hearsay writes, with a name of 255 bytes, has less than half of that.
 */
export const MAX_LINE_BYTES = 1024;
/** Longest name that is written: UTF-16 units. Each takes at most three bytes. */
const MAX_NAME_LENGTH = 255;

/** The beginnings of all lines except `leave` and comments. */
const PREFIXES = ["alive: ", "not-alive: ", "clock: ", "event-clock: ", "query-clock: ", "coordinate: "] as const;

/** Whether a name can be written in one line. */
export function isNameWritable(name: string): boolean {
  return name !== "" && name.length <= MAX_NAME_LENGTH && !name.includes("\n");
}

/** The record as a line with its line feed. The name must be writable. */
export function formatLine(record: SnapshotRecord): string {
  switch (record.type) {
    case "alive":
      return `alive: ${record.name} ${formatEndpoint(record)}\n`;
    case "not-alive":
      return `not-alive: ${record.name}\n`;
    case "failed":
      return `# failed: ${record.name} ${formatEndpoint(record)}\n`;
    case "forgotten":
      return `# forgotten: ${record.name}\n`;
    case "leave":
      return "leave\n";
    case "seen-range":
      return `# seen-range: ${record.from} ${record.to}\n`;
    case "seen-event":
      return `# seen-event: ${record.time} ${record.hash}\n`;
    case "nothing":
      return "";
    default:
      return `${record.type}: ${record.time}\n`;
  }
}

/**
 * Undefined if the line is not a valid record.
 * @param line without its line feed
 */
export function parseLine(line: string): SnapshotRecord | undefined {
  if (line === "leave") return { type: "leave" };
  if (line.startsWith("#")) return parseComment(line);
  const prefix = PREFIXES.find((each) => line.startsWith(each));
  if (prefix === undefined) return undefined;
  const rest = line.slice(prefix.length);
  switch (prefix) {
    case "alive: ":
      return parseMember("alive", rest);
    case "not-alive: ":
      return rest === "" ? undefined : { type: "not-alive", name: rest };
    case "coordinate: ":
      return { type: "nothing" };
    default:
      return parseClock(prefix, rest);
  }
}

/** Whether an incomplete line could be the beginning of a record. */
export function isBegun(line: string): boolean {
  if (line.startsWith("#") || "leave".startsWith(line)) return true;
  return PREFIXES.some((prefix) => line.startsWith(prefix) || prefix.startsWith(line));
}

/** Parses the comments that Hearsay writes. Others are ignored. */
function parseComment(line: string): SnapshotRecord {
  if (line.startsWith("# failed: ")) return parseMember("failed", line.slice(10)) ?? { type: "nothing" };
  if (line.startsWith("# forgotten: ") && line.length > 13) return { type: "forgotten", name: line.slice(13) };
  const at = /^# seen-(?:range: (\d{1,16}) (\d{1,16})|event: (\d{1,16}) ([0-9a-f]{16}))$/.exec(line);
  const [from, to, time] = [at?.[1], at?.[2], at?.[3]].map(Number) as [number, number, number];
  // Events with a higher time than this node's clock can have are ignored.
  if (from < maxLTime && to < maxLTime) return { type: "seen-range", from, to };
  if (time < maxLTime) return { type: "seen-event", time, hash: at![4]! };
  return { type: "nothing" };
}

function parseMember(type: "alive" | "failed", rest: string): SnapshotRecord | undefined {
  const space = rest.lastIndexOf(" ");
  if (space < 1) return undefined;
  const at = /^(?:\[([^\]]+)\]|([^:[\]]+)):(\d{1,5})$/.exec(rest.slice(space + 1));
  const address = at?.[1] ?? at?.[2];
  const isBracketed = at?.[1] !== undefined;
  if (address?.includes(":") !== isBracketed || addressBytes(address) === undefined) return undefined;
  const port = Number(at![3]);
  if (port < 1 || port > 65_535) return undefined;
  return { type, name: rest.slice(0, space), address, port };
}

function parseClock(prefix: "clock: " | "event-clock: " | "query-clock: ", digits: string): SnapshotRecord | undefined {
  if (!/^\d{1,20}$/.test(digits)) return undefined;
  const time = Number(digits);
  // Serf accepts any 64-bit number. A higher time than this node's clock can have is damaged or forged.
  if (time >= maxLTime) return undefined;
  return { type: prefix.slice(0, -2) as "clock" | "event-clock" | "query-clock", time };
}
