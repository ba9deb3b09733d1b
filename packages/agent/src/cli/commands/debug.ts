/** `hearsay debug`: writes an archive for a bug report about an agent. */
import { open, unlink } from "node:fs/promises";
import { gzipSync } from "node:zlib";
import { tar } from "../../debug/tar.ts";
import { withAgent } from "../client/rpc-connection.ts";
import { fileProblem } from "../output.ts";
import { type Call, CommandError } from "../spec.ts";

const FAILING = "Error creating the report";
const NO_REPORT = "this agent is running Serf, which makes no debug reports";

const CONTENT = `It contains the configuration, the log, the counters, and the names and addresses of all members. Keys, tokens, the values
of tags, and the commands of event handlers with their output are removed. Review it before sharing it.
`;

export async function run(call: Call): Promise<number> {
  const { flags, io } = call;
  const time = new Date();
  const name = `hearsay-debug-${time.toISOString().replace(/\.\d+|[-:]/g, "")}`;
  const path = flags.text("out") ?? `${name}.tar.gz`;
  const texts = await withAgent(call, FAILING, (client) => client.debug(), NO_REPORT);
  const files = Object.entries(texts).map(([file, text]) => ({ name: `${name}/${file}`, text }));
  const archive = gzipSync(tar(files, time));
  if (path === "-") {
    io.outBytes?.(archive);
    return 0;
  }
  await writeNew(path, archive);
  io.out(`Wrote ${path}. ${CONTENT}`);
  return 0;
}

/** Only this user can read the file. An existing file is kept. A full disk leaves no part of the file behind. */
async function writeNew(path: string, bytes: Uint8Array): Promise<void> {
  try {
    const file = await open(path, "wx", 0o600);
    try {
      await file.writeFile(bytes);
    } catch (error) {
      await unlink(path);
      throw error;
    } finally {
      await file.close();
    }
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    const problem =
      code === "EEXIST"
        ? "the file already exists; remove it, or choose another file with -out"
        : fileProblem(error as Error);
    throw new CommandError(`cannot write ${path}: ${problem}`);
  }
}
