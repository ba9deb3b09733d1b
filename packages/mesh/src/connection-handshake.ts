/**
 * The three-way handshake of a connection. The first two messages are memberlist's user messages on a stream, so the pool's label,
 * keys and allowed addresses apply. A member with an attestor signs its messages, and the last two signatures cover both nonces.
 *
 *     hello      0xe5   0   nonce, 12 bytes   length of the acceptor's name, u8   that name   proof
 *     welcome    0xe5   1   nonce, 12 bytes   proof
 *     later      0xe5   2                     instead of a welcome: dial again soon
 *     confirm    proof                        the first item of the first batch
 */
import { connectionMessageType, emptyBytes } from "@hearsay/core";
import { encodeUtf8, readUtf8 } from "@hearsay/wire";
import type { Attestor } from "./attestor.ts";

export const nonceBytes = 12;
export const Step = { hello: 0, welcome: 1, later: 2, confirm: 3 } as const;
export const later = Uint8Array.of(connectionMessageType, Step.later);

const prefix = encodeUtf8("hearsay connection 1");
const nonceEnd = 2 + nonceBytes;

export interface Greeting {
  readonly nonce: Uint8Array;
  readonly proof: Uint8Array;
}

/** The messages between this node and one peer. */
export class Handshake {
  readonly #own: string;
  readonly #peer: string;
  readonly #attestor: Attestor | undefined;

  constructor(own: string, peer: string, attestor: Attestor | undefined) {
    this.#own = own;
    this.#peer = peer;
    this.#attestor = attestor;
  }

  hello(nonce: Uint8Array): Uint8Array {
    return Uint8Array.of(
      connectionMessageType,
      Step.hello,
      ...nonce,
      ...named(this.#peer),
      ...this.prove(Step.hello, nonce),
    );
  }

  welcome(nonce: Uint8Array, peerNonce: Uint8Array): Uint8Array {
    return Uint8Array.of(connectionMessageType, Step.welcome, ...nonce, ...this.prove(Step.welcome, nonce, peerNonce));
  }

  prove(step: number, nonce: Uint8Array, peerNonce = emptyBytes): Uint8Array {
    return this.#attestor?.prove(statement(step, this.#own, this.#peer, nonce, peerNonce)) ?? emptyBytes;
  }

  /** False if the pool requires a proof of the peer, and this one is not valid. The attestor counts that. */
  accepts(step: number, { nonce, proof }: Greeting, ownNonce = emptyBytes): boolean {
    const signed = () => statement(step, this.#peer, this.#own, nonce, ownNonce);
    return this.#attestor?.judge(this.#peer, proof.length > 0 ? proof : undefined, signed) !== "refused";
  }
}

/** Undefined if the message is no hello to the member `own`. */
export function readHello(body: Uint8Array, own: string): Greeting | undefined {
  const end = nonceEnd + 1 + (body[nonceEnd] ?? 0);
  if (body[1] !== Step.hello || body.length < end || readUtf8(body, nonceEnd + 1, end) !== own) return undefined;
  return { nonce: Uint8Array.from(body.subarray(2, nonceEnd)), proof: body.subarray(end) };
}

export function readWelcome(body: Uint8Array): Greeting | undefined {
  if (body[0] !== connectionMessageType || body[1] !== Step.welcome || body.length < nonceEnd) return undefined;
  return { nonce: Uint8Array.from(body.subarray(2, nonceEnd)), proof: body.subarray(nonceEnd) };
}

function statement(step: number, signer: string, reader: string, nonce: Uint8Array, other: Uint8Array): Uint8Array {
  return Uint8Array.of(...prefix, step, ...named(signer), ...named(reader), ...nonce, ...other);
}

function named(name: string): number[] {
  const bytes = encodeUtf8(name);
  return [bytes.length, ...bytes];
}
