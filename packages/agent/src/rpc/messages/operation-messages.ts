/** The RPC messages of an operation, which the server and the client share. */
import type { Scope } from "@hearsay/node/api/serf-api";
import type { Operation, RecordStream } from "../../operations/operation.ts";
import { partsOf, type Shape, struct } from "../../operations/shape.ts";
import { RefusedRequest } from "./errors.ts";

export function commandFor(command: string, scope: Scope = "zone"): string {
  return scope === "zone" ? command : `${command}-${scope}`;
}

/** Undefined: the request has no body. */
export function requestOf({ input = {} }: Operation | RecordStream): Shape | undefined {
  return partsOf(input, "rpc").length === 0 ? undefined : struct(input);
}

/** Undefined: the answer has no body. */
export function answerOf({ output, rpc }: Operation): Shape | undefined {
  if (output === undefined || rpc?.field === undefined) return output;
  const missing = () => {
    throw new RefusedRequest(`RPC response is missing the field ${rpc.field}`);
  };
  const body = struct({ output: { ...output, rpcName: rpc.field, ...(!output.isOptional && { missing }) } });
  return { ...body, read: (reader) => body.read(reader).output, write: (value) => body.write({ output: value }) };
}
