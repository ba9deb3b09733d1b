/**
 * Encodes the messages of aggregates: a type byte, then one MessagePack array
 *
 *     [kind, name, epoch, age of the epoch in ms, exchange, partial aggregate]
 *
 * The partial aggregate is present in requests and answers only. It is a byte string: four 8-byte floats (first and second
 * moment, minimum, maximum), the count initiators (4-byte id, 8-byte mass), the level of the sketch, its buckets (4-byte
 * key, 4-byte float), and the minima of the samples (4-byte floats). One byte with the number of items precedes each list.
 * Only Hearsay nodes exchange these messages.
 */
import { aggregateMessageType } from "@hearsay/core";
import { FixedReader, FixedWriter, Reader, utf8Length, Writer } from "@hearsay/wire";
import { maxAggregateNameBytes, maxValue } from "./aggregate-config.ts";
import { maxEpoch } from "./aggregate-epochs.ts";
import { maxInitiators, type PartialAggregateMessage, smallestSample } from "./partial-aggregate.ts";
import { keyOffset, maxLevel } from "./sketch.ts";

/**
 * "ask": request with the sender's partial aggregate. "answer": the difference that the requester must add. "busy": the
 * responder takes no part in this epoch. "ahead": the requester's epoch is over; the message contains the current one.
 * "hello": a new member asks for the current epoch; the answer is "ahead". "closed": the sender has left the epoch.
 */
export type AggregateMessage = {
  readonly name: string;
  readonly epoch: number;
  readonly ageMs: number;
  readonly exchange: number;
} & (
  | { readonly type: "ask" | "answer"; readonly share: PartialAggregateMessage }
  | { readonly type: "busy" | "ahead" | "hello" | "closed"; readonly share?: undefined }
);

const kinds = ["ask", "answer", "busy", "ahead", "hello", "closed"] as const;
const maxSamples = 64;
/** Largest distance of a key at level 0 from the offset, given by the range of floats. */
const maxIndex = 40_000;
/**
 * Largest mass of a count initiator. It starts with 1, and can exceed that only temporarily, while several answers are
 * outstanding.
 */
const maxInitiatorShare = 4;
/** Bytes of a partial aggregate without its lists: four numbers, three list lengths and the level. */
const headBytes = 36;

/** Shared by all messages: each one is copied out of it. */
const writer = new Writer({ dialect: "new", initialBytes: 1_400 });

export function encodeAggregateMessage({ type, name, epoch, ageMs, exchange, share }: AggregateMessage): Uint8Array {
  writer.reset();
  writer
    .byte(aggregateMessageType)
    .array(share ? 6 : 5)
    .uint(kinds.indexOf(type))
    .text(name)
    .uint(epoch)
    .uint(Math.round(ageMs))
    .uint(exchange);
  if (share) writer.bytes(encodePartialAggregate(share));
  return writer.finish();
}

/** Undefined if the message is malformed. The bytes are borrowed for the call. */
export function decodeAggregateMessage(bytes: Uint8Array): AggregateMessage | undefined {
  if (bytes[0] !== aggregateMessageType) return undefined;
  const reader = new Reader(bytes, 1);
  const fields = reader.array();
  const type = kinds[reader.uint(kinds.length - 1)]!;
  const start = reader.offset;
  const length = reader.blobHead();
  if (length < 1 || length > maxAggregateNameBytes) return undefined;
  reader.offset = start;
  const head = {
    name: reader.text(),
    epoch: reader.uint(maxEpoch),
    ageMs: reader.uint(2 ** 40),
    exchange: reader.uint(2 ** 48),
  };
  if (type !== "ask" && type !== "answer")
    return reader.ok && fields === 5 && reader.remaining === 0 ? { type, ...head } : undefined;
  const share = decodePartialAggregate(reader.blobView());
  return reader.ok && fields === 6 && reader.remaining === 0 && share ? { type, ...head, share } : undefined;
}

/** Throws a RangeError if the name is invalid. */
export function checkName(name: string): void {
  const bytes = utf8Length(name);
  if (bytes >= 1 && bytes <= maxAggregateNameBytes) return;
  throw new RangeError(`the aggregate name must be 1 to ${maxAggregateNameBytes} bytes long, received ${bytes} bytes`);
}

function encodePartialAggregate(partial: PartialAggregateMessage): Uint8Array {
  const { first, second, min, max, initiators, buckets, smallest } = partial;
  const { level, keys, weights } = buckets;
  const fixed = new FixedWriter(headBytes + initiators.length * 12 + keys.length * 8 + smallest.length * 4);
  fixed.f64(first).f64(second).f64(min).f64(max).u8(initiators.length);
  for (const { id, share } of initiators) fixed.u32(id).f64(share);
  fixed.u8(level).u8(keys.length);
  for (let i = 0; i < keys.length; i++) fixed.u32(keys[i]!).f32(weights[i]!);
  fixed.u8(smallest.length);
  for (const x of smallest) fixed.f32(x);
  return fixed.finish();
}

function decodePartialAggregate(bytes: Uint8Array | null): PartialAggregateMessage | undefined {
  if (bytes === null) return undefined;
  const reader = new FixedReader(bytes);
  const [first, second, min, max] = [reader.f64(), reader.f64(), reader.f64(), reader.f64()];
  // The difference between two members contains the initiators of both: twice as many as each keeps.
  const initiators = reader.list(() => ({ id: reader.u32(), share: reader.f64() }), 2 * maxInitiators);
  const level = reader.u8();
  const keys: number[] = [];
  const weights: number[] = [];
  for (let left = reader.u8(); left > 0; left--) {
    keys.push(reader.i32());
    weights.push(reader.f32());
  }
  const smallest = reader.list(() => reader.f32(), maxSamples);
  const share = { first, second, min, max, initiators, buckets: { level, keys, weights }, smallest };
  return reader.ok && reader.remaining === 0 && level <= maxLevel && isSound(share) ? share : undefined;
}

/** Whether all numbers are possible. Whether they are true cannot be checked. */
function isSound({ first, second, min, max, initiators, buckets, smallest }: PartialAggregateMessage): boolean {
  const { keys, weights } = buckets;
  return (
    Math.abs(first) < maxValue * 2 ** 32 &&
    Math.abs(second) < maxValue ** 2 * 2 ** 20 &&
    Math.abs(min) < maxValue &&
    Math.abs(max) < maxValue &&
    initiators.every(
      ({ id, share }, i) => Math.abs(share) <= maxInitiatorShare && (i === 0 || id > initiators[i - 1]!.id),
    ) &&
    keys.every((key, i) => isKey(key, buckets.level) && (i === 0 || key > keys[i - 1]!)) &&
    weights.every((x) => Math.abs(x) < 2 ** 32) &&
    smallest.every((x) => x >= smallestSample && x < 2 ** 10)
  );
}

/** Keys are halved at each level. Larger ones would not merge into the allowed number of buckets. */
function isKey(key: number, level: number): boolean {
  return key === 0 || Math.abs(Math.abs(key) - keyOffset) <= Math.ceil(maxIndex / 2 ** level);
}
