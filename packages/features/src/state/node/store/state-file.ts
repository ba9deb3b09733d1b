/**
 * The format of `stateFile`, which keeps shared keys and counters across restarts. The file is read at the start, up to a
 * largest size, and always replaced as a whole (`replaceFile`).
 *
 *     {"hearsay":"state","version":1,"generation":…,"savedMs":…,"sharedBytes":…,"sharedCrc32":…,"lives":…}
 *     the shared map: `sharedBytes` bytes (`ReplicatedState.saveShared`)
 *     a line for each counter generation (generation-lines.ts)
 *
 * With the field `history`, that many generations are in a second file (history-file.ts). With `hadHistory`, a run has warned of that file.
 */

import zlib from "node:zlib";
import { NodeError, systemCode } from "@hearsay/node/api/errors";
import { type Disk, type DiskFile, exact } from "@hearsay/node/disk/disk";
import { fileProblem } from "@hearsay/node/disk/file-problem";
import { replaceFile } from "@hearsay/node/disk/replace-file";
import type { SavedGeneration } from "./generation-lines.ts";
import { generationLine, parseGenerationLine } from "./generation-lines.ts";

/** The largest file that Node.js reads at once: bytes. */
export const MAX_READ_BYTES = 2 ** 31 - 1;
/** Largest file: bytes. A start reads the whole file into memory. This is 16 times the default limit of the shared map. */
const MAX_FILE_BYTES = 1024 * 1024 * 1024;
/** Longest first line: bytes. The header has only a few short fields, so a longer line shows another kind of file. */
const MAX_HEADER_BYTES = 1024;
const FORMAT_VERSION = 1;
/** Generations are below this number, like the versions of the protocol (`maxCounter`). */
const MAX_GENERATION = 2 ** 52;

interface SavedState {
  /** Generation (run) of the node that wrote the file. */
  readonly generation: number;
  /** Wall-clock ms. */
  readonly savedMs: number;
  readonly shared: Uint8Array;
  readonly lives: Iterable<SavedGeneration>;
  readonly history?: number;
  readonly hadHistory?: boolean;
}

interface Header {
  readonly hearsay: "state";
  readonly version: number;
  readonly generation: number;
  readonly savedMs: number;
  readonly sharedBytes: number;
  readonly sharedCrc32: number;
  readonly lives: number;
  readonly history?: number;
  readonly hadHistory?: boolean;
}

/** The data that could be read. After damage `shared` may be missing, and `lives` may have fewer entries than were written. */
interface LoadedState {
  readonly generation: number;
  readonly savedMs: number;
  readonly shared: Uint8Array | undefined;
  readonly lives: readonly SavedGeneration[];
  readonly history?: number | undefined;
  readonly hadHistory?: boolean | undefined;
  /** Describes the lost data, for the end of a log line. Undefined if the file is intact. */
  readonly damage: string | undefined;
}

/**
 * Undefined if there is no file.
 * @throws NodeError STATE_FILE for a file of another program or of a later format; nothing was changed
 */
export async function readStateFile(path: string, disk: Disk): Promise<LoadedState | undefined> {
  const bytes = await readWhole(path, disk, MAX_FILE_BYTES, {
    noFile: "specify a file path (the file is created if missing)",
    tooLarge: "check that the path is correct",
  });
  if (bytes === undefined) return undefined;
  if (bytes.length === 0 || bytes[0] === 0) {
    const found = bytes.length === 0 ? "is empty" : "begins with NUL bytes";
    const damage = `${found}, possibly after a power failure: its shared keys and counters could not be restored`;
    return { generation: 0, savedMs: 0, shared: undefined, lives: [], damage };
  }
  const lineEnd = bytes.subarray(0, MAX_HEADER_BYTES).indexOf(10);
  const header = lineEnd < 0 ? undefined : headerOf(bytes.toString("utf8", 0, lineEnd));
  if (!header)
    throw stateFileError(
      path,
      "is not a Hearsay state file and would be overwritten; use another path, or remove the file",
    );
  if (header.version !== FORMAT_VERSION)
    throw stateFileError(
      path,
      `was written by a newer release (format ${header.version}); upgrade Hearsay, or remove the file`,
    );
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
    history: header.history,
    hadHistory: header.hadHistory,
    damage: damageOf(isSharedWhole, Math.max(header.lives, lines.length), lives.length),
  };
}

function damageOf(isSharedWhole: boolean, written: number, read: number): string | undefined {
  const lost = [
    ...(isSharedWhole ? [] : ["the shared keys"]),
    ...(read === written ? [] : [`${written - read} of ${written} counter records`]),
  ];
  return lost.length === 0 ? undefined : `is corrupt: ${lost.join(" and ")} could not be restored`;
}

/**
 * Keeps a damaged file under a second name, because the next save replaces it. Resolves to that name.
 * @throws the system's error
 */
export async function keepDamagedFile(path: string, disk: Disk): Promise<string> {
  const file = await disk.realpath(path);
  const kept = `${file}.damaged`;
  await disk.rm(kept, { force: true });
  await disk.link(file, kept);
  return kept;
}

/**
 * Resolves to the size in bytes when the file is on the disk.
 * @throws NodeError STATE_FILE; the old file is unchanged then
 */
export async function writeStateFile(path: string, state: SavedState, disk: Disk): Promise<number> {
  try {
    return await replaceFile(path, partsOf(state), { disk });
  } catch (error) {
    throw stateFileError(path, `cannot be written: ${fileProblem(error)}`, error);
  }
}

/** The generation that wrote the file; undefined if there is none. Reads only the first line. */
export async function writerOfStateFile(path: string, disk: Disk): Promise<number | undefined> {
  let file: DiskFile | undefined;
  try {
    file = await disk.open(path, "r");
    const bytes = Buffer.alloc(MAX_HEADER_BYTES);
    const { bytesRead } = await file.read(bytes, 0, bytes.length, 0);
    return headerOf(bytes.toString("utf8", 0, bytesRead).split("\n")[0]!)?.generation;
  } catch {
    return undefined;
  } finally {
    await file?.close();
  }
}

/** An error about the file at this path. */
export function stateFileError(path: string, problem: string, cause?: unknown): NodeError {
  const details = cause === undefined ? { option: "stateFile" } : { option: "stateFile", cause };
  return new NodeError("STATE_FILE", `stateFile: ${JSON.stringify(path)} ${problem}`, details);
}

function* partsOf(state: SavedState): Generator<string | Uint8Array> {
  const { generation, savedMs, shared, lives, history, hadHistory } = state;
  const lines = Array.from(lives, generationLine);
  const header: Header = {
    hearsay: "state",
    version: FORMAT_VERSION,
    generation,
    savedMs,
    sharedBytes: shared.length,
    sharedCrc32: zlib.crc32(shared),
    lives: lines.length,
    ...(history ? { history } : {}),
    ...(hadHistory ? { hadHistory } : {}),
  };
  yield `${JSON.stringify(header)}\n`;
  yield shared;
  yield* lines;
}

/**
 * Undefined if there is no file.
 * @param hints the ends of the error messages
 * @throws NodeError STATE_FILE
 */
export async function readWhole(
  path: string,
  disk: Disk,
  maxBytes: number,
  hints: Record<"noFile" | "tooLarge", string>,
): Promise<Buffer | undefined> {
  let file: DiskFile | undefined;
  try {
    file = await disk.open(path, "r");
    const stats = await file.stat(exact);
    if (!stats.isFile()) throw stateFileError(path, `is not a regular file; ${hints.noFile}`);
    if (stats.size > maxBytes) throw stateFileError(path, `is larger than ${maxBytes >> 20} MiB; ${hints.tooLarge}`);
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
    header.history ?? 0,
  ];
  const isHeader = header.hearsay === "state" && numbers.every((n) => Number.isSafeInteger(n) && n >= 0);
  return isHeader && header.generation < MAX_GENERATION ? header : undefined;
}
