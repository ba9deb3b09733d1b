import { describe, expect, it } from "vitest";
import { FixedReader, FixedWriter } from "./fixed-width.ts";

const hex = "01 0203 fffffffe 010203040506 3fc00000 bff8000000000000 02c3a9 00020708";
const message = Uint8Array.from(Buffer.from(hex.replaceAll(" ", ""), "hex"));

function readMessage(reader: FixedReader) {
  const numbers = [reader.u8(), reader.u16(), reader.i32(), reader.u48(), reader.f32(), reader.f64()];
  return [...numbers, reader.text(), [...reader.block("u16")]];
}

describe("FixedWriter", () => {
  it.each([0, 5, message.length, 64])("writes big-endian fields into an expected length of %i", (expectedBytes) => {
    const writer = new FixedWriter(expectedBytes).u8(1).u16(0x0203).u32(-2).u48(0x0102_0304_0506);
    writer.f32(1.5).f64(-1.5).text("é").block("u16", Uint8Array.of(7, 8));
    expect(writer.finish()).toEqual(message);
  });
});

describe("FixedReader", () => {
  it("reads each type, and leaves extra bytes", () => {
    const reader = new FixedReader(Uint8Array.of(0, 0, ...message, 9).subarray(1), 1);
    expect(readMessage(reader)).toEqual([1, 0x0203, -2, 0x0102_0304_0506, 1.5, -1.5, "é", [7, 8]]);
    expect([reader.ok, reader.remaining, [...reader.rest()]]).toEqual([true, 1, [9]]);
    expect(new FixedReader(message, 3).u32()).toBe(0xffff_fffe);
  });

  it("fails for each truncation of a message", () => {
    for (let length = 0; length < message.length; length++) {
      const reader = new FixedReader(message.subarray(0, length));
      readMessage(reader);
      expect([reader.ok, reader.remaining]).toEqual([false, 0]);
    }
  });

  it("returns zero values after a failed check", () => {
    const reader = new FixedReader(message);
    reader.check(false);
    reader.check(true);
    expect(readMessage(reader)).toEqual([0, 0, 0, 0, 0, 0, "", []]);
    expect(reader.ok).toBe(false);
  });

  it.each<[string, number[], (reader: FixedReader) => unknown]>([
    ["malformed UTF-8", [1, 0xff], (reader) => reader.text()],
    ["an empty name", [0], (reader) => reader.name()],
    ["a block above its limit", [2, 1, 2], (reader) => reader.block("u8", 1)],
    ["a block that is longer than the message", [0xff, 0xff, 0xff, 0xff, 1], (reader) => reader.block("u32")],
    ["a list above its limit", [2, 1, 2], (reader) => reader.list(() => reader.u8(), 1)],
    ["a list that lacks an item", [3, 1, 2], (reader) => reader.list(() => reader.u8())],
  ])("fails for %s", (_, bytes, read) => {
    const reader = new FixedReader(Uint8Array.from(bytes));
    read(reader);
    expect(reader.ok).toBe(false);
  });

  it("accepts a list and a block at their limits", () => {
    const reader = new FixedReader(Uint8Array.of(2, 5, 6, 1, 7));
    expect([reader.list(() => reader.u8(), 2), [...reader.block("u8", 1)], reader.ok]).toEqual([[5, 6], [7], true]);
  });

  it("copies out of a Buffer, whose `slice` would share memory", () => {
    const buffer = Buffer.from([1, 2]);
    const copy = new FixedReader(buffer).copy(2);
    buffer.fill(0);
    expect([...copy]).toEqual([1, 2]);
  });
});
