import { type RpcErrorName, rpcErrorName } from "../messages/errors.ts";

/**
 * | code | meaning |
 * | --- | --- |
 * | `UNREACHABLE` | connection refused, unknown host name, or no connection in time |
 * | `REFUSED` | the agent answered with an error; `message` is the agent's |
 * | `CLOSED` | the connection ended before the answer or the end of a stream: the agent has stopped or refused the request |
 * | `TIMED_OUT` | no answer in time |
 * | `ABORTED` | the signal was aborted |
 * | `BAD_ANSWER` | invalid answer: the peer is not an agent |
 */
export type RpcErrorCode = "UNREACHABLE" | "REFUSED" | "CLOSED" | "TIMED_OUT" | "ABORTED" | "BAD_ANSWER";

export class RpcError extends Error {
  override readonly name = "RpcError";
  readonly code: RpcErrorCode;
  constructor(code: RpcErrorCode, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
  }

  /** The agent's reason, if it is one of the fixed errors of the RPC protocol. */
  get refusal(): RpcErrorName | undefined {
    return rpcErrorName(this.message);
  }
}

export function abortedError(signal: AbortSignal): RpcError {
  return new RpcError("ABORTED", "the call was aborted", signal.reason);
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
