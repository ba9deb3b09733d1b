/** `hearsay keys`: manages the encryption keys of the whole pool. */
import { text } from "node:stream/consumers";
import {
  type DeviceKeyCount,
  type KeyResult,
  type KeyResultOfZone,
  lockOutWarning,
} from "@hearsay/mesh/model/key-result";
import type { KeyOptions, KeyRemovalOptions } from "@hearsay/node/api/serf-api";
import type { RpcClient } from "../../rpc/client/client.ts";
import { withHearsayAgent } from "../client/hearsay-agent.ts";
import { json, parseFormat, printable, sorted, table } from "../output.ts";
import { scopeOf } from "../scope.ts";
import { type Call, CommandError, type Io, UsageError } from "../spec.ts";

/** What a Serf agent lacks for the scope `all`. It supports the other one. */
const lacking = "cannot manage keys across zones";

type KeyScope = NonNullable<KeyOptions["scope"]>;

interface Change {
  readonly begin: string;
  readonly done: string;
  readonly failing: string;
  readonly ask: (client: RpcClient, key: string, options: KeyRemovalOptions) => Promise<KeyResult>;
}

const CHANGES: Readonly<Record<string, Change>> = {
  install: {
    begin: "Installing key on all members",
    done: "Successfully installed key!",
    failing: "Error installing key",
    ask: (client, key, options) => client.installKey(key, options),
  },
  use: {
    begin: "Changing primary key on all members",
    done: "Successfully changed primary key!",
    failing: "Error changing primary key",
    ask: (client, key, options) => client.useKey(key, options),
  },
  remove: {
    begin: "Removing key on all members",
    done: "Successfully removed key!",
    failing: "Error removing key",
    ask: (client, key, options) => client.removeKey(key, options),
  },
};

export async function run(call: Call): Promise<number> {
  const { flags } = call;
  const format = parseFormat(flags.text("format"));
  const scope = scopeOf(flags.text("scope"));
  if (scope === "region") throw new UsageError("-scope must be zone or all, because all zones share the same keys");
  // As in Serf, an empty key counts as not given: it usually comes from an unset variable of a script.
  const wanted = Object.keys(CHANGES).filter((name) => flags.text(name));
  const count = wanted.length + (flags.on("list") ? 1 : 0);
  if (count > 1) throw new UsageError("Only one of -install, -use, -remove, or -list allowed");
  if (count === 0) throw new UsageError("One of -install=KEY, -use=KEY, -remove=KEY or -list is required");
  const [name] = wanted;
  if (flags.on("force") && name !== "remove") throw new UsageError("-force requires -remove");
  if (name === undefined) return list(call, scope, format === "json");
  if (format === "json") throw new UsageError("-format=json requires -list");
  const key = flags.text(name)!;
  return change(call, CHANGES[name]!, key === "-" ? await keyOfInput(name) : key, scope);
}

async function keyOfInput(flag: string): Promise<string> {
  const key = (await text(process.stdin)).trim();
  if (key === "") throw new UsageError(`-${flag}=- reads the key from standard input, which is empty`);
  return key;
}

function change(call: Call, { begin, done, failing, ask }: Change, key: string, scope: KeyScope): Promise<number> {
  return withHearsayAgent(call, failing, lacking, async (client) => {
    call.io.out(`==> ${begin}${placeOf(scope)}...\n`);
    const answer = await ask(client, key, { scope, ...(call.flags.on("force") && { force: true }) });
    call.io.out(table(answer.zones?.map(zoneRow) ?? []));
    printMessages(call.io, answer);
    const warning = lockOutWarning(answer);
    if (warning !== undefined) call.io.err(`Warning: ${printable(warning)}\n`);
    if (answer.error !== "") throw new CommandError(`${failing}: ${problem(answer)}`);
    call.io.out(`==> ${done}\n`);
    return 0;
  });
}

function zoneRow({ zone, nodes, errors, responses, error }: KeyResultOfZone): string[] {
  const count = nodes === 0 ? "" : `[${responses - errors}/${nodes}]`;
  return [zone, count, ...(error === "" ? [] : [printable(error)])];
}

function placeOf(scope: KeyScope): string {
  return scope === "all" ? " of all zones" : "";
}

function list(call: Call, scope: KeyScope, asJson: boolean): Promise<number> {
  const { io } = call;
  const failing = "Failed to gather member keys";
  return withHearsayAgent(call, failing, lacking, async (client) => {
    if (!asJson) io.out(`==> Asking all members${placeOf(scope)} for installed keys...\n`);
    const answer = await client.listKeys({ scope });
    if (asJson) {
      io.out(json(jsonKeys(answer)));
    } else {
      if (answer.error === "") io.out("==> Keys gathered, listing cluster keys...\n\n");
      // Printed even if members are missing: during a key rotation, the keys of the others matter.
      const rows = Object.entries(sorted(answer.keys)).map(([key, n]) => [
        key,
        `[${n}/${answer.nodes}]`,
        ...(answer.devices ? [devicesWith(answer.devices, key)] : []),
        ...missingIn(answer.zones ?? [], key),
      ]);
      io.out(table(rows));
    }
    printMessages(io, answer);
    for (const reason of answer.devices?.incomplete ?? [])
      io.err(`The device count is incomplete: ${printable(reason)}\n`);
    if (answer.error !== "") throw new CommandError(`${failing}: ${problem(answer)}`);
    return 0;
  });
}

function devicesWith({ keys, incomplete }: DeviceKeyCount, key: string): string {
  return `devices: ${keys[key] ?? 0}${incomplete.length > 0 ? " or more" : ""}`;
}

/** The zones in which not all members have a key. */
function missingIn(zones: readonly KeyResultOfZone[], key: string): string[] {
  const some = zones.filter(({ keys, nodes }) => (keys[key] ?? 0) < nodes);
  return some.length === 0 ? [] : [some.map((of) => `${of.zone} ${of.keys[key] ?? 0}/${of.nodes}`).join(", ")];
}

/** Prints the messages of members, which are errors or remarks, then the members that have not answered, then the failed members. */
function printMessages(io: Io, { messages, errors, silent, failed = [] }: KeyResult): void {
  const word = errors > 0 ? "failed:" : "note:";
  const said = Object.entries(sorted(messages)).map(([name, message]) => [word, name, message]);
  const unanswered = silent.map((name) => ["silent:", name, "no answer"]);
  const missed = failed.map((name) => ["missed:", name, "has failed, and needs the pool's current keys to rejoin"]);
  io.err(table([...said, ...unanswered, ...missed]));
}

function problem({ error, errors, nodes, responses, silent }: KeyResult): string {
  // Serf agents do not name the members that have not answered.
  const unknown = errors === 0 && responses < nodes && silent.length === 0;
  return `${printable(error)}${unknown ? '; run "hearsay reachability" to find unresponsive members' : ""}`;
}

function jsonKeys({ zones, ...answer }: KeyResult): unknown {
  return {
    ...jsonResult(answer),
    ...(zones ? { zones: zones.map((of) => ({ zone: of.zone, ...jsonResult(of) })) } : {}),
  };
}

function jsonResult(answer: Omit<KeyResult, "zones">): object {
  const primary = Object.keys(answer.primaryKeys).length > 0;
  return {
    keys: sorted(answer.keys),
    // Serf agents do not report primary keys.
    primaryKeys: primary ? sorted(answer.primaryKeys) : null,
    ...(answer.devices && { devices: answer.devices }),
    members: answer.nodes,
    responses: answer.responses,
    failures: answer.errors,
    messages: sorted(answer.messages),
    silent: answer.silent,
    ...(answer.failed && { failed: answer.failed }),
    error: answer.error === "" ? null : answer.error,
  };
}
