/** `hearsay state list`: prints keys and values as a table. */

import { withHearsayAgent } from "@hearsay/agent/cli/client/hearsay-agent";
import { json, parseFormat, table } from "@hearsay/agent/cli/output";
import type { Call } from "@hearsay/agent/cli/spec";
import { clockText, dateText } from "@hearsay/agent/cli/time-text";
import { cut, jsonValue, valueText } from "@hearsay/agent/cli/value-text";
import type { RpcClient } from "@hearsay/agent/rpc/client/client";
import type { StateRecord } from "../agent/state-records.ts";
import { STATE_OPERATIONS } from "../operations.ts";
import { NO_STATE } from "./keys.ts";
import { readPlace, type StateChoice } from "./place.ts";

export async function run(call: Call): Promise<number> {
  const { flags, io } = call;
  const format = parseFormat(flags.text("format"));
  const choice = readPlace(flags);
  const entries = await withHearsayAgent(call, "Error listing keys", NO_STATE, (client) => allEntries(client, choice));
  if (format === "json") io.out(json({ entries: entries.map((entry) => jsonEntry(entry, choice)) }));
  else io.out(text(entries, choice, io.columns));
  return 0;
}

/** Requests one page at a time. */
export async function allEntries(client: RpcClient, choice: Partial<StateChoice>): Promise<StateRecord[]> {
  const entries: StateRecord[] = [];
  for (;;) {
    const last = entries.at(-1);
    const page = await client.of(STATE_OPERATIONS).list({ ...choice, afterMember: last?.member, afterKey: last?.key });
    entries.push(...page.entries);
    if (!page.more || page.entries.length === 0) return entries;
  }
}

function jsonEntry({ member, key, value, time }: StateRecord, { shared }: StateChoice): unknown {
  if (shared) return { key, ...jsonValue(value), writer: member, time: time?.toISOString() };
  return { member, key, ...jsonValue(value) };
}

/** The value is in the last column, since only the end of a line may be cut at the edge of the terminal. */
function text(entries: readonly StateRecord[], { shared, member }: StateChoice, columns: number | undefined): string {
  const rows = entries.map((entry) => {
    const value = valueText(entry.value);
    if (shared) return [entry.key, whenText(entry.time), entry.member, value];
    return member === undefined ? [entry.member, entry.key, value] : [entry.key, value];
  });
  const lines = table(rows).split("\n");
  return lines.map((line) => cut(line, columns)).join("\n");
}

const whenText = (time: Date | undefined): string => (time === undefined ? "" : `${dateText(time)} ${clockText(time)}`);
