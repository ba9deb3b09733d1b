/** The failures of a join. Each has a code, by which the node decides, and a text for people. */

import type { ExchangeFailure } from "@hearsay/core";
import type { JoinResult } from "../api/api.ts";

/**
 * `unresolved`: the target has no address. `no-descriptor`: this process could not open a socket. `beyond-loopback`: a node
 * without a key has not dialled the address.
 */
export type JoinFailureCode = ExchangeFailure["code"] | "unresolved" | "no-descriptor" | "beyond-loopback";

export interface JoinFailure {
  readonly code: JoinFailureCode;
  readonly text: string;
}

/** A `JoinResult` whose failures have their codes. */
export interface JoinOutcome extends JoinResult {
  readonly failures: readonly { readonly address: string; readonly error: string; readonly code: JoinFailureCode }[];
}

/** Whether no process has answered. */
export const isUnanswered = (code: JoinFailureCode): boolean =>
  code === "refused" || code === "connect" || code === "timeout" || code === "no-descriptor";

export const isKeyMismatch = (code: JoinFailureCode): boolean => code === "decrypt-failed" || code === "not-encrypted";

const codeKey = Symbol.for("hearsay.joinFailureCode");

/** Hides the codes, which are not part of the public API. The agent reads them with `joinFailureCode`. */
export function publicJoinResult({ contacted, failures }: JoinOutcome): JoinResult {
  return {
    contacted,
    failures: failures.map(({ code, ...failure }) => Object.defineProperty(failure, codeKey, { value: code })),
  };
}

export function joinFailureCode(failure: JoinResult["failures"][number]): JoinFailureCode | undefined {
  return (failure as { [codeKey]?: JoinFailureCode })[codeKey];
}
