/**
 * Writes the files of `-out`: a run as JSON and as text, and an SVG picture for each plot. Checks before the run whether the
 * files can be written: otherwise minutes of computing would be lost.
 */
import { accessSync, constants, mkdirSync, mkdtempSync, readdirSync, realpathSync, rmdirSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { CommandError } from "@hearsay/agent/cli/spec";
import { replaceFileSync } from "@hearsay/node/disk/replace-file";
import { type Plot, plotSvg } from "@hearsay/sim";

export interface Output {
  /** Names of all files begin with this. */
  readonly name: string;
  /** Ending of the text file's name. */
  readonly textEnding: string;
  readonly json: string;
  readonly text: string;
  readonly plots: readonly Plot[];
}

/** The names of the files, in the order of writing. */
export function fileNames({ name, textEnding, plots }: Pick<Output, "name" | "textEnding" | "plots">): string[] {
  return [`${name}.json`, ...plots.map((plot) => `${name}-${plot.name}.svg`), `${name}${textEnding}`];
}

/**
 * Call this before a run: creates the directory and checks whether its files can be written. Existing files are not changed.
 *
 * @param source the scenario's own file, which must not be overwritten
 * @throws CommandError
 */
export function prepare(directory: string, output: Pick<Output, "name" | "textEnding">, source?: string): void {
  if (directory === "") throw new CommandError("-out must not be empty");
  // Remove slashes at the end: with one, `statOf` would not see a file of this name.
  makeDirectory(directory.replace(/(.)\/+$/, "$1"));
  attempt(directory, "choose a writable directory", () => {
    // Checking permissions is not enough: the file system may be read-only, full, or unable to hold files.
    rmdirSync(mkdtempSync(join(directory, ".hearsay-")));
  });
  for (const name of namesAhead(directory, output)) checkFile(join(directory, name), source);
}

/**
 * Creates the directory and its missing parents. Not with `recursive`, which never returns where mkdir gives ENOENT, as in
 * /proc.
 */
function makeDirectory(directory: string): void {
  const found = attempt(directory, "choose another directory", () => statOf(directory));
  if (found?.isDirectory()) return;
  if (found !== undefined) {
    throw new CommandError(`-out: ${directory} exists but is not a directory; choose a directory, or a new name`);
  }
  const above = dirname(resolve(directory));
  if (above !== resolve(directory)) makeDirectory(above);
  attempt(directory, "choose a directory that can be created", () => mkdirSync(directory));
}

/** The files whose names are known before the run, and pictures of an earlier run. */
function namesAhead(directory: string, { name, textEnding }: Pick<Output, "name" | "textEnding">): string[] {
  const pictures = readdirSync(directory).filter((file) => file.startsWith(`${name}-`) && file.endsWith(".svg"));
  return [...fileNames({ name, textEnding, plots: [] }), ...pictures];
}

/** Checks whether an existing file can be overwritten. `prepare` has already checked that new files can be created. */
function checkFile(path: string, source: string | undefined): void {
  const found = attempt(path, "choose another directory", () => statOf(path));
  if (found === undefined) return;
  attempt(path, "choose another directory, or move the existing entry", () => {
    if (found.isDirectory()) throw new Error("is a directory");
    if (isSource(path, source)) throw new Error("would overwrite the scenario file");
    accessSync(path, constants.W_OK);
  });
}

/** Undefined if the path does not exist, also if one of its parents is a file. */
function statOf(path: string) {
  try {
    return statSync(path, { throwIfNoEntry: false });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOTDIR") return undefined;
    throw error;
  }
}

function isSource(path: string, source: string | undefined): boolean {
  return source !== undefined && statOf(path) !== undefined && realpathSync(path) === realpathSync(source);
}

/**
 * @param source the scenario's own file, which must not be overwritten
 * @returns the paths of the files written
 */
export function writeOutput(directory: string, output: Output, source?: string): string[] {
  const texts = [output.json, ...output.plots.map(plotSvg), output.text];
  return fileNames(output).map((name, i) => {
    const path = join(directory, name);
    attempt(path, "choose another directory", () => {
      if (isSource(path, source)) throw new Error("would overwrite the scenario file");
      replaceFileSync(path, [texts[i]!], { mode: 0o666, allowInPlace: true });
    });
    return path;
  });
}

/** @param instead advice for the error message */
function attempt<T>(path: string, instead: string, act: () => T): T {
  try {
    return act();
  } catch (error) {
    throw new CommandError(`-out: ${path}: ${reason(error as NodeJS.ErrnoException)}; ${instead}`);
  }
}

export function reason(error: NodeJS.ErrnoException): string {
  switch (error.code) {
    case "ENOENT":
      return "no such file or directory";
    case "EISDIR":
      return "is a directory";
    case "EEXIST":
    case "ENOTDIR":
      return "exists but is not a directory";
    case "EACCES":
    case "EPERM":
    case "EROFS":
      return error.code === "EROFS" ? "read-only file system" : "permission denied";
    case "ENOSPC":
      return "no space left";
    default:
      return error.message;
  }
}
