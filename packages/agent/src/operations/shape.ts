/**
 * Shapes: descriptions of the inputs and outputs of operations. A shape reads and writes its MessagePack form for the RPC, and writes its
 * JSON form for HTTP. Its schema is plain data, so that only the HTTP server loads a library for validation.
 */
import type { MsgpackInput, Reader } from "@hearsay/wire";
import { Refusal } from "./refusal.ts";

/** `R` is the value that the receiver gets, `W` the value that the sender gives. */
interface Typed<R, W> {
  /** Exists only for the compiler. */
  readonly types?: { readonly read: R; readonly written: W };
}

type JsonType =
  | { readonly kind: "text" | "base64" | "flag" | "true" | "number" | "whole" | "positive" | "safe" | "any" | "octets" }
  | { readonly kind: "choice"; readonly words: readonly string[] }
  | { readonly kind: "list" | "nullable"; readonly of: Shape }
  | { readonly kind: "struct"; readonly fields: Fields };

export interface Shape<R = unknown, W = R> extends Typed<R, W> {
  readonly type: JsonType;
  /** For the OpenAPI document and the types of `hearsay/client`: a phrase or sentence. */
  readonly description?: string | undefined;
  /** Name of the schema in the OpenAPI document. Default: none, and each route has a copy. */
  readonly name?: string;
  /** Name of the field in the RPC. Default: its key with a capital initial. */
  readonly rpcName?: string;
  /** The only protocol that has the field. */
  readonly only?: Protocol;
  readonly isOptional?: true;
  /** Invalid MessagePack makes the reader fail. A value that the client should be told about throws Refusal. */
  read(reader: Reader): R;
  /** The value of a field that an RPC message does not have. With `isOptional`, also the default of HTTP. */
  missing(): R;
  /** Undefined: the field is left out. */
  write(value: W): MsgpackInput;
  json(value: W): unknown;
}

type Protocol = "rpc" | "http";

/** A field that has several fields on the wire, and other ones in each protocol. */
export interface Compound<R = unknown, W = R> extends Typed<R, W>, Readonly<Record<Protocol, Parts<R, W>>> {}

interface Parts<R, W> {
  readonly fields: Readonly<Record<string, Shape>>;
  join(parts: Plain): R;
  split(value: W): Plain;
}

export type Fields = Readonly<Record<string, Shape | Compound>>;
type Plain = Readonly<Record<string, unknown>>;

export type ReadOf<S extends Typed<unknown, unknown>> = NonNullable<S["types"]>["read"];
type WrittenOf<S extends Typed<unknown, unknown>> = NonNullable<S["types"]>["written"];
export type Read<F extends Fields> = Loose<{ [K in keyof F]: ReadOf<F[K]> }, never>;
export type Written<F extends Fields> = Loose<{ [K in keyof F]: WrittenOf<F[K]> }, undefined>;
/** Fields that can be undefined become optional. */
type Loose<T, Absent> = { readonly [K in keyof T as undefined extends T[K] ? never : K]: T[K] } & {
  readonly [K in keyof T as undefined extends T[K] ? K : never]?: Exclude<T[K], undefined> | Absent;
};

// ---- single values

function simple<T extends MsgpackInput>(type: JsonType, read: (reader: Reader) => T, missing: T) {
  const same = (value: T) => value;
  return (description?: string): Shape<T> => ({
    type,
    description,
    read,
    missing: () => missing,
    write: same,
    json: same,
  });
}

const readWhole = (reader: Reader) => reader.uint(Number.MAX_SAFE_INTEGER);

export const text = simple<string>({ kind: "text" }, (reader) => reader.text(), "");
export const flag = simple<boolean>({ kind: "flag" }, (reader) => reader.bool(), false);
/** A number that can have a fraction. */
export const number = simple({ kind: "number" }, (reader) => reader.float(), Number.NaN);
/** A whole number that is not negative. */
export const whole = simple<number>({ kind: "whole" }, readWhole, 0);
/** A whole number from 1. The RPC also accepts 0. */
export const positive = simple<number>({ kind: "positive" }, readWhole, 0);
/** A whole number with a sign. The RPC accepts 64 bits, HTTP 53. */
export const signed = simple<number>({ kind: "safe" }, (reader) => Number(reader.i64()), 0);

const NO_BYTES: Uint8Array = new Uint8Array(0);
/** Only for the RPC. */
export const bytes = simple({ kind: "any" }, (reader) => reader.blobCopy() ?? NO_BYTES, NO_BYTES);

/** The whole body of an HTTP request, as it arrives. The operation limits its length. Other fields are then in the query string. */
export const octets = () => ({ ...bytes(), type: { kind: "octets" } }) as Shape as Shape<AsyncIterable<Uint8Array>>;

/** A whole number of any size, as decimal text. */
export function decimal(description?: string): Shape<bigint> {
  const read = (reader: Reader) => {
    const digits = reader.text();
    // 80 digits are more than any sum needs. A limit keeps BigInt fast.
    if (/^-?\d{1,80}$/.test(digits)) return BigInt(digits);
    reader.fail("field-range");
    return 0n;
  };
  return { type: { kind: "text" }, description, read, missing: () => 0n, write: String, json: String };
}

/** A time of an answer: ms since 1970 in the RPC, ISO 8601 in HTTP. */
export function time(description?: string): Shape<Date> {
  return {
    type: { kind: "text" },
    description,
    read(reader) {
      const date = new Date(reader.float());
      if (Number.isNaN(date.getTime())) reader.fail("field-range");
      return date;
    },
    missing: () => new Date(0),
    write: (date) => date.getTime(),
    json: (date) => date.toISOString(),
  };
}

/** @param other gives the value for any other word in the RPC, such as one of a newer agent. Default: it throws Refusal */
export function choice<const Word extends string>(
  words: readonly Word[],
  description?: string,
  other = (word: string): NoInfer<Word> => {
    throw new Refusal(400, "BAD_REQUEST", `expected one of ${words.join(", ")}, received "${word}"`);
  },
): Shape<Word> {
  const find = (word: string) => words.find((known) => known === word) ?? other(word);
  const shape = simple({ kind: "choice", words }, (reader) => find(reader.text()), words[0]!)(description);
  return { ...shape, missing: () => find("") };
}

// ---- fields that may be missing

/** @param absent stands for undefined in the RPC. Default: the field is left out */
export function optional<R extends W, W>(
  shape: Shape<R, W>,
  absent?: "" | 0 | null,
): Shape<R | undefined, W | undefined> {
  return {
    ...shape,
    isOptional: true,
    read(reader) {
      const { offset } = reader;
      if (reader.tryNil() || (absent === "" && reader.blobHead() <= 0) || (absent === 0 && reader.float() === 0)) {
        return undefined;
      }
      reader.offset = offset;
      return shape.read(reader);
    },
    missing: () => undefined,
    write: (value) => (value === undefined ? absent : shape.write(value)),
  };
}

export function withDefault<T>(shape: Shape<T>, fallback: NoInfer<T>): Shape<T, T | undefined> {
  return {
    ...shape,
    isOptional: true,
    read: (reader) => (reader.tryNil() ? fallback : shape.read(reader)),
    missing: () => fallback,
    write: (value) => shape.write(value ?? fallback),
  };
}

/**
 * The field `scope` of an input. In the RPC each scope has a command of its own, such as `counter-add-all`: an agent of an earlier
 * version would ignore a field, and work in its zone.
 */
export function scope<const Word extends string>(words: readonly ["zone", ...Word[]], description: string) {
  return { ...withDefault(choice<Word | "zone">(words, description), "zone"), only: "http" } as const;
}

// ---- several values

export function list<R, W>(of: Shape<R, W>, description?: string): Shape<readonly R[], readonly W[]> {
  return {
    type: { kind: "list", of },
    description,
    read(reader) {
      const items: R[] = [];
      const count = reader.array();
      for (let i = 0; i < count && reader.ok; i++) items.push(of.read(reader));
      return items;
    },
    missing: () => [],
    write: (items) => items.map((item) => of.write(item)),
    json: (items) => items.map((item) => of.json(item)),
  };
}

/** Only the declared fields of a value reach the client. JSON has them in the order of the value. */
export function struct<F extends Fields>(fields: F, description?: string): Shape<Read<F>, Written<F>> {
  const parts = partsOf(fields, "rpc");
  const names = parts.map(([key, { rpcName }]) => rpcName ?? key.charAt(0).toUpperCase() + key.slice(1));
  const complete = (found: Record<string, unknown>) => {
    for (const [key, shape] of parts) found[key] ??= shape.missing();
    return joined(fields, "rpc", found) as Read<F>;
  };
  return {
    type: { kind: "struct", fields },
    description,
    read(reader) {
      const found: Record<string, unknown> = {};
      reader.struct(names, (at) => {
        found[parts[at]![0]] = parts[at]![1].read(reader);
      });
      return (reader.ok ? complete(found) : found) as Read<F>;
    },
    missing: () => complete({}),
    write(value: Plain) {
      const given = { ...value };
      for (const [key, field] of Object.entries(fields))
        if ("rpc" in field) Object.assign(given, field.rpc.split(value[key]));
      const written = parts.map(([key, shape], at) => [names[at], shape.write(given[key])]);
      return Object.fromEntries(written.filter(([, part]) => part !== undefined));
    },
    json(value: Plain) {
      const json: Record<string, unknown> = {};
      for (const [key, item] of Object.entries(value)) {
        const field = fields[key];
        if (field === undefined || item === undefined) continue;
        if ("http" in field) Object.assign(json, field.http.split(item));
        else if (field.only !== "rpc") json[key] = field.json(item);
      }
      return json;
    },
  };
}

/** The fields that a message of this protocol has. */
export function partsOf(fields: Fields, protocol: Protocol): (readonly [key: string, shape: Shape])[] {
  return Object.entries(fields).flatMap(([key, field]) => {
    if ("rpc" in field) return Object.entries(field[protocol].fields);
    return (field.only ?? protocol) === protocol ? [[key, field] as const] : [];
  });
}

/** The value of `fields`, from the values of their parts. */
export function joined(fields: Fields, protocol: Protocol, parts: Plain): Plain {
  const value: Record<string, unknown> = {};
  for (const [key, field] of Object.entries(fields)) {
    const item = "rpc" in field ? field[protocol].join(parts) : parts[key];
    if (item !== undefined) value[key] = item;
  }
  return value;
}

/** The form of a compound field in one protocol. `join` gets the other fields of the message, too. */
export function parts<F extends Readonly<Record<string, Shape>>, R, W = R>(
  fields: F,
  join: (parts: Read<F>) => R,
  split: (value: W) => Written<F>,
): Parts<R, W> {
  return { fields, join, split };
}

/** In the RPC, the value is the text of a JSON document, whose form the receiver does not check. */
export function jsonText<R, W>(shape: Shape<R, W>, revive = (parsed: R) => parsed): Shape<R, W> {
  return { ...shape, read: (reader) => revive(parseJson(reader.text()) as R), write: (value) => JSON.stringify(value) };
}

/** @throws Refusal */
export function parseJson(json: string): unknown {
  try {
    return JSON.parse(json);
  } catch (error) {
    throw new Refusal(400, "BAD_JSON", (error as Error).message);
  }
}
