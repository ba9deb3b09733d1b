/**
 * Exchanges at the gossip port: one request and its reply on a stream. A terminal is no member, so its messages have no envelope.
 *
 *     request   type   step          session, 12 bytes   count, u32   bytes
 *     reply     type   step + 0x80   session             count        bytes
 *
 * The member chooses the session, and each step has its own count, so a recorded exchange has no effect later.
 */
import { type Endpoint, greetingMessageType, terminalMessageType } from "@hearsay/core";
import type { Extension, ZoneScope } from "@hearsay/mesh/model/extension";
import type { CapablePeer } from "@hearsay/mesh/peers/capable-peers";

/** `greet` only reads, and has a nonce in place of the session. The other steps carry the bytes of one RPC connection. */
export const Step = { greet: 0, write: 1, read: 2, close: 3 } as const;
/** 96 random bits, as in the nonce of AES-GCM. */
export const SESSION_BYTES = 12;
const HEAD_BYTES = 2 + SESSION_BYTES + 4;
const REPLY_BIT = 0x80;
/** Most bytes of a request after its head. With `MAX_WAITING`, the waiting requests take at most 2 MiB. */
export const MAX_REQUEST_BYTES = 16 * 1024;
/** Most requests that wait for their reply. Well below the limit of accepted streams, which probes and joins need. */
const MAX_WAITING = 128;
/** Time after which the driver has closed a stream without a reply: ms. See `LATE_MS` in `node/src/network/inbound-streams.ts`. */
const WAITING_MS = 30_000;

export interface Request {
  readonly step: number;
  readonly session: Uint8Array;
  readonly count: number;
  readonly bytes: Uint8Array;
}

export interface ExchangeEvent extends Request {
  readonly type: "terminal-exchange";
  readonly id: number;
  readonly from: Endpoint;
}

export function encodeRequest(type: number, { step, session, count, bytes }: Request): Uint8Array {
  const message = new Uint8Array(HEAD_BYTES + bytes.length);
  message.set([type, step, ...session]);
  new DataView(message.buffer).setUint32(HEAD_BYTES - 4, count);
  message.set(bytes, HEAD_BYTES);
  return message;
}

function replyHead(request: Uint8Array): Uint8Array {
  return Uint8Array.from(request.subarray(0, HEAD_BYTES), (byte, i) => (i === 1 ? byte | REPLY_BIT : byte));
}

/** The bytes after the head. Undefined if the message is no reply to this request. */
export function openReply(request: Uint8Array, reply: Uint8Array): Uint8Array | undefined {
  return replyHead(request).every((byte, i) => byte === reply[i]) ? reply.subarray(HEAD_BYTES) : undefined;
}

export class TerminalStreams implements Extension {
  readonly streamTypes = [terminalMessageType];
  readonly strangers = "bare";
  readonly #scope: ZoneScope;
  /** By the number of the stream, oldest first. */
  readonly #waiting = new Map<number, { readonly since: number; readonly from: Endpoint; readonly head: Uint8Array }>();

  constructor(scope: ZoneScope) {
    this.#scope = scope;
  }

  onRequest({ endpoint: from }: CapablePeer, body: Uint8Array, now: number, id: number): "later" | undefined {
    const step = body[1]!;
    const lastStep = body[0] === terminalMessageType ? Step.close : Step.greet;
    if (body.length < HEAD_BYTES || body.length > HEAD_BYTES + MAX_REQUEST_BYTES || step > lastStep)
      return void this.#scope.drop("extension-malformed", from);
    // With `isolate`, a blocked main thread may never get a request.
    for (const [old, { since }] of this.#waiting) if (now - since >= WAITING_MS) this.answer(old, undefined);
    if (this.#waiting.size >= MAX_WAITING) return void this.#scope.drop("terminal-limit", from);
    this.#waiting.set(id, { since: now, from, head: replyHead(body) });
    const copy = new Uint8Array(body);
    const session = copy.subarray(2, 2 + SESSION_BYTES);
    const count = new DataView(copy.buffer).getUint32(HEAD_BYTES - 4);
    const bytes = copy.subarray(HEAD_BYTES);
    this.#scope.emit<ExchangeEvent>({ type: "terminal-exchange", id, from, step, session, count, bytes });
    return "later";
  }

  answer(id: number, reply: Reply): void {
    const waiting = this.#waiting.get(id);
    if (!waiting) return;
    this.#waiting.delete(id);
    if (typeof reply === "string") this.#scope.drop(reply, waiting.from);
    if (typeof reply !== "object") return void this.#scope.answer(id, undefined);
    const message = new Uint8Array(HEAD_BYTES + reply.length);
    message.set(waiting.head);
    message.set(reply, HEAD_BYTES);
    this.#scope.answer(id, message);
  }
}

/** The bytes of a reply, or the reason to drop the request. Undefined: the stream ends without a reply. */
export type Reply = Uint8Array | "extension-malformed" | "terminal-limit" | "terminal-session" | undefined;

/** The step `greet` between members, whose messages have an envelope. */
export class MemberGreetings implements Extension {
  readonly streamTypes = [greetingMessageType];
  readonly strangers = "streams";
  readonly #scope: ZoneScope;

  constructor(scope: ZoneScope) {
    this.#scope = scope;
  }

  onRequest(from: CapablePeer, body: Uint8Array, now: number, id: number): "later" | undefined {
    return this.#scope.get(TerminalStreams).onRequest(from, body, now, id);
  }

  /** @param onEnd gets a copy of the reply, if there is one */
  greet(to: Endpoint, request: Request, timeoutMs: number, onEnd: (reply: Uint8Array | undefined) => void): void {
    const message = encodeRequest(greetingMessageType, request);
    this.#scope.open({
      to,
      timeoutMs,
      payload: () => message,
      onEnd: (reply) => onEnd(reply && openReply(message, new Uint8Array(reply))),
    });
  }
}
