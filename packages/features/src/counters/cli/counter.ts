/** `hearsay counter add`, `get`, `delete` and `list`. */

import { withHearsayAgent } from "@hearsay/agent/cli/client/hearsay-agent";
import { json, parseFormat, table } from "@hearsay/agent/cli/output";
import { scopeOf } from "@hearsay/agent/cli/scope";
import { type Call, CommandError, UsageError } from "@hearsay/agent/cli/spec";
import { readTtl } from "@hearsay/agent/cli/ttl";
import { named } from "@hearsay/agent/cli/value-text";
import type { RpcClient } from "@hearsay/agent/rpc/client/client";
import { readWait } from "../../state/cli/wait.ts";
import { COUNTER_OPERATIONS, type CounterRecord } from "../operations.ts";

const NO_COUNTERS = "does not support counters";

export async function add(call: Call): Promise<number> {
  const [name, amount = "1"] = call.args as [string, string?];
  const n = /^[+-]?\d+$/.test(amount) ? Number(amount) : Number.NaN;
  if (!Number.isSafeInteger(n)) {
    throw new UsageError(
      `the amount must be an integer from -${Number.MAX_SAFE_INTEGER} to ${Number.MAX_SAFE_INTEGER}, received "${amount}"`,
    );
  }
  const ttl = readTtl(call.flags.text("ttl"));
  const scope = scopeOf(call.flags.text("scope"));
  const waiting = readWait(call.flags);
  return one(call, `Error adding to ${named(name)}`, (client) =>
    client.of(COUNTER_OPERATIONS).add({ name, amount: n, ttlMs: ttl, scope, ...waiting }),
  );
}

export async function remove(call: Call): Promise<number> {
  const name = call.args[0]!;
  const scope = scopeOf(call.flags.text("scope"));
  const format = parseFormat(call.flags.text("format"));
  const failing = `Error deleting ${named(name)}`;
  const waiting = readWait(call.flags);
  const removed = await withHearsayAgent(call, failing, NO_COUNTERS, (client) =>
    client.of(COUNTER_OPERATIONS).take({ name, scope, ...waiting }),
  );
  print(call, format, removed);
  if (removed.unsaved !== undefined) throw new CommandError(`${failing}: ${removed.unsaved}`);
  return 0;
}

export async function get(call: Call): Promise<number> {
  const name = call.args[0]!;
  const scope = scopeOf(call.flags.text("scope"));
  return one(call, `Error reading ${named(name)}`, (client) => client.of(COUNTER_OPERATIONS).get({ name, scope }));
}

export async function list(call: Call): Promise<number> {
  const format = parseFormat(call.flags.text("format"));
  const scope = scopeOf(call.flags.text("scope"));
  const { counters } = await withHearsayAgent(call, "Error listing counters", NO_COUNTERS, (client) =>
    client.of(COUNTER_OPERATIONS).list({ scope }),
  );
  if (format === "json") call.io.out(json({ counters: counters.map(jsonCounter) }));
  else call.io.out(table(counters.map(({ name, value, own }) => [name, String(value), `own ${own}`])));
  return 0;
}

async function one(call: Call, failing: string, ask: (client: RpcClient) => Promise<CounterRecord>): Promise<number> {
  const format = parseFormat(call.flags.text("format"));
  print(call, format, await withHearsayAgent(call, failing, NO_COUNTERS, ask));
  return 0;
}

function print(call: Call, format: ReturnType<typeof parseFormat>, counter: CounterRecord): void {
  call.io.out(format === "json" ? json(jsonCounter(counter)) : `${counter.value}\n`);
}

/** A number if every JSON parser reads it exactly, else a text. */
function jsonCounter({ name, value, own }: CounterRecord): unknown {
  return { name, value: jsonWhole(value), own: jsonWhole(own) };
}

function jsonWhole(value: bigint): number | string {
  const number = Number(value);
  return Number.isSafeInteger(number) ? number : String(value);
}
