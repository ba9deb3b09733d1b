/** Types that describe which values survive their encoding as JSON, and in which form they arrive. */

// biome-ignore lint/suspicious/noConfusingVoidType: the reply of a handler that returns nothing
type Scalar = string | number | boolean | null | undefined | void;
type Binary = ArrayBufferView | ArrayBufferLike;
/** The published declarations compile without the types of Node.js. */
type NodeBuffer = typeof globalThis extends { Buffer: { isBuffer(value: unknown): value is infer B } } ? B : Uint8Array;
type Method = (...args: never[]) => unknown;
type Collection = ReadonlySet<unknown> | ReadonlyMap<unknown, unknown>;

/** Values whose content JSON loses. Most built-in classes have a `Symbol.toStringTag`. */
type Opaque = bigint | symbol | Method | Collection | RegExp | { readonly [Symbol.toStringTag]: string };

/** `K`, unless JSON omits this property. */
type DataKey<T, K extends keyof T> = unknown extends T[K]
  ? K
  : IsMethod<T[K]> extends false
    ? Exclude<K, symbol>
    : never;
type IsMethod<T> = T extends Method ? true : false;

/**
 * `T` without the methods of classes and interfaces, and with `never` for each part that cannot be sent.
 * @typeParam Extra `unknown` if the encoding allows bytes, and `undefined` in arrays; otherwise `never`
 */
export type Sendable<T, Extra = unknown> = T extends (unknown extends T ? unknown : Scalar)
  ? T
  : T extends Binary
    ? T & Extra
    : T extends { toJSON(...args: never[]): infer Json }
      ? Json extends Opaque
        ? never
        : T
      : T extends Opaque | (keyof Error extends keyof T ? Error : never)
        ? never
        : T extends readonly (infer Item)[]
          ? number extends T["length"]
            ? readonly SendableItem<Item, Extra>[]
            : { [I in keyof T]: SendableItem<T[I], Extra> }
          : { [K in keyof T as T extends Record<string, unknown> ? K : DataKey<T, K>]: Sendable<T[K], Extra> };

type SendableItem<T, Extra> = T extends undefined ? T & Extra : Sendable<T, Extra>;

/** `T` as it arrives: the result of each `toJSON`, so a string for a `Date`, and objects without their methods. */
export type Received<T> = ReceivedParts<
  T extends Binary ? T : T extends { toJSON(...args: never[]): infer Json } ? Json : T
>;

type ReceivedParts<T> = T extends (unknown extends T ? unknown : Scalar)
  ? T
  : T extends Binary
    ? NodeBuffer
    : T extends readonly (infer Item)[]
      ? number extends T["length"]
        ? Received<Item extends undefined ? null : Item>[]
        : { [I in keyof T]: Received<T[I]> }
      : { [K in keyof T as DataKey<T, K>]: Received<T[K]> };
