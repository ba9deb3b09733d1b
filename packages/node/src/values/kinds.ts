/** The kinds of value that JSON lacks. Each travels as a JSON form, from which the receiver restores it. */

import { types } from "node:util";

export interface Kind {
  /** The number in a mark. Stored values contain it, so it never changes. */
  readonly code: number;
  /** Whether a part of the JSON can be a form of this kind. Reads no items or properties, because those may have kinds of their own. */
  fits(form: unknown): boolean;
  /** @throws for a malformed form */
  restore(form: unknown): unknown;
}

/** Most digits of a `bigint`. The time of a conversion grows faster than their number. */
export const MAX_DIGITS = 4096;
const INTEGER = new RegExp(`^-?\\d{1,${MAX_DIGITS}}$`);
const ISO_DATE = /^(\d{4}|[+-]\d{6})-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/;

/** All kinds, by their code. */
export const kindsByCode: Kind[] = [];

function define<Form>(code: number, fits: (form: unknown) => form is Form, restore: (form: Form) => unknown): Kind {
  kindsByCode[code] = { code, fits, restore };
  return kindsByCode[code];
}

const isNull = (form: unknown) => form === null;
const isZero = (form: unknown): form is 0 => form === 0;
const isDate = (form: unknown): form is string => typeof form === "string" && ISO_DATE.test(form);
const isInteger = (form: unknown): form is string => typeof form === "string" && INTEGER.test(form);
const isObject = (form: unknown): form is object => typeof form === "object" && form !== null && !Array.isArray(form);
const isAnything = (_form: unknown): _form is unknown => true;

export const kinds = {
  json: define(0, isAnything, (form) => form),
  date: define(1, isDate, (text) => new Date(text)),
  invalidDate: define(2, isNull, () => new Date(Number.NaN)),
  undefined: define(3, isNull, () => undefined),
  nan: define(4, isNull, () => Number.NaN),
  infinity: define(5, isNull, () => Number.POSITIVE_INFINITY),
  negativeInfinity: define(6, isNull, () => Number.NEGATIVE_INFINITY),
  negativeZero: define(7, isZero, () => -0),
  bigint: define(8, isInteger, BigInt),
  set: define(9, Array.isArray, (items) => new Set(items)),
  map: define(10, Array.isArray, (entries) => new Map(entries.map(checkEntry))),
};

const views = [
  DataView,
  Int8Array,
  Uint8ClampedArray,
  Int16Array,
  Uint16Array,
  Int32Array,
  Uint32Array,
  Float32Array,
  Float64Array,
  BigInt64Array,
  BigUint64Array,
] as readonly (new (
  buffer: ArrayBuffer,
) => ArrayBufferView)[];

/** The kinds whose form is their bytes, by `Symbol.toStringTag`. */
export const binaryKinds: ReadonlyMap<string, Kind> = new Map([
  ["Uint8Array", define(11, isObject, (form) => Buffer.from(bytesIn(form)))],
  ["ArrayBuffer", define(12, isObject, bytesIn)],
  ...views.map((View, i) => [View.name, define(13 + i, isObject, (form) => new View(bytesIn(form)))] as const),
]);

/** The JSON form of bytes in Node.js, which `Buffer.from` accepts. */
export function bytesAsJson(bytes: Uint8Array): object {
  return Buffer.prototype.toJSON.call(bytes);
}

/** A copy of the bytes. A typed array's constructor would take any other form for a size, and allocate that. */
function bytesIn(form: object): ArrayBuffer {
  if (types.isUint8Array(form)) return new Uint8Array(form).buffer;
  const { data } = form as { data?: unknown };
  const isByte = (item: unknown) => typeof item === "number" && item === (item & 0xff);
  if (!Array.isArray(data) || !data.every(isByte)) throw new TypeError("bytes must be an array of numbers up to 255");
  return new Uint8Array(data).buffer;
}

function checkEntry(entry: unknown): [unknown, unknown] {
  if (!Array.isArray(entry) || entry.length !== 2) throw new TypeError("a map's entry must be a key and a value");
  return entry as [unknown, unknown];
}
