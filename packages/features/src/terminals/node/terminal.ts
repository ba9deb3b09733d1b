/** A terminal's side of the exchanges with a member. It binds no port. */

import { randomBytes } from "node:crypto";
import { connect } from "node:net";
import { Duplex } from "node:stream";
import { jsonBytes, readWelcome, type Welcome } from "@hearsay/agent/health/greeting";
import { type Codec, type Endpoint, MessageType, terminalMessageType } from "@hearsay/core";
import {
  encodeRequest,
  MAX_REQUEST_BYTES,
  openReply,
  type Request,
  SESSION_BYTES,
  Step,
} from "../protocol/extension.ts";

/** Longest silence of a member, by step: ms. An open session gets twice the member's wait for a read. A user waits for the other two steps. */
const SILENCE_MS = [3000, 20_000, 20_000, 1000];
const UNREADABLE = "it has another key or label, or is no member with Hearsay 0.15 or later";

/** Resolves to the bytes of the reply. Rejects with the socket's error, or with a clause about the member. */
export function exchange(codec: Codec, to: Endpoint, request: Request, signal?: AbortSignal): Promise<Uint8Array> {
  const payload = encodeRequest(terminalMessageType, request);
  const timeout = SILENCE_MS[request.step]!;
  const socket = connect({ host: to.address, port: to.port, timeout, ...(signal && { signal }) });
  return new Promise<Uint8Array>((resolve, reject) => {
    const reader = codec.streamReader(false, to);
    const take = (message: ReturnType<typeof reader.push>) => {
      if (message === undefined) return;
      const reply = "type" in message && message.type === MessageType.user && openReply(payload, message.payload);
      if (reply) resolve(reply);
      else reject(new Error(UNREADABLE));
    };
    socket.on("data", (chunk: Buffer) => take(reader.push(chunk))).on("end", () => take(reader.end()));
    socket.on("error", reject).on("timeout", () => reject(new Error(`no answer within ${timeout / 1000} s`)));
    socket.write(codec.encodeStream({ type: MessageType.user, payload }, true, to));
  }).finally(() => socket.destroy());
}

/** Asks a member for a session. */
export async function greet(codec: Codec, to: Endpoint, signal?: AbortSignal): Promise<Welcome> {
  const bytes = jsonBytes({ session: true });
  const request = { step: Step.greet, session: randomBytes(SESSION_BYTES), count: 0, bytes };
  const welcome = readWelcome(await exchange(codec, to, request, signal));
  if (!welcome) throw new Error(UNREADABLE);
  return welcome;
}

/** The stream of a session that a greeting has offered. It closes when an exchange fails. */
export class SessionStream extends Duplex {
  readonly #send: (step: number, bytes: Uint8Array, signal?: AbortSignal) => Promise<Uint8Array>;

  /** Of the latest read. A signal that all exchanges share would keep a listener for each. */
  #reading: AbortController | undefined;

  constructor(codec: Codec, to: Endpoint, id: string) {
    super();
    const session = Buffer.from(id, "hex");
    const counts = [0, 0, 0, 0];
    this.#send = (step, bytes, signal) => exchange(codec, to, { step, session, count: counts[step]!++, bytes }, signal);
  }

  override async _write(chunk: Buffer, _: unknown, done: () => void): Promise<void> {
    try {
      for (let start = 0; start < chunk.length; start += MAX_REQUEST_BYTES)
        await this.#send(Step.write, chunk.subarray(start, start + MAX_REQUEST_BYTES));
      done();
    } catch {
      this.destroy();
    }
  }

  override async _read(): Promise<void> {
    try {
      while (!this.destroyed) {
        this.#reading = new AbortController();
        const bytes = await this.#send(Step.read, new Uint8Array(0), this.#reading.signal);
        if (bytes.length > 0) return void this.push(bytes);
      }
    } catch {
      this.destroy();
    }
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#reading?.abort();
    // The member ends a silent session by itself.
    this.#send(Step.close, new Uint8Array(0)).catch(() => {});
    done(error);
  }

  destroySoon(): void {
    this.destroy();
  }
}
