/**
 * The RPC commands that a node serves at its gossip port. Beyond diagnosis, the list has only what a holder of the pool's key could also do
 * by joining. Nothing here may speak as the member: see SECURITY.md.
 */

import type { Context, Operation, OperationTable } from "@hearsay/agent/operations/operation";
import { Refusal } from "@hearsay/agent/operations/refusal";
import type { Command } from "@hearsay/agent/rpc/commands/command";
import { COMMANDS } from "@hearsay/agent/rpc/commands/commands";
import { operationCommands } from "@hearsay/agent/rpc/commands/operation-commands";
import { CHANNEL_OPERATIONS } from "@hearsay/features/channels/operations";
import { COUNTER_OPERATIONS } from "@hearsay/features/counters/operations";
import { STATE_OPERATIONS } from "@hearsay/features/state/operations";
import { TERMINAL_OPERATIONS } from "@hearsay/features/terminals/operations";
import { ROLLOUT_OPERATIONS } from "@hearsay/fleet/rollouts/operations";
import { PAGE_OPERATIONS } from "./pages.ts";

type Input = Readonly<Record<string, unknown>>;
type Commands = ReadonlyMap<string, Command>;

const state = STATE_OPERATIONS.operations;
const counters = COUNTER_OPERATIONS.operations;
const channels = CHANNEL_OPERATIONS.operations;
const rollouts = ROLLOUT_OPERATIONS.operations;

export function diagnosisCommands(): Commands {
  const ofAgents = ["handshake", "members", "members-filtered", "why", "health", "stats"];
  return new Map([...picked(ofAgents), ...operationCommands([TERMINAL_OPERATIONS])]);
}

export function dataCommands(): Commands {
  const tables = [
    only(STATE_OPERATIONS, state.get, state.list, state.watch, sharedWrite(state.set), sharedWrite(state.delete)),
    only(COUNTER_OPERATIONS, counters.get, counters.list, write(counters.add), write(counters.take)),
    only(CHANNEL_OPERATIONS, channels.listen, write(channels.publish)),
    only(ROLLOUT_OPERATIONS, rollouts.names, rollouts.status),
    PAGE_OPERATIONS,
  ];
  const ofFeatures = Array.from(
    operationCommands(tables),
    ([name, command]) => [name, unlessWatching(command)] as const,
  );
  return new Map([...diagnosisCommands(), ...picked(["stop", "force-leave"]), ...ofFeatures]);
}

/** Each watch can hold megabytes of changes, and a command line needs only one. */
function unlessWatching({ hasBody, run }: Command): Command {
  const error = "a session with an open watch accepts no further operation";
  return { hasBody, run: (session, body, seq) => (session.watches.size > 0 ? { error } : run(session, body, seq)) };
}

const picked = (names: readonly string[]) => names.map((name) => [name, COMMANDS.get(name)!] as const);

function only(table: OperationTable, ...entries: OperationTable["operations"][string][]): OperationTable {
  return { ...table, operations: Object.fromEntries(entries.entries()) };
}

/** Logs the name of what the terminal writes, but no value. */
function write(entry: Operation): Operation {
  const run = (context: Context<never>, input: Input) => {
    const [command, subject] = [entry.rpc!.command, input.key ?? input.name];
    context.log.info({ command, subject, scope: input.scope }, `${command} ${JSON.stringify(subject)}`);
    return entry.run(context, input);
  };
  return { ...entry, run };
}

/** A scope other than the zone has only shared keys. */
function sharedWrite(entry: Operation): Operation {
  const logged = write(entry);
  const run = (context: Context<never>, input: Input) => {
    if (input.shared || input.scope !== "zone") return logged.run(context, input);
    throw new Refusal(403, "OWN_KEYS", "only the member itself writes its own keys; for a shared key, add -shared");
  };
  return { ...entry, run };
}
