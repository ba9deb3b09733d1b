/** The checks of requests, and the errors of their outcomes. */

import { NodeError, type NodeErrorCode, show } from "@hearsay/node/api/errors";
import { type Rules, tooLarge } from "@hearsay/node/values/encode";
import type { Outcome } from "../protocol/requests.ts";
import { encodeValue } from "./value-codec.ts";

const MAX_NAME_BYTES = 255;
const MAX_VALUE_BYTES = 4 * 1024 * 1024;
/** Space for the codec's own bytes, so that a `Buffer` of 4 MiB fits. */
const CODEC_BYTES = 1024;

export const REQUEST_USAGE = "use node.request(member.name, handlerName, value)";

const failures: Readonly<Record<Exclude<Outcome, "replied">, readonly [NodeErrorCode, string]>> = {
  unknown: ["UNKNOWN_MEMBER", `no member has this name; ${REQUEST_USAGE} with a member of node.alive()`],
  gone: ["MEMBER_GONE", "the member has failed or left"],
  leaving: ["MEMBER_GONE", "the member is leaving"],
  unsupported: ["OLD_MEMBER", "the member does not accept requests: it runs Serf, or was started with state: false"],
  unreachable: ["UNREACHABLE", "the member cannot be reached over TCP on its gossip port"],
  unsent: ["UNREACHABLE", "the connection closed before the request was sent; try again"],
  crowded: ["OVERLOADED", "this node or the member has too many connections in use; try again later"],
  "no-handler": [
    "NO_HANDLER",
    "the member has no handler with this name; call node.handle(name, handler) on that member",
  ],
  overloaded: ["OVERLOADED", "the member is too busy to start this request in time; try again later"],
  full: ["OVERLOADED", "this node has too many open requests or unsent bytes; try again later"],
  threw: ["HANDLER_FAILED", "the handler threw"],
  lost: ["REPLY_LOST", "the connection closed; the handler may have run"],
  "reply-dropped": ["REPLY_LOST", "the handler ran, but the member's reply queue is full"],
  "timed-out": ["TIMED_OUT", "no reply arrived within timeoutMs; the handler may have run"],
};

/** @param thrown the result of `describeThrown`, as it has arrived */
export function failureOf(outcome: keyof typeof failures, to: string, name: string, thrown?: unknown): NodeError {
  const [code, text] = failures[outcome];
  const message = `request ${show(name)} to ${show(to)}: ${text}`;
  if (!Array.isArray(thrown)) return new NodeError(code, message);
  const [reason, ownCode] = thrown.map((part) => (typeof part === "string" ? part : undefined));
  const cause = Object.assign(new Error(reason), ownCode && { code: ownCode });
  return new NodeError(code, `${message}: ${cause.message.split("\n", 1)[0]}`, { cause });
}

/** The message and the code of a handler's error. Its stack stays in its process. */
export function describeThrown(error: unknown): (string | undefined)[] {
  const { message = typeof error === "string" ? error : show(error), code } = Object(error);
  return [message, code].map((part) => (typeof part === "string" ? part.slice(0, 1024) : undefined));
}

/** @param usage the hint that shows the form of the call */
export function checkHandlerName(name: unknown, usage: string): void {
  if (typeof name === "string" && name !== "" && Buffer.byteLength(name) <= MAX_NAME_BYTES) return;
  throw new NodeError(
    "BAD_KEY_NAME",
    `the handler name must be a string of 1 to ${MAX_NAME_BYTES} bytes, received ${show(name)}; ${usage}`,
  );
}

/** @throws NodeError BAD_VALUE, VALUE_TOO_LARGE */
export function encodeLimited(value: unknown, rules?: Rules | "binary"): Uint8Array {
  const maxBytes = MAX_VALUE_BYTES + CODEC_BYTES;
  if (rules !== "binary") return encodeValue(value, maxBytes, rules);
  if ((value as Uint8Array).length > maxBytes) throw tooLarge(maxBytes);
  return value as Uint8Array;
}
