import fc from "fast-check";
import { expect, test } from "vitest";
import { decodeValue, encodeValue } from "./value-codec.ts";

const encode = (value: unknown) => encodeValue(value, 1e6, "json");
/** By the rules of JSON, which Socket.IO and the messages of features follow. */
const copy = (value: unknown) => decodeValue(encode(value));
const badValue = expect.objectContaining({ code: "BAD_VALUE" });
const nested = (depth: number, inner: unknown): unknown => (depth === 0 ? inner : [nested(depth - 1, inner)]);

test("values with bytes at any depth, and strings that look like marks, arrive unchanged", () => {
  const text = fc.oneof(fc.string(), fc.constantFrom("\0", "\x003", "\0\0", "__proto__", "toJSON", "7", "\ud800"));
  const bytes = fc.uint8Array().map((one) => Buffer.from(one));
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 4 },
      fc.oneof(text, bytes, fc.integer(), fc.boolean(), fc.constant(null)),
      fc.array(tie("value"), { maxLength: 4 }),
      fc.array(fc.tuple(text, tie("value")), { maxLength: 4 }).map(Object.fromEntries),
    ),
  }));
  fc.assert(
    fc.property(value, (one) => void expect(copy(one)).toEqual(one)),
    { numRuns: 500 },
  );
});

test("plain JSON is its text, and other values follow the rules of JSON.stringify", () => {
  expect(encode({ a: [1, "\0"] }).toString()).toBe('{"a":[1,"\\u0000"]}');
  expect(copy(undefined)).toBeUndefined();
  const odd = {
    date: new Date(0),
    none: undefined,
    list: [undefined, Number.NaN, -0, () => {}, Symbol()],
    boxed: Object("\x001"),
    lossy: [new Set([1]), new Map([[1, 2]]), new Error("a"), { run() {}, [Symbol()]: 1 }],
  };
  const plain = JSON.parse(JSON.stringify(odd));
  expect(copy(odd)).toEqual(plain);
  expect(copy([odd, Buffer.of(1)])).toEqual([plain, Buffer.of(1)]);
});

test.each<[string, unknown]>([
  [
    "returns its object",
    {
      x: 1,
      toJSON() {
        return this;
      },
    },
  ],
  ["returns an object with a toJSON", { toJSON: () => ({ x: 1, toJSON: () => 2 }) }],
  ["returns a date", { toJSON: () => new Date(0) }],
  ["returns nothing", { toJSON() {} }],
  ["returns a mark", { toJSON: () => "\x001" }],
  ["reads its key", { field: { toJSON: (key: string) => key }, list: [{ toJSON: (key: string) => key }] }],
  ["belongs to an array", Object.assign([1], { toJSON: () => "array" })],
  ["belongs to a function", Object.assign(() => {}, { toJSON: () => "function" })],
  ["hides a cycle", Object.assign(Object.create({ toJSON: () => 1 }), { cycle: globalThis })],
  ["is missing, and the prototype has a cycle", Object.create({ cycle: globalThis })],
  ["is missing in a boxed symbol", Object(Symbol())],
])("a value arrives as in JSON if its toJSON %s", (_, item) => {
  const text = JSON.stringify(item);
  const holder = JSON.parse(JSON.stringify({ item }));
  expect(copy(item)).toStrictEqual(text && JSON.parse(text));
  expect(copy({ item })).toStrictEqual(holder);
  expect(copy({ item, bytes: Buffer.of(1) })).toStrictEqual({ ...holder, bytes: Buffer.of(1) });
});

test("toJSON runs once", () => {
  let calls = 0;
  expect(copy([{ toJSON: () => ++calls }, Buffer.of(1)])).toEqual([1, Buffer.of(1)]);
});

test("all kinds of bytes arrive as Buffers that share no memory with the input", () => {
  const source = Uint8Array.of(1, 2, 3, 4);
  const encoded = encode([source.buffer, new DataView(source.buffer, 1, 2), { toJSON: () => source.subarray(3) }]);
  source.fill(0);
  const decoded = decodeValue(new Uint8Array(encoded.buffer, encoded.byteOffset, encoded.length));
  encoded.fill(0);
  expect(decoded).toEqual([Buffer.of(1, 2, 3, 4), Buffer.of(2, 3), Buffer.of(4)]);
});

test("a key __proto__ stays an own property", () => {
  const decoded = copy(Object.fromEntries([["__proto__", Buffer.of(1)]])) as object;
  expect(Object.getPrototypeOf(decoded)).toBe(Object.prototype);
  expect(Object.entries(decoded)).toEqual([["__proto__", Buffer.of(1)]]);
});

test("cycles, deep nesting and BigInt are refused", () => {
  const cycle: Record<string, unknown> = {};
  Object.assign(cycle, { a: cycle, b: cycle });
  for (const value of [cycle, [Buffer.of(1), cycle], nested(501, 1), 1n]) expect(() => encode(value)).toThrow(badValue);
  expect(copy(nested(499, Buffer.of(1)))).toEqual(nested(499, Buffer.of(1)));
});

test.each(['"\\u00009"', '"\\u0000-1"', '"\\u0000x"', '"\\u00000.5"', "{", "[".repeat(9999) + "]".repeat(9999)])(
  "malformed input %# is refused",
  (text) => {
    const bytes = Buffer.concat([Buffer.alloc(5), Buffer.from(text), Buffer.of(1)]);
    bytes.writeUInt32BE(text.length, 1);
    expect(() => decodeValue(bytes)).toThrow(badValue);
  },
);
