/**
 * Opens and reads a snapshot file up to a largest size, and removes an incomplete last line, so that new lines can be appended.
 */

import { existsSync } from "node:fs";
import { access, constants, open } from "node:fs/promises";
import { NodeError, show, systemCode } from "../api/errors.ts";
import { type Disk, type DiskFile, exact, realDisk } from "../disk/disk.ts";
import { fileProblem } from "../disk/file-problem.ts";
import { isDiskTrouble } from "../disk/replace-file.ts";
import { requireWritableFolder } from "../disk/writable-folder.ts";
import { Replay } from "./replay.ts";
import type { SnapshotState } from "./state.ts";

/** Largest file: bytes. Enough for 200,000 members with names of 255 bytes. */
export const MAX_FILE_BYTES = 64 * 1024 * 1024;
const READ_BYTES = 64 * 1024;

export interface OpenedFile {
  /** Path of the file itself, not of a symbolic link to it. */
  readonly path: string;
  /** Opened for appending. Undefined if the disk cannot be written at present. */
  readonly handle: DiskFile | undefined;
  readonly bytes: number;
  readonly mode: number;
  readonly state: SnapshotState;
  /** Describes the ignored parts of the file, or a disk that cannot be written. Undefined without a problem. */
  readonly warning: string | undefined;
  /** The system's error behind the warning. */
  readonly cause?: unknown;
}

/** @throws NodeError SNAPSHOT */
export async function openFile(
  path: string,
  disk: Disk,
  options: { readonly rejoinAfterLeave: boolean },
): Promise<OpenedFile> {
  let handle: DiskFile | undefined;
  let problem: string | undefined;
  let cause: unknown;
  try {
    try {
      handle = await disk.open(path, "a+", 0o600);
    } catch (error) {
      if (!isDiskTrouble(error)) throw error;
      cause = error;
      problem = `cannot be written: ${fileProblem(error)}; the node will keep retrying`;
      handle = await disk.open(path, "r").catch(() => undefined);
    }
    if (handle === undefined) {
      const { state } = new Replay(options);
      return { path, handle, bytes: 0, mode: 0o600, state, warning: problem, cause };
    }
    // A symbolic link is kept: the file that it points to is rewritten.
    const real = await disk.realpath(path);
    const stats = await handle.stat(exact);
    if (!stats.isFile()) throw snapshotError(path, "is not a regular file");
    if (stats.size > MAX_FILE_BYTES) throw tooLarge(path);
    const replay = await read(handle, path, options);
    if (replay.isForeign) {
      throw snapshotError(path, "is not a snapshot and would be overwritten; use another path, or remove the file");
    }
    const { state, completeBytes } = replay;
    const found = { path: real, bytes: completeBytes, mode: Number(stats.mode) & 0o777, state };
    if (problem !== undefined) {
      await handle.close();
      return { ...found, handle: undefined, warning: problem, cause };
    }
    // The incomplete line is removed, not completed with a line feed: the first half of a number is also a valid number.
    if (completeBytes < stats.size) await disk.truncate(real, completeBytes);
    return { ...found, handle, warning: damage(replay, Number(stats.size) - completeBytes) };
  } catch (error) {
    await handle?.close().catch(() => {});
    throw error instanceof NodeError ? error : snapshotError(path, systemProblem(error), error);
  }
}

/**
 * Checks whether `openFile` would succeed, without changing or creating the file. Resolves to its warning.
 * @throws NodeError SNAPSHOT
 */
export async function checkFile(
  path: string,
  options: { readonly rejoinAfterLeave: boolean },
): Promise<string | undefined> {
  if (!existsSync(path)) {
    try {
      await requireWritableFolder(path);
      return undefined;
    } catch (error) {
      if (isDiskTrouble(error)) return `cannot be written: ${fileProblem(error)}`;
      throw snapshotError(path, systemProblem(error), error);
    }
  }
  const readOnly: Disk = {
    ...realDisk,
    async open(name, flags) {
      if (flags !== "r") await access(name, constants.W_OK);
      return open(name, "r");
    },
    truncate: async () => {},
  };
  const { handle, warning } = await openFile(path, readOnly, options);
  await handle?.close();
  return warning;
}

/** Describes the ignored parts of the file for people. */
function damage({ zeros, skipped, firstSkipped }: Replay, tailBytes: number): string | undefined {
  const parts: string[] = [];
  if (zeros > 0)
    parts.push(`has ${zeros} NUL bytes in place of records, probably after a power failure; those records are lost`);
  else if (tailBytes > 0) parts.push(`is truncated: an incomplete record of ${tailBytes} bytes was discarded`);
  if (firstSkipped) {
    const { line, text } = firstSkipped;
    parts.push(
      `has ${skipped} invalid ${skipped === 1 ? "line" : "lines"} (skipped), starting at line ${line}: ${show(text)}`,
    );
  }
  return parts.length === 0 ? undefined : parts.join("; it ");
}

export function snapshotError(path: string, problem: string, cause?: unknown): NodeError {
  const details = cause === undefined ? { option: "snapshotPath" } : { option: "snapshotPath", cause };
  return new NodeError("SNAPSHOT", `snapshotPath: ${JSON.stringify(path)} ${problem}`, details);
}

async function read(handle: DiskFile, path: string, options: { readonly rejoinAfterLeave: boolean }): Promise<Replay> {
  const replay = new Replay(options);
  const buffer = new Uint8Array(READ_BYTES);
  for (let at = 0; ; ) {
    const { bytesRead } = await handle.read(buffer, 0, READ_BYTES, at);
    if (bytesRead === 0) return replay;
    at += bytesRead;
    if (at > MAX_FILE_BYTES) throw tooLarge(path);
    replay.push(buffer.subarray(0, bytesRead));
  }
}

function tooLarge(path: string): NodeError {
  return snapshotError(
    path,
    `is larger than ${MAX_FILE_BYTES >> 20} MiB; move or delete the file so that the node can create a new one`,
  );
}

function systemProblem(error: unknown): string {
  const code = systemCode(error);
  switch (code) {
    case "ENOENT":
    case "ENOTDIR":
      return "cannot be created: the parent directory does not exist; create it first";
    case "EISDIR":
      return "is a directory, not a file";
    case "EACCES":
    case "EPERM":
    case "EROFS":
      return `cannot be opened for reading and writing (${code}); check the file's permissions`;
    default:
      return `cannot be opened: ${fileProblem(error)}`;
  }
}
