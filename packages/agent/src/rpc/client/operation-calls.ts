/** Makes the client's calls of a feature from its table of operations. */
import type { CallOptions } from "@hearsay/node/api/cancellation";
import type { Scope } from "@hearsay/node/api/serf-api";
import type { Operation, OperationTable, RecordStream } from "../../operations/operation.ts";
import { Refusal } from "../../operations/refusal.ts";
import { type Fields, flag, struct, type Written } from "../../operations/shape.ts";
import { DONE, decodeShape } from "../messages/messages.ts";
import { answerOf, commandFor, requestOf } from "../messages/operation-messages.ts";
import type { Calls } from "./calls.ts";
import { RpcError } from "./rpc-error.ts";

/** The input may be missing if nothing in it is required. */
type Call<F extends Fields, Result> =
  Record<never, never> extends Written<F>
    ? (input?: Written<F>, options?: CallOptions) => Promise<Result>
    : (input: Written<F>, options?: CallOptions) => Promise<Result>;

/**
 * A function for each operation with an RPC command. A stream ends when its source does, the reader stops, the signal aborts (ABORTED) or
 * the connection ends (CLOSED). Its unread records block everything else on the connection.
 */
export type CallsOf<T extends OperationTable> = {
  readonly [K in keyof T["operations"]]: T["operations"][K] extends RecordStream<infer F, infer R, infer _>
    ? Call<F, AsyncIterable<R>>
    : T["operations"][K] extends Operation<infer F, infer R, infer _>
      ? Call<F, R>
      : never;
};

type Input = { readonly scope?: Scope };

const lastRecord = struct({ done: flag() });

export function operationCalls<T extends OperationTable>(calls: Calls, { operations }: T): CallsOf<T> {
  const entries = Object.entries(operations).flatMap(([name, entry]) =>
    "rpc" in entry ? [[name, (input: Input = {}, options?: CallOptions) => call(calls, entry, input, options)]] : [],
  );
  return Object.fromEntries(entries);
}

async function call(calls: Calls, entry: Operation | RecordStream, input: Input, options?: CallOptions) {
  const { command, limitMs } = entry.rpc!;
  const spec = { command: commandFor(command, input.scope), body: bodyOf(entry, input), ...(limitMs && { limitMs }) };
  if ("open" in entry) {
    const decode = (bytes: Uint8Array) =>
      decodeShape(lastRecord, bytes).done ? DONE : decodeShape(entry.record, bytes);
    return calls.connection.open(spec, decode, options);
  }
  const answer = entry.rpc?.hasOutput?.(input) === false ? undefined : answerOf(entry);
  if (answer === undefined) return void (await calls.call(spec, options));
  return calls.read(spec, (bytes) => decodeShape(answer, bytes), options);
}

function bodyOf(entry: Operation | RecordStream, input: Input) {
  try {
    return requestOf(entry)?.write(input);
  } catch (error) {
    throw error instanceof Refusal ? new RpcError("REFUSED", error.rpcText) : error;
  }
}
