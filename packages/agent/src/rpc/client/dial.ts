/** Connects to an agent with a time limit. Errors have a one-line message. */

import { connect, type Socket } from "node:net";
import { onAbort } from "@hearsay/node/api/on-abort";
import { abortedError, RpcError } from "./rpc-error.ts";

interface DialOptions {
  readonly host: string;
  readonly port: number;
  readonly signal?: AbortSignal;
}

/** Idle time before the kernel probes the connection: ms. A stream may be silent for days. */
const PROBE_MS = 15_000;

/** Rejects with RpcError UNREACHABLE or ABORTED. */
export function dial(options: DialOptions, timeoutMs: number): Promise<Socket> {
  const { signal } = options;
  return new Promise((resolve, reject) => {
    if (signal?.aborted) throw abortedError(signal);
    const { host, port } = options;
    const socket = connect({ host, port, noDelay: true, keepAlive: true, keepAliveInitialDelay: PROBE_MS });
    const timer = setTimeout(
      () => fail(new RpcError("UNREACHABLE", `no response within ${timeoutMs / 1000} s`)),
      timeoutMs,
    );
    const end = () => {
      clearTimeout(timer);
      stopListening();
      socket.removeAllListeners();
      // Ignore errors until the caller adds its own listener, and after a failure.
      socket.on("error", () => {});
    };
    const fail = (error: RpcError) => {
      end();
      socket.destroy();
      reject(error);
    };
    const stopListening = onAbort(signal, () => fail(abortedError(signal!)));
    socket.on("error", (error) => fail(new RpcError("UNREACHABLE", dialProblem(error), error)));
    socket.on("connect", () => {
      end();
      resolve(socket);
    });
  });
}

function dialProblem(error: NodeJS.ErrnoException): string {
  switch (error.code) {
    case "ECONNREFUSED":
      return "nothing is listening there (connection refused)";
    case "ENOTFOUND":
    case "EAI_AGAIN":
      return "the host name cannot be resolved";
    case "EHOSTUNREACH":
    case "ENETUNREACH":
      return "no route to that address";
    default:
      return error.message || String(error.code);
  }
}
