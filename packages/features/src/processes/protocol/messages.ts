/**
 * The messages about the start and the end of a process. Numbers are big-endian.
 *
 *     0xe7 0   nonce u32   id u32                                 question, with the sender's process id
 *     0xe7 1   nonce u32   id u32   generation f64   proof        answer
 *     0xe7 2   …                                                  the same; the asker had another id before
 *     0xe7 3                                                      question of a leaving node: which status has it there?
 *     0xe7 4 | 5                                                  answer: leaving | left
 */
import { processMessageType } from "@hearsay/core";

/** The first revision of the protocol with these messages. */
export const processRevision = 3;

export const Kind = { question: 0, answer: 1, answerToRestarted: 2, leaveQuestion: 3, leaving: 4, left: 5 } as const;
export type Kind = (typeof Kind)[keyof typeof Kind];

/** Length of each kind of message, without the proof: bytes. */
const lengths = [10, 18, 18, 2, 2, 2];

/** Fields that its kind lacks are 0. */
export interface ProcessMessage {
  readonly kind: Kind;
  readonly nonce: number;
  readonly id: number;
  /** Of the sender's own keys. */
  readonly generation: number;
  /** Covers the bytes before it. Empty without signed claims. */
  readonly proof: Uint8Array;
}

/** The message without its proof. */
export function encode({ kind, nonce = 0, id = 0, generation = 0 }: Partial<ProcessMessage> & { kind: Kind }) {
  const view = new DataView(new ArrayBuffer(18));
  view.setUint16(0, (processMessageType << 8) | kind);
  view.setInt32(2, nonce);
  view.setInt32(6, id);
  view.setFloat64(10, generation);
  return new Uint8Array(view.buffer, 0, lengths[kind]);
}

/** Undefined if the message is malformed. */
export function decode(body: Uint8Array): ProcessMessage | undefined {
  const kind = body[1] as Kind;
  const length = lengths[kind];
  if (length === undefined || body.length < length) return undefined;
  const view = new DataView(body.buffer, body.byteOffset, length);
  const [nonce, id] = length > 2 ? [view.getInt32(2), view.getInt32(6)] : [0, 0];
  const generation = length > 10 ? view.getFloat64(10) : 0;
  return Number.isSafeInteger(generation) ? { kind, nonce, id, generation, proof: body.subarray(length) } : undefined;
}
