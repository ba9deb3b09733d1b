/** Tests the stored form of values, and the refusal of those that a key cannot hold. */

import { runInNewContext } from "node:vm";
import fc from "fast-check";
import { expect, test } from "vitest";
import { decodeValue, encodeValue } from "./value-codec.ts";

const refusal = (value: unknown): string => {
  try {
    encodeValue(value);
    return "taken";
  } catch (error) {
    expect(error).toMatchObject({ name: "NodeError", code: "BAD_VALUE", option: "value" });
    const { message } = error as Error;
    expect(message).not.toContain("\n");
    expect(message.length).toBeLessThan(200);
    return message.split("; use ")[0]!;
  }
};

test("JSON values are decoded as they were encoded", () => {
  const values = fc.jsonValue({ maxDepth: 3 });
  fc.assert(
    fc.property(values, (value) => {
      expect(decodeValue(encodeValue(value))).toEqual(value);
    }),
  );
  expect(decodeValue(encodeValue(JSON.parse('{"__proto__":1,"":[]}')))).toEqual(JSON.parse('{"__proto__":1,"":[]}'));
  expect(decodeValue(encodeValue("\ufeffbom"))).toBe("\ufeffbom");
  expect(decodeValue(encodeValue("\ud800"))).toBe("\ud800");
});

test("bytes are decoded as copies of the bytes", () => {
  fc.assert(
    fc.property(fc.uint8Array(), (bytes) => {
      expect(decodeValue(encodeValue(bytes))).toEqual(Buffer.from(bytes));
    }),
  );
  const stored = encodeValue(Buffer.from([1, 2]));
  const read = decodeValue(stored) as Uint8Array;
  expect(read.buffer.byteLength).toBe(2);
  read[0] = 9;
  expect([...stored]).toEqual([0, 1, 2]);
});

test("values of other programs are read as bytes", () => {
  fc.assert(
    fc.property(fc.uint8Array(), (stored) => {
      const value = decodeValue(stored);
      if (stored[0] === undefined || stored[0] > 1) expect(value).toEqual(Buffer.from(stored));
    }),
  );
  for (const broken of [[1], [1, 0x7b], [1, 0x22, 0xff, 0x22]]) {
    expect(decodeValue(Uint8Array.from(broken))).toEqual(Buffer.from(broken));
  }
});

test("values that a key cannot hold are refused, with the path of the part", () => {
  const loop: Record<string, unknown> = { a: [] };
  (loop.a as unknown[]).push({ back: loop });
  let deep: unknown = 1;
  for (let i = 0; i < 300; i++) deep = [deep];
  class Point {
    x = 1;
  }
  expect([undefined, Symbol("x"), () => 1, new Point(), new Error()].map(refusal)).toEqual([
    "value is undefined",
    "value is a symbol",
    "value is a function",
    "value is an instance of Point",
    "value is an instance of Error",
  ]);
  expect(refusal({ first: { a: [1] }, list: [1, { x: /a/ }] })).toBe("value.list[1].x is an instance of RegExp");
  expect(refusal(loop)).toBe("value.a[0].back contains a circular reference");
  expect(refusal(deep)).toMatch(/is nested more than 200 levels deep$/);
  expect(refusal({ [Symbol("s")]: 1 })).toBe("value has a symbol key");
});

test("JSON that is nested too deep is read as bytes", () => {
  const stored = (text: string) => Buffer.from(`\x01${text}`);
  const nested = (depth: number, inside = "") => "[".repeat(depth) + inside + "]".repeat(depth);
  // Parsed values would exhaust the stack of a program that converts them to JSON.
  for (const depth of [201, 30_000]) expect(decodeValue(stored(nested(depth)))).toEqual(stored(nested(depth)));
  const objects = stored(`${'{"a":'.repeat(201)}1${"}".repeat(201)}`);
  expect(decodeValue(objects)).toEqual(objects);
  const text = JSON.stringify("[".repeat(500));
  expect(decodeValue(stored(nested(199, text)))).toEqual(JSON.parse(nested(199, text)));
  expect(decodeValue(stored(nested(200)))).toEqual(JSON.parse(nested(200)));
  const flat = `[${"[],".repeat(300)}"\\"]",{}]`;
  expect(decodeValue(stored(flat))).toEqual(JSON.parse(flat));
});

test("the JSON form of bytes and maps counts towards the depth, so that no accepted value is read as bytes", () => {
  const nested = (depth: number, inner: unknown): unknown => (depth === 0 ? inner : [nested(depth - 1, inner)]);
  for (const inner of [Buffer.of(1), new Map([[1, 2]])]) {
    expect(decodeValue(encodeValue(nested(198, inner)))).toEqual(nested(198, inner));
    expect(refusal(nested(199, inner))).toMatch(/is nested more than 200 levels deep$/);
  }
  expect(decodeValue(encodeValue(nested(200, new Date(1))))).toEqual(nested(200, new Date(1)));
});

test("properties that are undefined are left out, as in JSON", () => {
  expect(decodeValue(encodeValue({ cpu: 1, note: undefined, list: [{ x: undefined }] }))).toEqual({
    cpu: 1,
    list: [{}],
  });
});

test("an object may occur twice, and plain objects of other realms are accepted", () => {
  const twice = { n: 1 };
  expect(decodeValue(encodeValue([twice, twice]))).toEqual([{ n: 1 }, { n: 1 }]);
  expect(decodeValue(encodeValue(runInNewContext("({ list: [1] })")))).toEqual({ list: [1] });
  expect(decodeValue(encodeValue(Object.assign(Object.create(null), { a: 1 })))).toEqual({ a: 1 });
});

test("each property is read once, so that the stored value is the checked one", () => {
  let reads = 0;
  const value = {
    get once() {
      return reads++ === 0 ? [1] : undefined;
    },
  };
  expect(decodeValue(encodeValue(value))).toEqual({ once: [1] });
});

test("a value whose getter throws is refused in one line, with the cause", () => {
  const cause = new Error("not\ntoday");
  const value = {
    list: [
      {
        get part(): never {
          throw cause;
        },
      },
    ],
  };
  expect(refusal(value)).toBe("value.list[0].part cannot be read: not today");
  expect(() => encodeValue(value)).toThrow(expect.objectContaining({ cause }));
  const behind = new Proxy({}, { ownKeys: () => [].at(1)! });
  expect(refusal(behind)).toMatch(/^value cannot be read/);
  expect(refusal({ "two\nlines": Symbol() })).toBe("value.two lines is a symbol");
});

test("bytes of another realm are bytes", () => {
  expect(decodeValue(encodeValue(runInNewContext("new Uint8Array([1, 2])")))).toEqual(Buffer.of(1, 2));
});

test("values that are too large are refused without being read completely", () => {
  const code = (value: unknown, most: number) => {
    try {
      return encodeValue(value, most).length;
    } catch (error) {
      return (error as { code: string }).code;
    }
  };
  // Sixty lists, each twice in the next: 2^60 parts.
  let lists: unknown[] = [];
  for (let i = 0; i < 60; i++) lists = [lists, lists];
  expect(code(lists, 10_000)).toBe("VALUE_TOO_LARGE");
  fc.assert(
    fc.property(fc.oneof(fc.jsonValue(), fc.uint8Array()), (value) => {
      const { length } = encodeValue(value);
      expect([code(value, length), code(value, length - 1)]).toEqual([length, "VALUE_TOO_LARGE"]);
    }),
  );
});
