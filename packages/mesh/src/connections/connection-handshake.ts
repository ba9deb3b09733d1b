/**
 * The three-way handshake of a connection. The first two messages are memberlist's user messages on a stream, so the pool's label,
 * keys and allowed addresses apply. A member with an attestor signs its messages, and the last two signatures cover both nonces.
 *
 *     hello      0xe5   0   nonce, 12 bytes   length of the acceptor's name, u8   that name   proof
 *     welcome    0xe5   1   nonce, 12 bytes   proof
 *     later      0xe5   2                     instead of a welcome: dial again soon
 *     crowded    0xe5   2   1                 the same, because the acceptor has too many connections
 *     confirm    proof                        the first item of the first batch
 *     process    0xe5   2   process id, u32   a frame of each side
 */
import { connectionMessageType, emptyBytes } from "@hearsay/core";
import { encodeUtf8, FixedReader, FixedWriter } from "@hearsay/wire";
import type { Attestor } from "../model/attestor.ts";

export const nonceBytes = 12;
export const Step = { hello: 0, welcome: 1, later: 2, confirm: 3 } as const;
export const later = Uint8Array.of(connectionMessageType, Step.later);
export const crowded = Uint8Array.of(...later, 1);
/** Differs from the flags of `packet-detour.ts` and `packet-copies.ts`, whose frames have the same type. */
const processFlag = 2;

const prefix = encodeUtf8("hearsay connection 1");

interface Greeting {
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
    const writer = new FixedWriter().u8(connectionMessageType).u8(Step.hello);
    return writer.bytes(nonce).text(this.#peer).bytes(this.prove(Step.hello, nonce)).finish();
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
  const reader = new FixedReader(body, 1);
  reader.check(reader.u8() === Step.hello);
  const nonce = reader.copy(nonceBytes);
  reader.check(reader.text() === own);
  return reader.ok ? { nonce, proof: reader.rest() } : undefined;
}

export function readWelcome(body: Uint8Array): Greeting | undefined {
  const reader = new FixedReader(body);
  reader.check(reader.u8() === connectionMessageType && reader.u8() === Step.welcome);
  const nonce = reader.copy(nonceBytes);
  return reader.ok ? { nonce, proof: reader.rest() } : undefined;
}

export const isCrowded = (body: Uint8Array): boolean => crowded.every((byte, i) => body[i] === byte);

export function processFrame(id: number): Uint8Array {
  return new FixedWriter().u8(connectionMessageType).u8(processFlag).u32(id).finish();
}

/** Undefined for any other frame. */
export function readProcessFrame(body: Uint8Array): number | undefined {
  const isProcess = body[0] === connectionMessageType && body[1] === processFlag && body.length === 6;
  return isProcess ? new FixedReader(body, 2).i32() : undefined;
}

function statement(step: number, signer: string, reader: string, nonce: Uint8Array, other: Uint8Array): Uint8Array {
  return new FixedWriter().bytes(prefix).u8(step).text(signer).text(reader).bytes(nonce).bytes(other).finish();
}
