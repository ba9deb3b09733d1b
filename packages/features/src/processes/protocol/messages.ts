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
import { FixedReader, FixedWriter } from "@hearsay/wire";

export const Kind = { question: 0, answer: 1, answerToRestarted: 2, leaveQuestion: 3, leaving: 4, left: 5 } as const;
export type Kind = (typeof Kind)[keyof typeof Kind];

const hasIds = (kind: Kind) => kind <= Kind.answerToRestarted;
const hasGeneration = (kind: Kind) => kind === Kind.answer || kind === Kind.answerToRestarted;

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
  const writer = new FixedWriter().u8(processMessageType).u8(kind);
  if (hasIds(kind)) writer.u32(nonce).u32(id);
  if (hasGeneration(kind)) writer.f64(generation);
  return writer.finish();
}

/** Undefined if the message is malformed. */
export function decode(body: Uint8Array): ProcessMessage | undefined {
  const reader = new FixedReader(body, 1);
  const kind = reader.u8() as Kind;
  const [nonce, id] = hasIds(kind) ? [reader.i32(), reader.i32()] : [0, 0];
  const generation = hasGeneration(kind) ? reader.f64() : 0;
  reader.check(kind <= Kind.left && Number.isSafeInteger(generation));
  return reader.ok ? { kind, nonce, id, generation, proof: reader.rest() } : undefined;
}
