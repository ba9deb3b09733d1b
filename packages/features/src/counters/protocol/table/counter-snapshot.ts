/**
 * File format of saved counters: the four bytes "HCNT", the format version, one MessagePack array of generations
 * encoded as in a delta (large ones in several pieces), and the CRC-32 of everything before it in 4 bytes.
 */
import { crc32, FixedReader, FixedWriter, field, Reader, Writer } from "@hearsay/wire";
import { readGeneration, writeGeneration } from "./counter-codec.ts";
import { CounterError } from "./counter-errors.ts";
import type { GenerationDelta } from "./counter-generation.ts";

const magic = [0x48, 0x43, 0x4e, 0x54];
const format = 1;
const headBytes = 5;
const checkBytes = 4;

export function encodeGenerations(generations: readonly GenerationDelta[]): Uint8Array {
  const writer = new Writer({ dialect: "new", initialBytes: 4_096 });
  for (const byte of [...magic, format]) writer.byte(byte);
  writer.array(generations.length);
  for (const counterGeneration of generations) writeGeneration(writer, counterGeneration);
  const body = writer.finish();
  return new FixedWriter(body.length + checkBytes).bytes(body).u32(crc32(body)).finish();
}

/** Throws CounterError "counter-snapshot". */
export function decodeGenerations(bytes: Uint8Array): GenerationDelta[] {
  const end = bytes.length - checkBytes;
  if (end < headBytes || magic.some((byte, i) => bytes[i] !== byte))
    throw invalid("the data is not a counter snapshot");
  if (bytes[4] !== format) throw invalid(`expected format ${format}, found format ${bytes[4]}`);
  const body = bytes.subarray(0, end);
  if (new FixedReader(bytes, end).u32() !== crc32(body)) throw invalid("the data is corrupt");
  const reader = new Reader(body, headBytes);
  const generations = field.list(readGeneration)(reader);
  if (!reader.ok || reader.remaining > 0) throw invalid("the data is malformed");
  return generations;
}

function invalid(why: string): CounterError {
  return new CounterError("counter-snapshot", `saved counters cannot be restored: ${why}`);
}
