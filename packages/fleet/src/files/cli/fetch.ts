/** `hearsay fetch`: lets the agent fetch a file, and copies it from the agent. */

import { randomBytes } from "node:crypto";
import { createWriteStream } from "node:fs";
import { stat } from "node:fs/promises";
import { basename, join } from "node:path";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { byteText } from "@hearsay/agent/cli/byte-text";
import { withHearsayAgent } from "@hearsay/agent/cli/client/hearsay-agent";
import { Interruption } from "@hearsay/agent/cli/interruption";
import { fileProblem, printable } from "@hearsay/agent/cli/output";
import { ProgressLine } from "@hearsay/agent/cli/progress-line";
import { type Call, CommandError, type Io } from "@hearsay/agent/cli/spec";
import type { RpcClient } from "@hearsay/agent/rpc/client/client";
import { replaceFile } from "@hearsay/node/disk/replace-file";
import type { PoolFile } from "../node/file-api.ts";
import { checkedContent } from "../node/true-content.ts";
import { FILE_OPERATIONS } from "../operations.ts";
import { NO_FILES } from "./publish.ts";
import { readContent } from "./transfer.ts";

export async function run(call: Call): Promise<number> {
  const { flags, args, io } = call;
  const [name] = args as [string];
  const target = await targetOf(flags.text("o"), name);
  return await withHearsayAgent(call, `Error fetching ${printable(name)}`, NO_FILES, async (client) => {
    using interruption = new Interruption();
    const { signal } = interruption;
    try {
      const choice = { name, version: flags.text("version") };
      const file = await complete(client, choice, flags.on("pin"), io, signal);
      if (target === undefined) io.out(`${printable(file.path ?? "")}\n`);
      else await copy(client, file, target, io, signal);
      return 0;
    } catch (error) {
      if (!signal.aborted) throw error;
      io.err(`The agent is still fetching ${printable(name)}; run "hearsay files" to see its progress.\n`);
      return Interruption.exitCode;
    }
  });
}

/** The path that `-o` stands for: in a folder, the last part of the file's name. */
async function targetOf(path: string | undefined, name: string): Promise<string | undefined> {
  if (path === undefined || path === "-") return path;
  const isFolder = (await stat(path).catch(() => undefined))?.isDirectory();
  if (!isFolder && path.endsWith("/"))
    throw new CommandError(`-o: ${printable(path)} is not a directory; create it first`);
  if (isFolder && /^\.{0,2}$/.test(basename(name)))
    throw new CommandError(`-o must be a file path, because ${printable(name)} cannot be used as a file name`);
  return isFolder ? join(path, basename(name)) : path;
}

async function complete(
  client: RpcClient,
  choice: { readonly name: string; readonly version: string | undefined },
  pin: boolean,
  io: Io,
  signal: AbortSignal,
): Promise<PoolFile> {
  using progress = new ProgressLine(io);
  let last = { bytes: 0, at: performance.now() };
  for (;;) {
    const [file] = (await client.of(FILE_OPERATIONS).fetch({ ...choice, pin }, { signal })).files;
    if (file?.state === "complete") return file;
    if (file === undefined) continue;
    const now = performance.now();
    const rate = (1000 * (file.bytes - last.bytes)) / (now - last.at);
    last = { bytes: file.bytes, at: now };
    const share = Math.floor((100 * file.bytes) / Math.max(1, file.size));
    const members = `${file.peers} ${file.peers === 1 ? "member" : "members"}`;
    progress.show(
      () => `${share} % of ${byteText(file.size)}, ${byteText(Math.max(0, Math.round(rate)))}/s, ${members}`,
    );
  }
}

/**
 * Writes the content to a file or to standard output. A file is replaced when the content is complete and checked; a device
 * or a pipe is written to.
 */
async function copy(client: RpcClient, file: PoolFile, target: string, io: Io, signal: AbortSignal): Promise<void> {
  const content = checkedContent(readContent(client, file, { signal }), file);
  if (target === "-") {
    const write = io.outBytes?.bind(io);
    for await (const part of content) write?.(part);
    return;
  }
  const old = await stat(target).catch(() => undefined);
  if (old !== undefined && !old.isFile()) {
    await pipeline(Readable.from(content), createWriteStream(target, { signal }));
    return;
  }
  const temporary = `.${randomBytes(4).toString("hex")}.new`;
  await replaceFile(target, content, { mode: 0o666, temporary }).catch((error: NodeJS.ErrnoException) => {
    if (error.path === undefined && error.code !== "ENOSPC") throw error;
    throw new CommandError(`${printable(target)} cannot be written: ${fileProblem(error)}`, { cause: error });
  });
  const { uid, gid } = await stat(target);
  if (old !== undefined && (uid !== old.uid || gid !== old.gid))
    io.err(
      `Warning: ${printable(target)} is now owned by ${uid}:${gid}; only root can preserve the previous owner ${old.uid}:${old.gid}\n`,
    );
}
