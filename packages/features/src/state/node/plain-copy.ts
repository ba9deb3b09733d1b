/**
 * Copies a value that is to be stored as JSON, or reports the part that JSON cannot hold. Every property is read once, so that
 * the stored value is the one that was checked: a getter can return another value at the second read, and an inherited `toJSON`
 * could replace the value.
 */

import { NodeError } from "@hearsay/node/api/errors";

/** Deepest nesting of arrays and objects. A deeper one is a mistake, or would exhaust the stack. */
export const MAX_DEPTH = 200;

/** The treatment of class instances and of values with `toJSON`. `convert`: as in `JSON.stringify`. */
export type Instances = "refuse" | "convert";

/**
 * @param mostBytes largest size as stored. Copying stops when the value certainly exceeds it, also for an object that contains
 * one part many times.
 * @throws NodeError BAD_VALUE, VALUE_TOO_LARGE
 */
export function plainCopy(value: unknown, mostBytes: number, instances: Instances): unknown {
  const copier = new Copier(mostBytes, instances === "convert");
  try {
    return copier.copy(copier.converted(value, ""));
  } catch (error) {
    if (error instanceof NodeError) throw error;
    // An exception of a getter, a proxy or `toJSON`.
    throw copier.refusal(`cannot be read: ${error instanceof Error ? error.message : String(error)}`, error);
  }
}

export function tooLarge(mostBytes: number): NodeError {
  return new NodeError("VALUE_TOO_LARGE", `the value exceeds the limit of ${mostBytes} bytes`);
}

class Copier {
  readonly #mostBytes: number;
  readonly #converts: boolean;
  /** Lower limit of the stored size: a byte for each part, and the length of the texts. */
  #bytes = 0;
  /** Path of the part that is being copied. */
  readonly #path: (string | number)[] = [];
  /** The arrays and objects that contain this part. */
  readonly #around: object[] = [];

  constructor(mostBytes: number, converts: boolean) {
    this.#mostBytes = mostBytes;
    this.#converts = converts;
  }

  /** The result of the value's `toJSON`, or the value. A `Buffer` stays, because it would arrive as a list of numbers. */
  converted(value: unknown, key: string | number): unknown {
    if ((typeof value !== "object" && typeof value !== "bigint") || !this.#converts) return value;
    const toJson = (value as { toJSON?: unknown } | null)?.toJSON;
    return typeof toJson === "function" && !ArrayBuffer.isView(value) ? toJson.call(value, String(key)) : value;
  }

  copy(value: unknown): unknown {
    this.#count(1);
    switch (typeof value) {
      case "string":
        this.#count(value.length);
        return value;
      case "boolean":
        return value;
      case "number":
        if (!Number.isFinite(value)) throw this.refusal(`is ${value}`);
        return value;
      case "object":
        return value === null ? null : this.#copyParts(value);
      default:
        throw this.refusal(`is ${typeof value === "undefined" ? "undefined" : `a ${typeof value}`}`);
    }
  }

  refusal(problem: string, cause?: unknown): NodeError {
    const message = `${oneLine(placeOf(this.#path))} ${oneLine(problem)}`;
    const details = cause === undefined ? { option: "value" } : { option: "value", cause };
    return new NodeError("BAD_VALUE", `${message}; only JSON values or a Uint8Array can be stored`, details);
  }

  #copyParts(value: object): unknown {
    if (this.#around.includes(value)) throw this.refusal("contains a circular reference");
    if (this.#around.length >= MAX_DEPTH) throw this.refusal(`is nested more than ${MAX_DEPTH} levels deep`);
    this.#around.push(value);
    const copy = Array.isArray(value) ? this.#copyList(value) : this.#copyObject(value);
    this.#around.pop();
    return copy;
  }

  /** By index, so that holes in the array are found: JSON would silently store them as null. */
  #copyList(list: readonly unknown[]): unknown[] {
    const copy: unknown[] = [];
    const depth = this.#path.push(0) - 1;
    for (let i = 0; i < list.length; i++) {
      this.#path[depth] = i;
      copy.push(this.copy(this.converted(list[i], i)));
    }
    this.#path.pop();
    return copy;
  }

  #copyObject(value: object): object {
    const isInstance = !isPlain(value);
    // Built-in classes such as `Set`, `Map` and `Error` have another tag. JSON would lose their content.
    if (isInstance && !(this.#converts && Object.prototype.toString.call(value) === "[object Object]"))
      throw this.refusal(`is ${nameOf(value)}, not a plain object`);
    if (!isInstance && Object.getOwnPropertySymbols(value).length > 0) throw this.refusal("has a symbol key");
    // Without a prototype, `__proto__` is an ordinary key.
    const copy = Object.create(null) as Record<string, unknown>;
    for (const key of Object.keys(value)) {
      this.#count(key.length);
      this.#path.push(key);
      const part = this.converted((value as Record<string, unknown>)[key], key);
      const isMethod = typeof part === "function" && this.#converts && (isInstance || key === "toJSON");
      // JSON leaves out properties that are undefined, such as optional ones of an interface.
      if (part !== undefined && !isMethod) copy[key] = this.copy(part);
      this.#path.pop();
    }
    return copy;
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes > this.#mostBytes) throw tooLarge(this.#mostBytes);
  }
}

/** Whether the object was created by `{}` in any realm, or has no prototype. */
function isPlain(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return (
    prototype === null ||
    (Object.getPrototypeOf(prototype) === null && Object.hasOwn(prototype as object, "isPrototypeOf"))
  );
}

function nameOf(value: object): string {
  const { name } = value.constructor ?? {};
  return typeof name === "string" && name !== "" ? `an instance of ${name}` : "a class instance";
}

function placeOf(path: readonly (string | number)[]): string {
  return `value${path.map((step) => (typeof step === "number" ? `[${step}]` : `.${step}`)).join("")}`;
}

/** Shortens a text to one readable line. */
function oneLine(text: string): string {
  const line = text.replace(/[\p{Cc}\u2028\u2029]/gu, " ");
  return line.length > 60 ? `${line.slice(0, 40)}…${line.slice(-16)}` : line;
}
