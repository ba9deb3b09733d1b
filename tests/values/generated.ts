/** Generators of values for property tests. */

import fc from "fast-check";

/** Strings that look like the form of another value. */
const strings = fc.oneof(
  fc.string({ unit: "binary", maxLength: 5 }),
  fc.constantFrom("\0", "\x003", "\0\0", "\x01", "\ud800", "\t", "5", "-7", "1970-01-01T00:00:00.000Z"),
);
/** Few names, so that parts of different kinds share one. */
const names = fc.constantFrom("a", "b", "", "7", "0", "data", "__proto__", "toJSON", "rawJSON");

const few = { maxLength: 3 };
const binary = fc.oneof(
  fc.uint8Array(few).map((bytes) => Buffer.from(bytes)),
  fc.uint8Array(few).map((bytes) => bytes.buffer),
  fc.uint8Array(few).map((bytes) => new DataView(bytes.buffer)),
  fc.int8Array(few),
  fc.uint8ClampedArray(few),
  fc.int16Array(few).map((items) => items.subarray(1)),
  fc.uint16Array(few),
  fc.int32Array(few),
  fc.uint32Array(few),
  fc.float32Array(few),
  fc.float64Array(few),
  fc.bigInt64Array(few),
  fc.bigUint64Array(few),
);

/** Values that JSON holds, or that `JSON.stringify` converts without an error or an empty object. */
const jsonLeaves = fc.oneof(
  strings,
  fc.double(),
  fc.constantFrom(null, true, 0, -0, Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY),
  fc.date({ noInvalidDate: true }),
  fc.constant({ type: "Buffer", data: [1] }),
);

function nestsOf(leaves: fc.Arbitrary<unknown>, hasCollections: boolean): fc.Arbitrary<unknown> {
  return fc.letrec((tie) => {
    const value = tie("value");
    const collections = [
      fc.array(value, few).map((items) => new Set(items)),
      fc.array(fc.tuple(value, value), few).map((entries) => new Map(entries)),
    ];
    return {
      value: fc.oneof(
        { maxDepth: 4 },
        { arbitrary: leaves, weight: 2 },
        fc.array(fc.oneof({ arbitrary: value, weight: 5 }, fc.constant(undefined)), { maxLength: 5 }),
        fc.array(fc.tuple(names, value), { maxLength: 5 }).map(Object.fromEntries),
        ...(hasCollections ? collections : []),
      ),
    };
  }).value;
}

/** Values for which `JSON.stringify` gives the JSON form. */
export const stringifiable = nestsOf(jsonLeaves, false);

/** Values that must arrive equal. */
export const carried = nestsOf(fc.oneof({ arbitrary: jsonLeaves, weight: 3 }, fc.bigInt(), binary), true);

const circular: unknown[] = [];
circular.push({ circular });

const refusedParts = fc.constantFrom<() => unknown>(
  () => new Error("no"),
  () => /a/,
  () => Promise.resolve(),
  () => new WeakMap(),
  () => new URLSearchParams("a=1"),
  () => new Set([1]).values(),
  () => new SharedArrayBuffer(1),
  () => Object(1),
  () => Symbol(),
  () => () => {},
  () => ({ [Symbol()]: 1 }),
  () => 10n ** 4096n,
  () => circular,
  () => Object.defineProperty({}, "broken", { enumerable: true, get: () => JSON.parse("{") }),
);
const holders = fc.constantFrom<(part: unknown, other: unknown) => unknown>(
  (part, other) => [other, part],
  (part, other) => ({ other, part }),
  (part, other) => new Set([other, part]),
  (part, other) => new Map([[part, other]]),
);

/** Values with one part that must be refused. */
export const refused = fc.tuple(holders, refusedParts, carried).map(([hold, part, other]) => hold(part(), other));
