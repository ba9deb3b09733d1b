/** Makes the RPC commands of the features from their tables of operations. Serf has none of these commands. */

import type { Scope } from "@hearsay/node/api/serf-api";
import { contextOf } from "../../operations/host.ts";
import type { Operation, OperationTable, RecordStream } from "../../operations/operation.ts";
import { Refusal } from "../../operations/refusal.ts";
import type { Answer } from "../messages/answer.ts";
import { RefusedRequest, serfText, type Translations } from "../messages/errors.ts";
import { decodeShape } from "../messages/messages.ts";
import { answerOf, commandFor, requestOf } from "../messages/operation-messages.ts";
import type { Command, CommandContext } from "./command.ts";

type Input = Readonly<Record<string, unknown>>;

export function operationCommands(tables: readonly OperationTable[]): Map<string, Command> {
  const commands = new Map<string, Command>();
  for (const table of tables) {
    for (const entry of Object.values(table.operations)) {
      if (!("rpc" in entry) || entry.rpc === undefined) continue;
      for (const scope of scopesOf(entry)) {
        commands.set(commandFor(entry.rpc.command, scope), commandOf(entry, scope, table.rpcErrors?.(scope)));
      }
    }
  }
  return commands;
}

function scopesOf({ input: { scope } = {} }: Operation | RecordStream): readonly Scope[] {
  return scope && "type" in scope && scope.type.kind === "choice" ? (scope.type.words as readonly Scope[]) : ["zone"];
}

function commandOf(entry: Operation | RecordStream, scope: Scope, errors: Translations | undefined): Command {
  const request = requestOf(entry);
  return {
    hasBody: request !== undefined,
    async run(session, body, seq) {
      try {
        const input = { ...(request && (decodeShape(request, body) as Input)), ...(entry.input?.scope && { scope }) };
        return await ("open" in entry ? open(entry, session, input, seq) : answer(entry, session, input));
      } catch (error) {
        if (error instanceof RefusedRequest) throw error;
        return { error: error instanceof Refusal ? error.rpcText : serfText(error, errors) };
      }
    },
  };
}

async function answer(entry: Operation, session: CommandContext, input: Input): Promise<Answer> {
  const output = await entry.run(contextOf(session.host, session.gone), input);
  const error = entry.rpc?.refuse?.(output);
  if (error !== undefined) return { error };
  return entry.rpc?.hasOutput?.(input) === false ? {} : { body: answerOf(entry)?.write(output) };
}

async function open(entry: RecordStream, session: CommandContext, input: Input, seq: bigint): Promise<Answer> {
  if (session.streams.has(seq) || session.watches.has(seq)) return { error: "Watch with given sequence exists" };
  return session.watches.open(seq, (signal) => entry.open(contextOf(session.host, signal), input), entry.record);
}
