/** The text of a value: its JSON form, its size, and the refusal of malformed marks. */

import { deepStrictEqual } from "node:assert";
import { runInNewContext } from "node:vm";
import fc from "fast-check";
import { expect, onTestFinished, test } from "vitest";
import * as requests from "../../packages/features/src/requests/node/value-codec.ts";
import { decodeText } from "../../packages/node/src/values/decode.ts";
import { encodeText, jsonFormOf } from "../../packages/node/src/values/encode.ts";
import { carried, stringifiable } from "./generated.ts";

const encode = (value: unknown) => encodeText(value, { rules: "data", maxBytes: 1e7, maxDepth: 200 });
const decode = (text: string) => decodeText(text, 200);

test("generated values are decoded equal, with and without blocks", () => {
  const property = fc.property(fc.array(carried), (value) => {
    deepStrictEqual(decode(encode(value)), value);
    deepStrictEqual(requests.decodeValue(requests.encodeValue(value, 1e7)), value);
    deepStrictEqual(JSON.parse(encode(value)), JSON.parse(JSON.stringify(jsonFormOf(value))));
  });
  fc.assert(property, { numRuns: 300 });
});

test("the text is that of JSON.stringify and white space, and plain JSON has no white space", () => {
  const property = fc.property(stringifiable, (value) => {
    const json = JSON.stringify(value);
    expect(encode(value).trimEnd()).toBe(json);
    expect(encode(JSON.parse(json))).toBe(json);
    expect(requests.encodeValue(JSON.parse(json), 1e7).toString()).toBe(json);
  });
  fc.assert(property, { numRuns: 300 });
});

test("a stored sample of each kind keeps its meaning", () => {
  const views = [DataView, Int8Array, Uint8ClampedArray, Int16Array, Uint16Array, Int32Array, Uint32Array];
  const wideViews = [Float32Array, Float64Array, BigInt64Array, BigUint64Array];
  const empty = new ArrayBuffer(0);
  const value = [
    ...[new Date(0), "1970-01-01T00:00:00.000Z", undefined, Number.NaN, 1 / 0, -1 / 0, -0, 5n],
    ...[new Set([1]), new Map([[1, 2]]), Buffer.of(1), empty],
    ...[...views, ...wideViews].map((View) => Reflect.construct(View, [empty])),
  ];
  const json =
    '["1970-01-01T00:00:00.000Z","1970-01-01T00:00:00.000Z",null,null,null,null,0,"5",[1],[[1,2]],' +
    `{"type":"Buffer","data":[1]}${',{"type":"Buffer","data":[]}'.repeat(12)}]`;
  const marks = "1001 0 10 11 12 20 21 22 100 1101 0 2102 110 111 112 120 121 122 200 201 202 210 211 212 ";
  const text = json + marks.replace(/./g, (digit) => ({ 0: " ", 1: "\n", 2: "\r" })[digit] ?? "\t");
  expect(encode(value)).toBe(text);
  deepStrictEqual(decode(text), value);
  expect(decode("null\r\t")).toEqual(new Date(Number.NaN));
  expect(encode(new Date(Number.NaN))).toBe("null\r\t");
});

test("the marks of rows do not grow with their number", () => {
  const rows = Array.from({ length: 2000 }, (_, id) => ({
    id,
    createdAt: new Date(id),
    deletedAt: id % 3 === 0 ? new Date(id) : null,
    importedAt: new Date(id).toISOString(),
    history: [new Date(id), "created", null],
  }));
  expect(encode(rows).length - JSON.stringify(rows).length).toBeLessThan(20);
  deepStrictEqual(decode(encode(rows)), rows);
});

test("values of another realm keep their kinds", () => {
  const source = "[new Date(0), new Set([1]), new Map([[1, 2]]), Int16Array.of(300), { a: 1 }]";
  const expected = [new Date(0), new Set([1]), new Map([[1, 2]]), Int16Array.of(300), { a: 1 }];
  deepStrictEqual(decode(encode(runInNewContext(source))), expected);
});

test("a program's replacement of the toJSON of all dates decides", () => {
  const { toJSON } = Date.prototype;
  Date.prototype.toJSON = () => "replaced";
  onTestFinished(() => void (Date.prototype.toJSON = toJSON));
  expect(encode([new Date(0)])).toBe('["replaced"]');
});

test("a proxy that lists its keys in an order of its own keeps its kinds", () => {
  const fields = { 1: "5", 2: 6n };
  deepStrictEqual(decode(encode(new Proxy(fields, { ownKeys: () => ["2", "1"] }))), fields);
});

test.each<[kind: unknown, form: string]>([
  [new Float64Array(), '"200000000"'],
  [new Float64Array(), "200000000"],
  [new Float64Array(), '{"length":200000000}'],
  [new Float64Array(), '{"data":200000000}'],
  [new Float64Array(), '{"data":{"length":200000000}}'],
  [new Float64Array(), '{"data":[1]}'],
  [new ArrayBuffer(0), '{"data":[256]}'],
  [new Set(), '"ab"'],
  [new Map(), '[{"0":1}]'],
  [new Date(0), '"yesterday"'],
  [1n, '"0x10"'],
  [1n, `"${"9".repeat(4097)}"`],
  [[1n], "[]"],
])("the mark of %o is refused after a form that does not fit (%#)", (kind, form) => {
  const text = encode(kind);
  expect(() => decode(form + text.slice(text.trimEnd().length))).toThrow();
});
