/** `hearsay publish`: sends a file to the agent, which publishes it. */

import { fstatSync } from "node:fs";
import { open, stat } from "node:fs/promises";
import { basename } from "node:path";
import { byteText } from "@hearsay/agent/cli/byte-text";
import { withHearsayAgent } from "@hearsay/agent/cli/client/hearsay-agent";
import { fileProblem, printable } from "@hearsay/agent/cli/output";
import { ProgressLine } from "@hearsay/agent/cli/progress-line";
import { scopeOf } from "@hearsay/agent/cli/scope";
import { type Call, CommandError, UsageError } from "@hearsay/agent/cli/spec";
import { requireUnchanged } from "../node/true-content.ts";
import { sendFile } from "./transfer.ts";

export const NO_FILES = "does not support file distribution";

export async function run(call: Call): Promise<number> {
  const { flags, args, io } = call;
  const [path] = args as [string];
  const name = flags.text("name") ?? (path === "-" ? undefined : basename(path));
  if (name === undefined) throw new UsageError("-name is required when reading from standard input");
  const scope = scopeOf(flags.text("scope"));
  if (scope === "region")
    throw new UsageError('-scope must be "zone" or "all" when publishing a file, received "region"');
  const size = path === "-" ? undefined : await sizeOf(path);
  const file = await withHearsayAgent(call, `Error publishing ${printable(name)}`, NO_FILES, async (client) => {
    using progress = new ProgressLine(io);
    const content = contentOf(path);
    const total = size === undefined ? "" : ` of ${byteText(size)}`;
    const choice = { name, version: flags.text("version"), scope };
    return await sendFile(client, choice, content, (sent) => progress.show(() => `${byteText(sent)}${total}`));
  });
  io.out(`Published ${printable(file.name)}, version ${printable(file.version)} (${byteText(file.size)})\n`);
  return 0;
}

/** The content of a file or of standard input. Throws at its end if a regular file has changed meanwhile. */
async function* contentOf(path: string): AsyncGenerator<Uint8Array> {
  const file = path === "-" ? undefined : await open(path, "r");
  try {
    const status = () => fstatSync(file?.fd ?? 0, { bigint: true });
    const before = status();
    yield* file
      ?.createReadStream({ highWaterMark: 1024 * 1024, autoClose: false })
      .iterator({ destroyOnReturn: false }) ?? process.stdin;
    if (before.isFile()) requireUnchanged(file ? printable(path) : "standard input", before, status());
  } finally {
    await file?.close();
  }
}

/** @throws CommandError if the file cannot be read */
async function sizeOf(path: string): Promise<number> {
  try {
    const stats = await stat(path);
    if (stats.isDirectory()) throw new Error("it is a directory; publish an archive instead");
    return stats.size;
  } catch (error) {
    throw new CommandError(`${printable(path)} cannot be read: ${fileProblem(error as Error)}`, { cause: error });
  }
}
