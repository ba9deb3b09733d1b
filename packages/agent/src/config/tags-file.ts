/**
 * The tags file, which keeps an agent's tags over restarts: a JSON object in the format of Serf's agent (`agent.go
 * writeTagsFile`). Either program can read the other's file.
 */
import type { Logger } from "@hearsay/node/api/api";
import { JsonFile } from "@hearsay/node/disk/json-file";
import { replaceFile } from "@hearsay/node/disk/replace-file";
import { readSmallFile } from "@hearsay/node/disk/text-file";
import { json, sorted } from "../cli/output.ts";
import { type AgentConfig, ConfigError } from "./config.ts";

type Tags = Readonly<Record<string, string>>;

export const TAGS_TWICE = "Tags config not allowed while using tag files: use -tag or -tags-file, not both";

const REMEDY = '; repair the file, or delete it and set the tags again with "hearsay tags -set"';

/**
 * Undefined if the file does not exist.
 * @throws ConfigError with Serf's wording
 */
export async function readTagsFile(path: string): Promise<Tags | undefined> {
  let bytes: Uint8Array;
  try {
    bytes = readSmallFile(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw new ConfigError(`Failed to read tags file: ${(error as Error).message}`, { cause: error });
  }
  let json: JsonFile;
  try {
    json = JsonFile.parse(bytes, path);
  } catch (error) {
    throw new ConfigError(`Failed to decode tags file: ${(error as Error).message}${REMEDY}`, { cause: error });
  }
  const tags = json.value ?? {};
  // A null value means an empty tag, as in the configuration and in Go.
  const entries = Object.entries(tags).map(([key, value]): [string, unknown] => [key, value ?? ""]);
  const wrong = entries.find(([, value]) => typeof value !== "string");
  if (typeof tags === "object" && !Array.isArray(tags) && !wrong) return Object.fromEntries(entries) as Tags;
  const place = json.place(wrong ? [wrong[0]] : []);
  throw new ConfigError(`Failed to decode tags file: ${place}: it must contain a JSON object of strings${REMEDY}`);
}

/**
 * The tags with which an agent starts: from the configuration, or from the tags file.
 * @throws ConfigError
 */
export async function tagsAtStart({ tags, tagsFile }: AgentConfig, log: Logger): Promise<Tags> {
  if (tagsFile === undefined) return tags;
  if (Object.keys(tags).length > 0) throw new ConfigError(TAGS_TWICE);
  return readTagsAtStart(tagsFile, log);
}

/**
 * The tags in the file. A file that is empty or all zeros after a power cut gives no tags and a warning, so that
 * the agent can still start.
 * @throws ConfigError
 */
export async function readTagsAtStart(path: string, log: Logger): Promise<Tags> {
  if (!isBlank(path)) return (await readTagsFile(path)) ?? {};
  log.warn(
    { file: path },
    `tags file ${path} is empty, possibly after a power failure; restore the tags with "hearsay tags -set"`,
  );
  return {};
}

function isBlank(path: string): boolean {
  try {
    return readSmallFile(path).every((byte) => byte === 0);
  } catch {
    // `readTagsFile` reports the error.
    return false;
  }
}

/** Resolves when the tags are on disk. If it rejects, with a one-line message, the file is unchanged. */
export async function writeTagsFile(path: string, tags: Tags): Promise<void> {
  try {
    await replaceFile(path, [json(sorted(tags)).trimEnd()], { allowInPlace: true });
  } catch (error) {
    throw new Error(`Failed to write tags file: ${(error as Error).message}`, { cause: error });
  }
}
