/** `hearsay state get`, `set` and `delete`: read or change one key. */

import { withHearsayAgent } from "@hearsay/agent/cli/client/hearsay-agent";
import { readBytes, typedValue } from "@hearsay/agent/cli/client/typed-value";
import { json, parseFormat } from "@hearsay/agent/cli/output";
import { type Call, type Flags, UsageError } from "@hearsay/agent/cli/spec";
import { readTtl } from "@hearsay/agent/cli/ttl";
import { jsonValue, named, writeValue } from "@hearsay/agent/cli/value-text";
import type { StateValue } from "../node/state-api.ts";
import { STATE_OPERATIONS } from "../operations.ts";
import { readPlace } from "./place.ts";

export const NO_STATE = "has no replicated state";

export async function get(call: Call): Promise<number> {
  const { flags, io } = call;
  const format = parseFormat(flags.text("format"));
  const place = readPlace(flags);
  const key = call.args[0]!;
  const failing = `Error reading ${named(key)}`;
  const { member, value, time } = await withHearsayAgent(call, failing, NO_STATE, (client) =>
    client.of(STATE_OPERATIONS).get({ ...place, key }),
  );
  if (format === "text") writeValue(io, value);
  else if (place.shared) io.out(json({ key, ...jsonValue(value), writer: member, time: time?.toISOString() }));
  else io.out(json({ member, key, ...jsonValue(value) }));
  return 0;
}

export async function set(call: Call): Promise<number> {
  const { flags, args } = call;
  const [key, text] = args as [string, string?];
  const ttl = readTtl(flags.text("ttl"));
  const value = await readValue(flags, text);
  const request = { ...readPlace(flags), key, value, ttlMs: ttl };
  const failing = `Error writing ${named(key)}`;
  await withHearsayAgent(call, failing, NO_STATE, (client) => client.of(STATE_OPERATIONS).set(request));
  return 0;
}

export async function remove(call: Call): Promise<number> {
  const key = call.args[0]!;
  const failing = `Error deleting ${named(key)}`;
  const place = readPlace(call.flags);
  await withHearsayAgent(call, failing, NO_STATE, (client) => client.of(STATE_OPERATIONS).delete({ ...place, key }));
  return 0;
}

async function readValue(flags: Flags, text: string | undefined): Promise<StateValue> {
  const file = flags.text("file");
  if (file !== undefined) {
    if (text !== undefined || flags.on("json")) throw new UsageError("-file brings the value: without VALUE and -json");
    return readBytes(file, "64 KiB");
  }
  if (text === undefined) throw new UsageError("VALUE is missing: a text, or -file=FILE");
  return typedValue(text, flags.on("json"));
}
