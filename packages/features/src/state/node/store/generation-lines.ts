/**
 * The counter totals of one generation (run of a process) as a line of text: a checksum and JSON. Lines can be read in any
 * order and more than once.
 *
 *     1c291ca3 {"id":"…","writer":"web-1","from":0,"to":3,"tallies":[["hits",3,0,3]]}
 */

import zlib from "node:zlib";

/** The totals of a generation that have changed between two versions. */
export interface SavedGeneration {
  readonly id: string;
  readonly writer: string;
  readonly from: number;
  readonly to: number;
  readonly tallies: readonly { counter: string; plus: number; minus: number; version: number }[];
}

/** What the state file and its log need of the table of counters. */
export interface SavedTable {
  readonly ownIds: readonly string[];
  readonly generations: number;
  readonly changes: number;
  readonly erasures: number;
  readonly repairs: number;
  /** The changes of this process that peers do not get yet. */
  readonly unlogged: { withhold(): void; release(): void; onLogged(changes: SavedGeneration): void };
  changedSince(changes: number): readonly { readonly id: string }[];
  versionOf(id: string): number;
  deltaOf(id: string, from: number): SavedGeneration | undefined;
  deltas(): Iterable<SavedGeneration>;
  merge(generation: SavedGeneration): string;
  checksums(): Uint32Array;
}

/**
 * Merges saved lines in their order, and returns the number of lines that the table has refused. A table keeps nothing of a
 * line whose counts are all void, so it would take the next line of that generation for a gap.
 */
export function mergeGenerations(table: SavedTable, lines: Iterable<SavedGeneration>): number {
  /** By id: the version up to which the lines were merged without a trace in the table. */
  const voidUpTo = new Map<string, number>();
  let refused = 0;
  for (const line of lines) {
    const outcome = table.merge(line.from <= (voidUpTo.get(line.id) ?? 0) ? { ...line, from: 0 } : line);
    if (outcome === "gap" || outcome === "full") refused++;
    else if (table.versionOf(line.id) < line.to) voidUpTo.set(line.id, Math.max(line.to, voidUpTo.get(line.id) ?? 0));
  }
  return refused;
}

export function generationLine({ id, writer, from, to, tallies }: SavedGeneration): string {
  const rows = tallies.map(({ counter, plus, minus, version }) => [counter, plus, minus, version]);
  return checkedLine(JSON.stringify({ id, writer, from, to, tallies: rows }));
}

/** The approximate length of `generationLine`, at a fraction of its cost. */
export function lineBytes({ writer, tallies }: SavedGeneration): number {
  return tallies.reduce((bytes, { counter }) => bytes + counter.length + 12, 76 + writer.length);
}

/**
 * Undefined for a damaged line or another format.
 * @param line without its line feed
 */
export function parseGenerationLine(line: string): SavedGeneration | undefined {
  const json = contentOfLine(line);
  if (json === undefined) return undefined;
  try {
    return generationOf(JSON.parse(json));
  } catch {
    return undefined;
  }
}

/** The content after its checksum, with a line feed. */
export function checkedLine(content: string): string {
  return `${checksum(content)} ${content}\n`;
}

/**
 * Inverse of `checkedLine`. Undefined for a damaged line.
 * @param line without its line feed
 */
export function contentOfLine(line: string): string | undefined {
  const content = line.slice(9);
  return line[8] === " " && line.slice(0, 8) === checksum(content) ? content : undefined;
}

function checksum(text: string): string {
  const crc = zlib.crc32(text);
  // In halves, because V8 prints a number above 2^31 by its slow way for fractions.
  return (crc >>> 16).toString(16).padStart(4, "0") + (crc & 0xffff).toString(16).padStart(4, "0");
}

function generationOf(value: unknown): SavedGeneration | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  const { id, writer, from, to, tallies } = value as Partial<Record<keyof SavedGeneration, unknown>>;
  if (typeof id !== "string" || !/^[0-9a-f]{16}$/.test(id) || typeof writer !== "string" || writer.length > 255)
    return undefined;
  if (!isCount(from) || !isCount(to) || from > to || !Array.isArray(tallies)) return undefined;
  const rows = tallies.map((row: unknown) => tallyOf(row, to));
  return rows.includes(undefined) ? undefined : { id, writer, from, to, tallies: rows as SavedGeneration["tallies"] };
}

function tallyOf(row: unknown, to: number): SavedGeneration["tallies"][number] | undefined {
  if (!Array.isArray(row)) return undefined;
  const [counter, plus, minus, version] = row as unknown[];
  if (typeof counter !== "string" || !isCount(plus) || !isCount(minus) || !isCount(version)) return undefined;
  const bytes = Buffer.byteLength(counter);
  return bytes >= 1 && bytes <= 128 && version <= to ? { counter, plus, minus, version } : undefined;
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
