/** Values whose length or number needs a longer field: each form begins at its limit, and reads back as it was written. */
import { decode, encode } from "@msgpack/msgpack";
import { describe, expect, test } from "vitest";
import { readAll } from "../testing/collector.ts";
import { hex, lcgBytes, unhex } from "../testing/vectors.ts";
import { ByteBuffer } from "./bytes/byte-buffer.ts";
import { encodeUtf8, readUtf8, readUtf8Lossy } from "./bytes/utf8.ts";
import { Compressor } from "./compression/compressor.ts";
import { LzwDecoder } from "./compression/lzw-decoder.ts";
import { LzwEncoder } from "./compression/lzw-encoder.ts";
import { createCodec } from "./memberlist-codec.ts";
import { compressHeaderBytes } from "./messages/message-writer.ts";
import { Reader } from "./msgpack/msgpack-reader.ts";
import { type Dialect, type MsgpackInput, Writer } from "./msgpack/msgpack-writer.ts";
import { type MsgpackValue, readValue } from "./testing/msgpack-value.ts";

const written = (value: MsgpackInput | MsgpackValue, dialect: Dialect) =>
  new Writer({ dialect }).value(value as MsgpackInput).finish();
const text = (length: number) => "x".repeat(length);
const bytes = (length: number) => new Uint8Array(length).fill(0xff);
const list = (length: number) => new Array<number>(length).fill(1);
const map = (length: number) => new Map(Array.from({ length }, (_, i) => [i, 1]));

/** The head of a value of each length, in hexadecimal digits. */
const heads: [string, (length: number) => MsgpackInput, Dialect, Record<number, string>][] = [
  ["texts", text, "old", { 31: "bf", 32: "da0020", 65535: "daffff", 65536: "db00010000" }],
  ["texts", text, "new", { 31: "bf", 32: "d920", 255: "d9ff", 256: "da0100", 65535: "daffff", 65536: "db00010000" }],
  ["bytes", bytes, "old", { 31: "bf", 32: "da0020", 65535: "daffff", 65536: "db00010000" }],
  ["bytes", bytes, "new", { 0: "c400", 255: "c4ff", 256: "c50100", 65535: "c5ffff", 65536: "c600010000" }],
  ["arrays", list, "old", { 15: "9f", 16: "dc0010", 65535: "dcffff", 65536: "dd00010000" }],
  ["maps", map, "old", { 15: "8f", 16: "de0010", 65535: "deffff", 65536: "df00010000" }],
];

test.each(heads)("the heads of $0 in the $2 form", (_, make, dialect, expected) => {
  for (const [length, head] of Object.entries(expected)) {
    const image = written(make(Number(length)), dialect);
    expect(hex(image.subarray(0, head.length / 2)), length).toBe(head);
    const read = readValue(new Reader(image), { maxItems: 200_000 });
    expect(hex(written(read!, dialect)) === hex(image), length).toBe(true);
  }
});

describe("integers of 64 bits", () => {
  test("are written as such, and refused where they do not fit", () => {
    const most = 2n ** 64n - 1n;
    expect(hex(written([most, -(2n ** 63n)], "new"))).toBe("92cfffffffffffffffffd38000000000000000");
    expect(readValue(new Reader(written([most, -(2n ** 63n)], "new")))).toEqual([most, -(2n ** 63n)]);
    const reader = new Reader(unhex("cf8000000000000000"));
    expect([reader.i64(), reader.failure]).toEqual([0n, "field-range"]);
  });

  test("are written shorter where they fit", () => {
    const values = [2n ** 32n - 1n, 2n ** 32n, 200n, -5n, -(2n ** 40n)];
    expect(hex(written(values, "new"))).toBe("95ceffffffffcf0000000100000000ccc8fbd3ffffff0000000000");
  });

  test("in a map of another implementation", () => {
    const value = { a: 2 ** 52, b: [-(2 ** 40)] };
    expect(readValue(new Reader(encode(value)))).toEqual(new Map(Object.entries(value)));
    expect(decode(written(value, "new"))).toEqual(value);
  });
});

test("a message with a payload of more than 64 KiB", () => {
  const codec = createCodec({ compression: false });
  const ack = { type: 2, seqNo: 1, payload: lcgBytes(5, 0x1_2345) } as const;
  const image = codec.encodeStream(ack, true);
  expect(hex(image)).toContain("db00012345");
  const read = readAll(codec, image) as typeof ack;
  expect(Buffer.compare(read.payload, ack.payload)).toBe(0);
});

test("a map keeps its order, with numbers and texts as keys", () => {
  const map = new Map<string | number, MsgpackInput>([
    ["b", 1],
    [-2, [0n, 5n]],
    ["a", null],
  ]);
  expect(hex(written(map, "old"))).toBe("83a16201fe920005a161c0");
});

test("long texts that are not ASCII, also with malformed bytes at the end", () => {
  for (const letter of ["é", "語", "😀"]) {
    const long = letter.repeat(3000);
    const image = encodeUtf8(long);
    expect(readUtf8(image, 0, image.length)).toBe(long);
    expect(readUtf8(image, 0, image.length - 1)).toBeUndefined();
    expect(readUtf8Lossy(image, 0, image.length - 1)).toBe(`${long.slice(0, -letter.length)}\ufffd`);
  }
});

describe("compressed messages", () => {
  const encoder = new LzwEncoder();
  const decoder = new LzwDecoder();
  const restored = (plain: Uint8Array) => {
    const packed = new ByteBuffer();
    encoder.encode(plain, 0, plain.length, packed, 1e6);
    const out = new ByteBuffer();
    return decoder.decode(packed.bytes, 0, packed.length, out, 1e6) ?? hex(out.bytes.subarray(0, out.length));
  };

  test("end correctly where their last code begins a wider one, or fills the table", () => {
    // No two neighbours occur twice, so that each byte is a code of its own.
    const pairs = new Uint8Array(4200);
    for (let i = 0; i < pairs.length; i++) pairs[i] = i % 2 === 0 ? i >> 8 : (i >> 1) & 0xff;
    for (const width of [512, 1024, 2048, 4095]) {
      for (let length = width - 262; length <= width - 250; length++) {
        const plain = pairs.subarray(0, length);
        expect(restored(plain), `${length}`).toBe(hex(plain));
      }
    }
  });

  test("of more than 64 KiB have a longer header", () => {
    const plain = lcgBytes(3, 60_000);
    const compressor = new Compressor();
    const length = compressor.compress(plain, 0, plain.length, 100_000);
    expect(length).toBeGreaterThan(65_536 + compressHeaderBytes(0));
    const message = new Uint8Array(length);
    expect(compressor.copyTo(message, 0)).toBe(length);
    const out = new ByteBuffer();
    expect(compressor.decompress(message, 1, length, out, 100_000)).toBeUndefined();
    expect(hex(out.bytes.subarray(0, out.length))).toBe(hex(plain));
    expect([31, 32, 65_535, 65_536].map(compressHeaderBytes)).toEqual([13, 15, 15, 17]);
  });
});
