/**
 * Field tables: decoders of MessagePack structures that name each field once, with its type. They follow the rules of
 * `Reader.struct`, and report errors through the reader.
 */
import { noBytes } from "../bytes/byte-buffer.ts";
import { Reader } from "./msgpack-reader.ts";

/** Reads one value. */
export type Field<T> = (reader: Reader) => T;

// ---- single values

export const text: Field<string> = (reader) => reader.text();
/** A text for display: malformed UTF-8 becomes U+FFFD. */
export const lossyText: Field<string> = (reader) => reader.textLossy();
export const bool: Field<boolean> = (reader) => reader.bool();
export const float: Field<number> = (reader) => reader.float();
export const u8: Field<number> = (reader) => reader.uint(0xff);
export const u16: Field<number> = (reader) => reader.uint(0xffff);
export const u32: Field<number> = (reader) => reader.uint(0xffff_ffff);
export const u53: Field<number> = (reader) => reader.uint(Number.MAX_SAFE_INTEGER);
export const u64: Field<bigint> = (reader) => reader.u64();
export const i32: Field<number> = (reader) => reader.int(-0x8000_0000, 0x7fff_ffff);
export const i64: Field<bigint> = (reader) => reader.i64();
/** A copy of the bytes; empty for nil. */
export const bytes: Field<Uint8Array> = (reader) => reader.blobCopy() ?? noBytes;
/** A copy of the bytes; null for nil. */
export const bytesOrNull: Field<Uint8Array | null> = (reader) => reader.blobCopy();
/** A view of the input; null for nil. */
export const viewOrNull: Field<Uint8Array | null> = (reader) => reader.blobView();

/** A value that travels as its index in `values`. */
export function oneOf<T>(values: readonly T[]): Field<T> {
  return (reader) => values[reader.uint(values.length - 1)]!;
}

/** Null for nil. */
export function nullable<T>(field: Field<T>): Field<T | null> {
  return (reader) => (reader.tryNil() ? null : field(reader));
}

/** A value that is not valid makes the reader fail with "field-range". */
export function checked<T>(field: Field<T>, isValid: (value: T) => boolean): Field<T> {
  return (reader) => {
    const value = field(reader);
    if (!isValid(value)) reader.fail("field-range");
    return value;
  };
}

// ---- lists and maps, which are empty for nil

/** @param most a longer list makes the reader fail */
export function list<T>(item: Field<T>, most = Number.POSITIVE_INFINITY): Field<T[]> {
  return (reader) => readItems(reader, reader.array(), most, item);
}

/** A list of which only the first items are kept. The others are read, and must be valid. */
export function firstOf<T>(item: Field<T>, kept: number): Field<T[]> {
  return (reader) => {
    const items: T[] = [];
    for (let left = reader.array(); left > 0 && reader.ok; left--) {
      const value = item(reader);
      if (items.length < kept) items.push(value);
    }
    return items;
  };
}

/**
 * The keys and values of a map, in their order.
 * @param most a larger map makes the reader fail
 */
export function pairs<K, V>(key: Field<K>, value: Field<V>, most = Number.POSITIVE_INFINITY): Field<[K, V][]> {
  const pair: Field<[K, V]> = (reader) => [key(reader), value(reader)];
  return (reader) => readItems(reader, reader.map(), most, pair);
}

/** As `pairs`, in an object. */
export function map<T>(key: Field<string>, value: Field<T>, most?: number): Field<Record<string, T>> {
  const readPairs = pairs(key, value, most);
  // Not by assignment, since a peer may send the key `__proto__`.
  return (reader) => Object.fromEntries(readPairs(reader));
}

function readItems<T>(reader: Reader, count: number, most: number, item: Field<T>): T[] {
  if (count > most) reader.fail("field-range");
  const items: T[] = [];
  for (let i = 0; i < count && reader.ok; i++) items.push(item(reader));
  return items;
}

// ---- structures

/** A row of a table that says more than how to read the field. */
export interface Row<T> {
  readonly read: Field<T>;
  /** The key on the wire. Default: the key in the table, with a capital initial. */
  readonly name?: string;
  /** The value if a message lacks the field. Default: the field is read from nil, which gives Go's zero value. */
  readonly missing?: T;
  /** Combines the values of a key that a message repeats. Default: the last value counts. */
  merge?(earlier: T, later: T): T;
}

/** A list that gets the items of all values if a message repeats its key. */
export function appended<T>(read: Field<T[]>): Row<T[]> {
  return {
    read,
    merge(items, more) {
      for (const item of more) items.push(item);
      return items;
    },
  };
}

/** A field that keeps its value if a message repeats its key with nil. */
export function lastNotNull<T>(read: Field<T | null>): Row<T | null> {
  return { read, merge: (earlier, later) => later ?? earlier };
}

/** Lists the fields in the order of their declaration in Go, which a structure in the form of an array has. */
type Table<T> = { readonly [K in keyof T]-?: Field<T[K]> | Row<T[K]> };

/** Reads a structure into a new object with the keys of the table. */
export function struct<T extends object>(table: Table<T>): Field<T> {
  const keys = Object.keys(table);
  const rows = Object.values<Field<unknown> | Row<unknown>>(table).map(rowOf);
  const names = keys.map((key, i) => rows[i]!.name ?? key.charAt(0).toUpperCase() + key.slice(1));
  return (reader) => {
    const found: unknown[] = new Array(keys.length);
    reader.struct(names, (i) => {
      const { read, merge } = rows[i]!;
      found[i] = merge && i in found ? merge(found[i], read(reader)) : read(reader);
    });
    const value: Record<string, unknown> = {};
    for (let i = 0; i < keys.length; i++) value[keys[i]!] = i in found ? found[i] : missingValue(rows[i]!, reader);
    return value as T;
  };
}

/** Like `struct` with a single field, whose value is the result. */
export function only<T>(name: string, row: Field<T> | Row<T>): Field<T> {
  const readStruct = struct<{ value: T }>({ value: { ...rowOf(row), name } });
  return (reader) => readStruct(reader).value;
}

function rowOf<T>(row: Field<T> | Row<T>): Row<T> {
  return typeof row === "function" ? { read: row } : row;
}

const nil = Uint8Array.of(0xc0);

/** A field that refuses nil is required: `reader` fails. */
function missingValue(row: Row<unknown>, reader: Reader): unknown {
  if ("missing" in row) return row.missing;
  const nilReader = new Reader(nil);
  const value = row.read(nilReader);
  if (nilReader.failure !== undefined) reader.fail(nilReader.failure);
  return value;
}

/** The value at `start`. Undefined if it is malformed. */
export function decode<T>(field: Field<T>, message: Uint8Array, start = 0): T | undefined {
  const reader = new Reader(message, start);
  const value = field(reader);
  return reader.ok ? value : undefined;
}
