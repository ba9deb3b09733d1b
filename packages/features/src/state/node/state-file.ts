/**
 * The format of `stateFile`, which keeps shared keys and counters across restarts. The file is read at the start, up to a
 * largest size, and always replaced as a whole (`replaceFile`).
 *
 *     {"hearsay":"state","version":1,"generation":…,"savedMs":…,"sharedBytes":…,"sharedCrc32":…,"lives":…}
 *     the shared map: `sharedBytes` bytes (`ReplicatedState.saveShared`)
 *     a line for each counter generation (generation-lines.ts)
 */

import { closeSync, openSync, readSync } from "node:fs";
import { copyFile, type FileHandle, link, open, realpath, rm } from "node:fs/promises";
import zlib from "node:zlib";
import { fileProblem } from "@hearsay/node/disk/file-problem";
import { replaceFile } from "@hearsay/node/disk/replace-file";
import { NodeError, systemCode } from "@hearsay/node/errors";
import { generationLine, parseGenerationLine } from "../../counters/node/generation-lines.ts";
import type { GenerationDelta } from "../../counters/protocol/counter-generation.ts";

/** Largest file: bytes. */
const MAX_FILE_BYTES = 1024 * 1024 * 1024;
/** Longest first line: bytes. */
const MAX_HEADER_BYTES = 1024;
const FORMAT_VERSION = 1;
/** Generations are below this number. */
const MAX_GENERATION = 2 ** 52;

export interface SavedState {
  /** Generation (run) of the node that wrote the file. */
  readonly generation: number;
  /** Wall-clock ms. */
  readonly savedMs: number;
  readonly shared: Uint8Array;
  readonly lives: Iterable<GenerationDelta>;
}

interface Header {
  readonly hearsay: "state";
  readonly version: number;
  readonly generation: number;
  readonly savedMs: number;
  readonly sharedBytes: number;
  readonly sharedCrc32: number;
  readonly lives: number;
}

/** The data that could be read. After damage `shared` may be missing, and `lives` may have fewer entries than were written. */
export interface LoadedState {
  readonly generation: number;
  readonly savedMs: number;
  readonly shared: Uint8Array | undefined;
  readonly lives: readonly GenerationDelta[];
  /** Describes the lost data, for the end of a log line. Undefined if the file is intact. */
  readonly damage: string | undefined;
}

/**
 * Undefined if there is no file.
 * @throws NodeError STATE_FILE for a file of another program or of a later format; nothing was changed
 */
export async function readStateFile(path: string): Promise<LoadedState | undefined> {
  const bytes = await readWhole(path);
  if (bytes === undefined) return undefined;
  if (bytes.length === 0 || bytes[0] === 0) {
    const found = bytes.length === 0 ? "is empty" : "begins with NUL bytes";
    const damage = `${found}, as after a power cut: the shared keys and counters it held are lost here`;
    return { generation: 0, savedMs: 0, shared: undefined, lives: [], damage };
  }
  const lineEnd = bytes.subarray(0, MAX_HEADER_BYTES).indexOf(10);
  const header = lineEnd < 0 ? undefined : headerOf(bytes.toString("utf8", 0, lineEnd));
  if (!header)
    throw stateFileError(
      path,
      "is no file of replicated state, and would be overwritten; give another path, or remove it",
    );
  if (header.version !== FORMAT_VERSION)
    throw stateFileError(path, `was written by a later release (format ${header.version}); use that, or remove it`);
  const { generation, savedMs } = header;
  const shared = bytes.subarray(lineEnd + 1, lineEnd + 1 + header.sharedBytes);
  const isSharedWhole = shared.length === header.sharedBytes && zlib.crc32(shared) === header.sharedCrc32;
  // The last element is empty or an incomplete line.
  const lines = bytes
    .toString("utf8", lineEnd + 1 + header.sharedBytes)
    .split("\n")
    .slice(0, -1);
  const lives = lines.map(parseGenerationLine).filter((life) => life !== undefined);
  return {
    generation,
    savedMs,
    shared: isSharedWhole ? Uint8Array.from(shared) : undefined,
    lives,
    damage: damageOf(isSharedWhole, Math.max(header.lives, lines.length), lives.length),
  };
}

function damageOf(isSharedWhole: boolean, written: number, read: number): string | undefined {
  const lost = [
    ...(isSharedWhole ? [] : ["all shared keys"]),
    ...(read === written ? [] : [`${written - read} of ${written} counter records`]),
  ];
  return lost.length === 0 ? undefined : `is damaged: ${lost.join(" and ")} in it are lost here`;
}

/**
 * Keeps a damaged file under a second name, because the next save replaces it. Resolves to that name.
 * @throws the system's error
 */
export async function keepDamagedFile(path: string): Promise<string> {
  const file = await realpath(path);
  const kept = `${file}.damaged`;
  await rm(kept, { force: true });
  // Not every file system has hard links.
  await link(file, kept).catch(() => copyFile(file, kept));
  return kept;
}

/**
 * Resolves when the file is on the disk.
 * @throws NodeError STATE_FILE; the old file is unchanged then
 */
export async function writeStateFile(path: string, state: SavedState): Promise<void> {
  try {
    await replaceFile(path, partsOf(state));
  } catch (error) {
    throw stateFileError(path, `cannot be written: ${fileProblem(error)}`, error);
  }
}

/** The generation that wrote the file; undefined if there is none. Synchronous; reads only the first line. */
export function writerOfStateFile(path: string): number | undefined {
  let fd: number | undefined;
  try {
    fd = openSync(path, "r");
    const bytes = Buffer.alloc(MAX_HEADER_BYTES);
    const line = bytes.toString("utf8", 0, readSync(fd, bytes)).split("\n")[0]!;
    return headerOf(line)?.generation;
  } catch {
    return undefined;
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
}

/** An error about the file at this path. */
export function stateFileError(path: string, problem: string, cause?: unknown): NodeError {
  const details = cause === undefined ? { option: "stateFile" } : { option: "stateFile", cause };
  return new NodeError("STATE_FILE", `stateFile: ${JSON.stringify(path)} ${problem}`, details);
}

function* partsOf({ generation, savedMs, shared, lives }: SavedState): Generator<string | Uint8Array> {
  const lines = Array.from(lives, generationLine);
  const header: Header = {
    hearsay: "state",
    version: FORMAT_VERSION,
    generation,
    savedMs,
    sharedBytes: shared.length,
    sharedCrc32: zlib.crc32(shared),
    lives: lines.length,
  };
  yield `${JSON.stringify(header)}\n`;
  yield shared;
  yield* lines;
}

async function readWhole(path: string): Promise<Buffer | undefined> {
  let file: FileHandle | undefined;
  try {
    file = await open(path, "r");
    const stats = await file.stat();
    if (!stats.isFile())
      throw stateFileError(path, "is no regular file; give the path of a file, which is made if missing");
    if (stats.size > MAX_FILE_BYTES)
      throw stateFileError(path, `is larger than ${MAX_FILE_BYTES >> 20} MiB; is it the right one?`);
    return await file.readFile();
  } catch (error) {
    if (error instanceof NodeError) throw error;
    if (systemCode(error) === "ENOENT") return undefined;
    throw stateFileError(path, `cannot be read: ${fileProblem(error)}`, error);
  } finally {
    await file?.close();
  }
}

function headerOf(line: string): Header | undefined {
  let value: unknown;
  try {
    value = JSON.parse(line);
  } catch {
    return undefined;
  }
  if (typeof value !== "object" || value === null) return undefined;
  const header = value as Header;
  const numbers = [
    header.version,
    header.generation,
    header.savedMs,
    header.sharedBytes,
    header.sharedCrc32,
    header.lives,
  ];
  const isHeader = header.hearsay === "state" && numbers.every((n) => Number.isSafeInteger(n) && n >= 0);
  return isHeader && header.generation < MAX_GENERATION ? header : undefined;
}
