/**
 * Encodes the messages of replicated counters: a type byte, then one MessagePack array. Only Hearsay nodes exchange them.
 *
 *     summary  [0, checksum]                      sum over all buckets, to detect a difference
 *     buckets  [1, 64 x 4 bytes]                  checksum of each bucket, to locate the difference
 *     digest   [2, first, last, {id: version}, n x 4 bytes]   all generations of the sender with ids from first to last,
 *                                                 with a hash of the contents of each (`CounterTable.contentOf`)
 *     wants    [3, {id: version}]                 requests the tallies above these versions
 *     delta    [4, [[id, writer, from, to, [[counter, plus, minus, version], ...]], ...]]
 *     signed   [5, [[generation as above, with from 0, proof, above, is last, number | nil], ...]]
 *                                                 signed changes: see `counter-proofs.ts`
 *
 * Partial digests (`counter-digests.ts`), and the messages of streams (`counter-bulk.ts`):
 *
 *     digest   [6, the fields of a digest, checksum, count, is final]   some generations of a bucket, and a summary of the rest
 *     list     [7, first, bytes]                  requests a digest from this id on
 *     pull     [8, {id: version}, bytes]          requests a batch
 *     batch    [9, generations, signed deltas, done, reached]
 *
 * Ids and bounds are 8 bytes. A malformed message is refused as a whole, before any part is applied.
 */
import { counterMessageType } from "@hearsay/core";
import { maxProofBytes } from "@hearsay/mesh/model/attestor";
import { FixedReader, FixedWriter, field, Reader, utf8Length, Writer } from "@hearsay/wire";
import type { GenerationDelta, SignedDelta } from "./counter-generation.ts";
import { bucketCount, maxCounterNameBytes, maxWriterBytes } from "./counter-limits.ts";

export interface IdVersion {
  readonly id: string;
  readonly version: number;
}

export interface Digest {
  readonly type: "digest";
  readonly first: string;
  readonly last: string;
  readonly have: readonly IdVersion[];
  /** Content hash of each generation in `have`. */
  readonly contents: Uint32Array;
  /** The generations of the bucket that `have` omits. `isFinal`: the receiver must not answer with a digest. */
  readonly rest?: { readonly checksum: number; readonly count: number; readonly isFinal: boolean };
}

/** The changes of the first `done` generations of a list, and the changes of the next generation up to version `reached`. */
export interface Batch {
  readonly type: "batch";
  readonly generations: readonly GenerationDelta[];
  readonly deltas: readonly SignedDelta[];
  readonly done: number;
  readonly reached: number;
}

export type CounterMessage =
  | { readonly type: "summary"; readonly checksum: number }
  | { readonly type: "buckets"; readonly checksums: Uint32Array }
  | Digest
  | Batch
  | { readonly type: "list"; readonly first: string; readonly bytes: number }
  | { readonly type: "pull"; readonly have: readonly IdVersion[]; readonly bytes: number }
  | { readonly type: "wants"; readonly have: readonly IdVersion[] }
  | { readonly type: "delta"; readonly generations: readonly GenerationDelta[] }
  | { readonly type: "signed"; readonly deltas: readonly SignedDelta[] };

const max = Number.MAX_SAFE_INTEGER;
/** A message with more items is malformed: a packet of 64 KiB could not hold them. */
export const maxItems = 8_192;
/** Largest size that a request may ask for, by the upper bounds below: bytes. A merge of such a batch takes a few ms. */
export const maxBatchBytes = 256 * 1024;
/** Length of the array, by kind of message. */
const fieldCounts = [2, 2, 5, 2, 2, 2, 8, 3, 3, 5];
const hexOfByte = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));
/** Maximum number of bytes of one id, version and content hash. */
export const idVersionBytes = 23;
/** Higher versions are refused. With a million additions a second a version gets there after nine years. */
export const maxVersion = 2 ** 48;

export function encodeCounterMessage(message: CounterMessage): Uint8Array {
  const writer = new Writer({ dialect: "new" }).byte(counterMessageType);
  switch (message.type) {
    case "summary":
      return writer.array(2).uint(0).uint(message.checksum).finish();
    case "buckets":
      return writer.array(2).uint(1).bytes(bytesOfWords(message.checksums)).finish();
    case "digest": {
      const { rest } = message;
      writer.array(rest ? 8 : 5).uint(rest ? 6 : 2);
      writeVersions(writer.bytes(idBytes(message.first)).bytes(idBytes(message.last)), message.have);
      writer.bytes(bytesOfWords(message.contents));
      if (rest) writer.uint(rest.checksum).uint(rest.count).bool(rest.isFinal);
      return writer.finish();
    }
    case "wants":
      writeVersions(writer.array(2).uint(3), message.have);
      return writer.finish();
    case "delta":
      return writeGenerations(writer.array(2).uint(4), message.generations).finish();
    case "signed":
      return writeSigned(writer.array(2).uint(5), message.deltas).finish();
    case "list":
      return writer.array(3).uint(7).bytes(idBytes(message.first)).uint(message.bytes).finish();
    case "pull":
      writeVersions(writer.array(3).uint(8), message.have);
      return writer.uint(message.bytes).finish();
    case "batch":
      writeGenerations(writer.array(5).uint(9), message.generations);
      return writeSigned(writer, message.deltas).uint(message.done).uint(message.reached).finish();
  }
}

function writeGenerations(writer: Writer, generations: readonly GenerationDelta[]): Writer {
  writer.array(generations.length);
  for (const counterGeneration of generations) writeGeneration(writer, counterGeneration);
  return writer;
}

function writeSigned(writer: Writer, deltas: readonly SignedDelta[]): Writer {
  writer.array(deltas.length);
  for (const { delta, proof, above, isLast, number } of deltas) {
    writeGeneration(writer.array(5), delta);
    writer.bytes(proof).uint(above).bool(isLast);
    if (number === undefined) writer.nil();
    else writer.uint(number);
  }
  return writer;
}

/** Undefined if the message is malformed. The bytes are borrowed for the call. */
export function decodeCounterMessage(bytes: Uint8Array): CounterMessage | undefined {
  if (bytes[0] !== counterMessageType) return undefined;
  const reader = new Reader(bytes, 1);
  const fields = reader.array();
  const kind = reader.uint(fieldCounts.length - 1);
  const message = fields === fieldCounts[kind] ? readBody(reader, kind) : undefined;
  return reader.ok && reader.remaining === 0 ? message : undefined;
}

/** Upper bound of the bytes of a generation in a delta, without its tallies. */
export function generationBytes(counterGeneration: GenerationDelta): number {
  return 10 + 3 + utf8Length(counterGeneration.writer) + 18 + 5;
}

/** Upper bound of the bytes of a tally in a delta. */
export function tallyBytes(tally: GenerationDelta["tallies"][number]): number {
  return 1 + 3 + utf8Length(tally.counter) + 27;
}

/** Upper bound of the bytes of a signed delta. */
export function signedDeltaBytes({ delta, proof }: Pick<SignedDelta, "delta" | "proof">): number {
  return deltaBytes(delta) + proof.length + 25;
}

/** Upper bound of the bytes of a generation with its tallies. */
export function deltaBytes(delta: GenerationDelta): number {
  return generationBytes(delta) + delta.tallies.reduce((sum, tally) => sum + tallyBytes(tally), 0);
}

const readSignedDeltas = field.list(readSigned, maxItems);
const readGenerations = field.list(readGeneration, maxItems);

function readBody(reader: Reader, kind: number): CounterMessage | undefined {
  if (kind === 0) return { type: "summary", checksum: reader.uint(0xffff_ffff) };
  if (kind === 1) {
    const checksums = readWords(reader.blobView(), bucketCount);
    return checksums && { type: "buckets", checksums };
  }
  if (kind === 2) return readDigest(reader);
  if (kind === 3) return { type: "wants", have: readVersions(reader) };
  if (kind === 5) return { type: "signed", deltas: readSignedDeltas(reader) };
  if (kind === 6) {
    const digest = readDigest(reader);
    const rest = { checksum: reader.uint(0xffff_ffff), count: reader.uint(max), isFinal: reader.bool() };
    return digest && { ...digest, rest };
  }
  if (kind === 7) return { type: "list", first: readId(reader), bytes: reader.int(1, maxBatchBytes) };
  if (kind === 8) return { type: "pull", have: readVersions(reader), bytes: reader.int(1, maxBatchBytes) };
  const generations = readGenerations(reader);
  if (kind === 4) return { type: "delta", generations };
  const deltas = readSignedDeltas(reader);
  return { type: "batch", generations, deltas, done: reader.uint(maxItems), reached: reader.uint(maxVersion) };
}

function readSigned(reader: Reader): SignedDelta {
  if (reader.array() !== 5) reader.fail("msgpack-invalid");
  const delta = readGeneration(reader);
  const proof = reader.blobView() ?? new Uint8Array(0);
  if (delta.from !== 0 || proof.length > maxProofBytes) reader.fail("field-range");
  const [above, isLast] = [reader.uint(maxVersion), reader.bool()];
  return {
    delta,
    proof: proof.slice(0, maxProofBytes),
    above,
    isLast,
    number: reader.tryNil() ? undefined : reader.uint(max),
  };
}

function readDigest(reader: Reader): Digest | undefined {
  const first = readId(reader);
  const last = readId(reader);
  const have = readVersions(reader);
  const contents = readWords(reader.blobView(), have.length);
  return contents && { type: "digest", first, last, have, contents };
}

function writeVersions(writer: Writer, have: readonly IdVersion[]): void {
  writer.map(have.length);
  for (const { id, version } of have) writer.bytes(idBytes(id)).uint(version);
}

function readVersions(reader: Reader): IdVersion[] {
  const have: IdVersion[] = [];
  const count = reader.map();
  if (count > maxItems) reader.fail("field-range");
  for (let i = 0; i < count && reader.ok; i++) have.push({ id: readId(reader), version: reader.uint(maxVersion) });
  return have;
}

export function writeGeneration(writer: Writer, { id, writer: name, from, to, tallies }: GenerationDelta): void {
  writer.array(5).bytes(idBytes(id)).text(name).uint(from).uint(to).array(tallies.length);
  for (const { counter, plus, minus, version } of tallies) {
    writer.array(4).text(counter).uint(plus).uint(minus).uint(version);
  }
}

/** Errors are reported by the reader: see `ok`. */
function readGeneration(reader: Reader): GenerationDelta {
  if (reader.array() !== 5) reader.fail("msgpack-invalid");
  const id = readId(reader);
  const writer = readShort(reader, 0, maxWriterBytes);
  const from = reader.uint(maxVersion);
  const to = reader.uint(maxVersion);
  const tallies: { counter: string; plus: number; minus: number; version: number }[] = [];
  const count = reader.array();
  if (count > maxItems) reader.fail("field-range");
  for (let i = 0; i < count && reader.ok; i++) {
    if (reader.array() !== 4) reader.fail("msgpack-invalid");
    const counter = readShort(reader, 1, maxCounterNameBytes);
    const tally = { counter, plus: reader.uint(max), minus: reader.uint(max), version: reader.uint(max) };
    // Versions must ascend and be within the bounds. Otherwise a split delta could have an undetected gap.
    if (tally.version <= (tallies.at(-1)?.version ?? from) || tally.version > to) reader.fail("field-range");
    tallies.push(tally);
  }
  // A generation has the version of its latest tally. If it were higher, peers would request tallies that do not
  // exist.
  if (tallies.at(-1)?.version !== to) reader.fail("field-range");
  return { id, writer, from, to, tallies };
}

function readShort(reader: Reader, least: number, most: number): string {
  const start = reader.offset;
  const length = reader.blobHead();
  reader.offset = start;
  if (!reader.ok || Math.max(0, length) < least || length > most) {
    reader.fail("field-range");
    return "";
  }
  return reader.text();
}

function idBytes(id: string): Uint8Array {
  const [high, low] = [Number.parseInt(id.slice(0, 8), 16), Number.parseInt(id.slice(8), 16)];
  return Uint8Array.of(high >>> 24, high >>> 16, high >>> 8, high, low >>> 24, low >>> 16, low >>> 8, low);
}

function readId(reader: Reader): string {
  const bytes = reader.blobView();
  if (bytes?.length !== 8) {
    reader.fail("field-range");
    return "";
  }
  return [...bytes].map((byte) => hexOfByte[byte]).join("");
}

function bytesOfWords(words: Uint32Array): Uint8Array {
  const writer = new FixedWriter(words.length * 4);
  for (const word of words) writer.u32(word);
  return writer.finish();
}

function readWords(bytes: Uint8Array | null, count: number): Uint32Array | undefined {
  if (bytes?.length !== count * 4) return undefined;
  const reader = new FixedReader(bytes);
  return Uint32Array.from({ length: count }, () => reader.u32());
}
