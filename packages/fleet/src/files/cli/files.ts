/** `hearsay files`: lists the files of the pool, or removes one. */

import { byteText } from "@hearsay/agent/cli/byte-text";
import { withHearsayAgent } from "@hearsay/agent/cli/client/hearsay-agent";
import { json, parseFormat, printable, table } from "@hearsay/agent/cli/output";
import { type Call, UsageError } from "@hearsay/agent/cli/spec";
import { clockText, dateText } from "@hearsay/agent/cli/time-text";
import type { PoolFile } from "../node/file-api.ts";
import { FILE_OPERATIONS } from "../operations.ts";
import { NO_FILES } from "./publish.ts";

const HEAD = ["NAME", "VERSION", "SIZE", "PUBLISHED", "BY", "ON THIS AGENT"] as const;

export async function run(call: Call): Promise<number> {
  const { flags, io } = call;
  const format = parseFormat(flags.text("format"));
  const version = flags.text("version");
  const removed = flags.text("remove");
  const withdrawn = flags.text("withdraw");
  if (removed !== undefined && withdrawn !== undefined)
    throw new UsageError("-remove cannot be combined with -withdraw");
  const name = removed ?? withdrawn;
  if (name !== undefined) {
    const failing = `Error removing ${printable(name)}`;
    await withHearsayAgent(call, failing, NO_FILES, (client) =>
      client.of(FILE_OPERATIONS).remove({ name, version, everywhere: withdrawn !== undefined }),
    );
    return 0;
  }
  if (version !== undefined) throw new UsageError("-version requires -remove or -withdraw");
  const { files } = await withHearsayAgent(call, "Error listing files", NO_FILES, (client) =>
    client.of(FILE_OPERATIONS).list(),
  );
  if (format === "json") {
    io.out(json({ files }));
    return 0;
  }
  const rows = files.map((file) => {
    const { name, version, size, publishedAt, publisher } = file;
    const time = `${dateText(publishedAt)} ${clockText(publishedAt).slice(0, 5)}`;
    return [name, version, byteText(size), time, publisher, stateText(file)];
  });
  io.out(rows.length === 0 ? "No files\n" : table([HEAD, ...rows]));
  return 0;
}

/** `complete, pinned`, `45 %, fetching from 3 members`, `45 %, stopped` or `no` */
function stateText({ state, size, bytes, peers, pinned }: PoolFile): string {
  if (state === "none") return "no";
  if (state === "complete") return pinned ? "complete, pinned" : "complete";
  const share = `${Math.floor((100 * bytes) / Math.max(1, size))} %`;
  if (state === "paused") return `${share}, stopped`;
  return `${share}, fetching from ${peers} ${peers === 1 ? "member" : "members"}`;
}
