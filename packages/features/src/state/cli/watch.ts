/** `hearsay state watch`: prints each change of a key on a line, until Ctrl-C. */

import { withHearsayAgent } from "@hearsay/agent/cli/client/hearsay-agent";
import { Interruption } from "@hearsay/agent/cli/interruption";
import { jsonLine, parseFormat, printable } from "@hearsay/agent/cli/output";
import { type Call, CommandError, type Io } from "@hearsay/agent/cli/spec";
import { clockText } from "@hearsay/agent/cli/time-text";
import { cut, jsonValue, valueText } from "@hearsay/agent/cli/value-text";
import type { RpcError } from "@hearsay/agent/rpc/client/rpc-error";
import { STATE_OPERATIONS, type StateChangeRecord } from "../operations.ts";
import { NO_STATE } from "./keys.ts";
import { readPlace, type StateChoice } from "./place.ts";

export async function run(call: Call): Promise<number> {
  const { flags, io } = call;
  const format = parseFormat(flags.text("format"));
  const choice = readPlace(flags);
  return await withHearsayAgent(call, "Error starting watch", NO_STATE, async (client) => {
    using interruption = new Interruption();
    const { signal } = interruption;
    let started = false;
    try {
      const changes = await client.of(STATE_OPERATIONS).watch({ ...choice, initial: flags.on("initial") }, { signal });
      started = true;
      for await (const change of changes) {
        if (format === "json") io.out(jsonLine(jsonChange(change, choice)));
        else show(io, change);
      }
    } catch (error) {
      // Ctrl-C is the normal end.
      if (signal.aborted) return 0;
      if (!started || (error as RpcError).code !== "CLOSED") throw error;
    }
    throw new CommandError("The watch ended because the agent left the pool, was stopped, or crashed");
  });
}

function show(io: Io, { member, key, after, time, dropped }: StateChangeRecord): void {
  if (dropped > 0)
    io.err(
      `${dropped} earlier ${dropped === 1 ? "change was" : "changes were"} lost: changes arrived faster than they were read\n`,
    );
  const what = after === undefined ? "deleted" : `= ${valueText(after)}`;
  io.out(`${cut(`${clockText(time)}  ${printable(member)}  ${printable(key)} ${what}`, io.columns)}\n`);
}

function jsonChange(change: StateChangeRecord, { shared }: StateChoice): unknown {
  const { member, key, before, after, isLocal, time, dropped } = change;
  return {
    time: time.toISOString(),
    [shared ? "writer" : "member"]: member,
    key,
    ...jsonValue(after),
    ...(before === undefined ? {} : { before: jsonValue(before) }),
    deleted: after === undefined,
    local: isLocal,
    dropped,
  };
}
