/**
 * Encodes a value as JSON with marks (`marks.ts`), or reports the part that cannot travel. Plain JSON is its text. The encoder
 * copies the value, and reads each property once: a getter can return another value at the second read.
 *
 * Bytes can travel outside the text, as blocks. The string `BLOCK` + length then stands for a block, and a string of the value that
 * begins with `BLOCK` gets a second one.
 */

import { types } from "node:util";
import { NodeError } from "../api/errors.ts";
import { binaryKinds, bytesAsJson, type Kind, kinds, MAX_DIGITS } from "./kinds.ts";
import { type Key, MarkWriter } from "./marks.ts";
import { hasSymbolKey, isPlainJson } from "./plain-json.ts";

export const BLOCK = "\0";

/**
 * - `"data"`: instances of classes are refused.
 * - `"instances"`: an instance arrives as a plain object of its fields.
 * - `"json"`: the lossy rules of `JSON.stringify`, without marks. Typed arrays count as bytes.
 */
export type Rules = "data" | "instances" | "json";

export interface Encoding {
  readonly rules: Rules;
  /** The encoder stops when the value certainly exceeds this size. The caller checks the exact size. */
  readonly maxBytes: number;
  /** Deepest nesting of arrays and objects in the text. */
  readonly maxDepth: number;
  /** Receives the blocks in the order of the text. Without it, bytes get a JSON form. */
  readonly blocks?: Uint8Array[];
}

/** Omitted properties take no space, but time: bytes of the limit for each. So the limit also bounds the time. */
const OMITTED_BYTES = 1 / 8;
/** The prototype of copies, in which `__proto__` is an ordinary key. V8 would make an object without a prototype a hash table. */
const NO_PROPERTIES: object = Object.create(null);
const BIGINT_LIMIT = 10n ** BigInt(MAX_DIGITS);
/** The source text of `Date.prototype.toJSON` in every realm, unless a program has replaced it. */
const NATIVE_TO_JSON = "function toJSON() { [native code] }";

/**
 * Returns the text, which is empty for `undefined`.
 * @throws NodeError BAD_VALUE, VALUE_TOO_LARGE
 */
export function encodeText(value: unknown, encoding: Encoding): string {
  const encoder = new Encoder(encoding);
  const form = encoder.formOf(value);
  return form === undefined ? "" : JSON.stringify(form) + encoder.marks.text;
}

/** The plain JSON that a reader without marks gets for a decoded value. */
export function jsonFormOf(value: unknown): unknown {
  const unlimited = Number.POSITIVE_INFINITY;
  if (isPlainJson(value, unlimited)) return value;
  return new Encoder({ rules: "instances", maxBytes: unlimited, maxDepth: unlimited }).formOf(value);
}

export function tooLarge(maxBytes: number): NodeError {
  return new NodeError("VALUE_TOO_LARGE", `the value exceeds the limit of ${maxBytes} bytes`);
}

class Encoder {
  readonly marks = new MarkWriter();
  readonly #encoding: Encoding;
  readonly #isLossy: boolean;
  /** Lower limit of the encoded size. */
  #bytes = 0;
  /** The arrays and objects that contain the current part, and the key in each. */
  readonly #around: object[] = [];
  readonly #path: Key[] = [];

  constructor(encoding: Encoding) {
    this.#encoding = encoding;
    this.#isLossy = encoding.rules === "json";
  }

  formOf(original: unknown): unknown {
    try {
      const value = this.#converted(original, "");
      return value === undefined ? undefined : this.#part(value, "");
    } catch (error) {
      if (error instanceof NodeError) throw error;
      // An exception of a getter, a proxy or `toJSON`.
      throw this.#refusal(`cannot be read: ${error instanceof Error ? error.message : String(error)}`, error);
    }
  }

  /** The result of the value's `toJSON`, or the value. Bytes, dates and bigints stay, because they have a kind. */
  #converted(value: unknown, key: Key): unknown {
    if (typeof value === "string" || typeof value === "number" || value === null || value === undefined) return value;
    // Programs give `BigInt.prototype` a `toJSON` only because `JSON.stringify` would throw.
    if (typeof value === "bigint" && !this.#isLossy) return value;
    const { toJSON } = value as { toJSON?: unknown };
    const isCalled =
      typeof toJSON === "function" &&
      !ArrayBuffer.isView(value) &&
      (this.#isLossy || !types.isDate(value) || String(toJSON) !== NATIVE_TO_JSON);
    const result = isCalled ? toJSON.call(value, String(key)) : value;
    return this.#isLossy && (typeof result === "function" || typeof result === "symbol") ? undefined : result;
  }

  #part(value: unknown, key: Key): unknown {
    if (typeof value === "string") return this.#string(value, key);
    this.#count(1);
    if (typeof value === "number") return this.#number(value, key);
    if (typeof value === "boolean" || value === null) return this.#marked(key, value, kinds.json);
    if (typeof value === "object") return this.#object(value, key);
    if (value === undefined) return this.#marked(key, null, kinds.undefined);
    if (typeof value !== "bigint" || this.#isLossy) throw this.#refusal(`is a ${typeof value}`);
    if (value >= BIGINT_LIMIT || -value >= BIGINT_LIMIT) throw this.#refusal(`has more than ${MAX_DIGITS} digits`);
    const digits = String(value);
    this.#count(digits.length);
    return this.#marked(key, digits, kinds.bigint);
  }

  #marked<Form>(key: Key, form: Form, kind: Kind): Form {
    if (!this.#isLossy) this.marks.add(key, form, kind);
    return form;
  }

  #string(value: string, key: Key): unknown {
    this.#count(value.length + 2);
    this.#marked(key, value, kinds.json);
    const { blocks } = this.#encoding;
    return blocks && value[0] === BLOCK ? escapedBeside(blocks, value) : value;
  }

  #number(value: number, key: Key): unknown {
    if (Object.is(value, -0)) return this.#marked(key, 0, kinds.negativeZero);
    if (Number.isFinite(value)) return this.#marked(key, value, kinds.json);
    if (Number.isNaN(value)) return this.#marked(key, null, kinds.nan);
    return this.#marked(key, null, value > 0 ? kinds.infinity : kinds.negativeInfinity);
  }

  #object(value: object, key: Key): unknown {
    if (Array.isArray(value)) return this.#items(value, value, key, kinds.json);
    if (Object.getPrototypeOf(value) === Object.prototype) return this.#fields(value, key, false);
    if (isRawJson(value)) return this.#part(JSON.parse(value.rawJSON), key);
    if (ArrayBuffer.isView(value) || types.isAnyArrayBuffer(value)) return this.#binary(value, key);
    if (this.#isLossy) {
      const isBoxed = types.isBoxedPrimitive(value) && !types.isSymbolObject(value);
      return isBoxed ? this.#part(value.valueOf(), key) : this.#fields(value, key, true);
    }
    if (types.isDate(value)) return this.#date(value, key);
    if (types.isSet(value)) return this.#items(value, [...value], key, kinds.set);
    if (types.isMap(value)) return this.#items(value, [...value], key, kinds.map);
    if (isPlain(value)) return this.#fields(value, key, false);
    // Built-in classes such as `Error` and `Promise` have another tag. Their content is not in their fields.
    if (this.#encoding.rules === "instances" && tagOf(value) === "Object") return this.#fields(value, key, true);
    throw this.#refusal(`is ${nameOf(value)}`);
  }

  #date(value: Date, key: Key): unknown {
    if (Number.isNaN(value.getTime())) return this.#marked(key, null, kinds.invalidDate);
    // A subclass may have another format.
    const text = Date.prototype.toISOString.call(value);
    this.#count(text.length);
    return this.#marked(key, text, kinds.date);
  }

  #binary(value: ArrayBufferView | ArrayBufferLike, key: Key): unknown {
    const { blocks, maxDepth } = this.#encoding;
    const bytes = bytesOf(value);
    this.#count(blocks ? bytes.length : 2 * bytes.length);
    // A block arrives as a `Buffer` without a mark.
    const kind = this.#isLossy || (blocks && types.isUint8Array(value)) ? kinds.json : binaryKinds.get(tagOf(value));
    if (!kind) throw this.#refusal(`is ${nameOf(value)}`);
    this.#marked(key, bytes, kind);
    if (blocks) {
      blocks.push(bytes);
      return BLOCK + bytes.length;
    }
    // The JSON form is an array in an object.
    if (this.#around.length + 2 > maxDepth) throw this.#tooDeep();
    return bytesAsJson(bytes);
  }

  #items(holder: object, items: readonly unknown[], key: Key, kind: Kind): unknown[] {
    const { length } = items;
    // A comma for each item. This refuses a long sparse array before its copy exists.
    this.#count(length);
    const copy = this.#marked<unknown[]>(key, [], kind);
    const depth = this.#enter(holder);
    for (let i = 0; i < length; i++) {
      this.#path[depth] = i;
      copy.push(this.#part(this.#converted(items[i], i), i));
    }
    this.#around.pop();
    return copy;
  }

  #fields(value: object, key: Key, isInstance: boolean): object {
    if (!isInstance && !this.#isLossy && hasSymbolKey(value)) throw this.#refusal("has a symbol key");
    const copy: Record<string, unknown> = this.#marked(key, Object.create(NO_PROPERTIES), kinds.json);
    const depth = this.#enter(value);
    // A proxy may list its keys in another order than the text has them.
    const fields = (types.isProxy(value) ? { ...value } : value) as Record<string, unknown>;
    for (const name of Object.keys(fields)) {
      this.#path[depth] = name;
      const part = this.#converted(fields[name], name);
      // As in JSON, a property that is undefined is omitted. So is a method.
      const isOmitted = part === undefined || (typeof part === "function" && (isInstance || name === "toJSON"));
      this.#count(isOmitted ? OMITTED_BYTES : name.length + 3);
      if (!isOmitted) copy[name] = this.#part(part, name);
    }
    this.#around.pop();
    return copy;
  }

  /** Returns the depth of the holder. */
  #enter(holder: object): number {
    if (this.#around.includes(holder)) throw this.#refusal("contains a circular reference");
    if (this.#around.length >= this.#encoding.maxDepth) throw this.#tooDeep();
    return this.#around.push(holder) - 1;
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes > this.#encoding.maxBytes) throw tooLarge(this.#encoding.maxBytes);
  }

  #tooDeep(): NodeError {
    return this.#refusal(`is nested more than ${this.#encoding.maxDepth} levels deep`);
  }

  #refusal(problem: string, cause?: unknown): NodeError {
    const steps = this.#path.slice(0, this.#around.length);
    const place = `value${steps.map((step) => (typeof step === "number" ? `[${step}]` : `.${step}`)).join("")}`;
    const details = cause === undefined ? { option: "value" } : { option: "value", cause };
    const message = `${oneLine(place)} ${oneLine(problem)}; use plain data, such as JSON values, bytes and dates`;
    return new NodeError("BAD_VALUE", message, details);
  }
}

/** A string needs its escape only in a value with blocks. `JSON.stringify` asks when all blocks are known. */
function escapedBeside(blocks: readonly Uint8Array[], text: string): object {
  return { toJSON: () => (blocks.length > 0 ? BLOCK + text : text) };
}

function bytesOf(value: ArrayBufferView | ArrayBufferLike): Uint8Array {
  if (value instanceof Uint8Array) return value;
  return ArrayBuffer.isView(value)
    ? new Uint8Array(value.buffer, value.byteOffset, value.byteLength)
    : new Uint8Array(value);
}

/** Whether the object was created by `{}` in any realm, or has no prototype. */
function isPlain(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return (
    prototype === null ||
    (Object.getPrototypeOf(prototype) === null && Object.hasOwn(prototype as object, "isPrototypeOf"))
  );
}

function isRawJson(value: object): value is { rawJSON: string } {
  return (JSON as { isRawJSON?(value: unknown): boolean }).isRawJSON?.(value) === true;
}

function tagOf(value: object): string {
  return Object.prototype.toString.call(value).slice("[object ".length, -1);
}

function nameOf(value: object): string {
  const { name } = value.constructor ?? {};
  return typeof name === "string" && name !== "" ? `an instance of ${name}` : "a class instance";
}

/** Shortens a text to one readable line. */
function oneLine(text: string): string {
  const line = text.replace(/[\p{Cc}\u2028\u2029]/gu, " ");
  return line.length > 60 ? `${line.slice(0, 40)}…${line.slice(-16)}` : line;
}
