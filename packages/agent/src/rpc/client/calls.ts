/** RPC calls that return their result: an error answer becomes an RpcError, and a body is decoded. */
import type { CallOptions } from "@hearsay/node/api/api";
import type { ResponseHeader } from "../messages/messages.ts";
import type { CallSpec, RpcConnection } from "./connection.ts";
import { messageOf, RpcError } from "./rpc-error.ts";

export class Calls {
  readonly connection: RpcConnection;

  constructor(connection: RpcConnection) {
    this.connection = connection;
  }

  /** Rejects with REFUSED for an error answer. A body of such an answer is dropped. */
  async call(spec: CallSpec, options?: CallOptions): Promise<Uint8Array> {
    const { header, body } = await this.connection.call(spec, options);
    if (header.error !== "") throw new RpcError("REFUSED", header.error);
    return body ?? new Uint8Array(0);
  }

  /** Calls a command whose answer has a body, and decodes it. */
  async read<T>(spec: CallSpec, decode: (bytes: Uint8Array) => T, options?: CallOptions): Promise<T> {
    return readBody(await this.call({ expectBody: onSuccess, ...spec }, options), decode);
  }
}

const onSuccess = ({ error }: ResponseHeader): boolean => error === "";

/** Rejects with BAD_ANSWER if `decode` throws. */
export function readBody<T>(bytes: Uint8Array, decode: (bytes: Uint8Array) => T): T {
  try {
    return decode(bytes);
  } catch (error) {
    throw new RpcError("BAD_ANSWER", `cannot decode the agent's response (${messageOf(error)})`, error);
  }
}
