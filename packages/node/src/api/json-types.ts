/** Types that describe which values can be sent, and in which form they arrive. */

// biome-ignore lint/suspicious/noConfusingVoidType: the reply of a handler that returns nothing
type Scalar = string | number | bigint | boolean | null | undefined | void;
type Binary = ArrayBufferView | ArrayBuffer;
/** The published declarations compile without the types of Node.js. */
type NodeBuffer = typeof globalThis extends { Buffer: { isBuffer(value: unknown): value is infer B } } ? B : Uint8Array;
type Method = (...args: never[]) => unknown;

/** Values whose content is not in their fields. Most built-in classes have a `Symbol.toStringTag`. */
type Opaque = symbol | Method | RegExp | { readonly [Symbol.toStringTag]: string };

/** `K`, unless this property is omitted. */
type DataKey<T, K extends keyof T> = unknown extends T[K]
  ? K
  : IsMethod<T[K]> extends false
    ? Exclude<K, symbol>
    : never;
type IsMethod<T> = T extends Method ? true : false;

/** `T` without the methods of classes and interfaces, and with `never` for each part that cannot be sent. */
export type Sendable<T> = T extends (unknown extends T ? unknown : Scalar | Binary)
  ? T
  : T extends { toJSON(...args: never[]): infer Json }
    ? [SendableParts<Json>] extends [never]
      ? never
      : T
    : SendableParts<T>;

type SendableParts<T> = T extends (unknown extends T ? unknown : Scalar | Binary)
  ? T
  : T extends ReadonlyMap<infer Key, infer Item>
    ? ReadonlyMap<Sendable<Key>, Sendable<Item>>
    : T extends ReadonlySet<infer Item>
      ? ReadonlySet<Sendable<Item>>
      : T extends Opaque | (keyof Error extends keyof T ? Error : never)
        ? never
        : T extends readonly (infer Item)[]
          ? number extends T["length"]
            ? readonly Sendable<Item>[]
            : { [I in keyof T]: Sendable<T[I]> }
          : { [K in keyof T as T extends Record<string, unknown> ? K : DataKey<T, K>]: Sendable<T[K]> };

/** `T` as it arrives: the result of each `toJSON` other than a `Date`'s, and objects without their methods. */
export type Received<T> = T extends Binary | Date
  ? ReceivedParts<T>
  : T extends { toJSON(...args: never[]): infer Json }
    ? ReceivedParts<Json>
    : ReceivedParts<T>;

type ReceivedParts<T> = T extends (unknown extends T ? unknown : Scalar)
  ? T
  : T extends Uint8Array
    ? NodeBuffer
    : T extends Binary
      ? T
      : T extends Date
        ? Date
        : T extends ReadonlyMap<infer Key, infer Item>
          ? Map<Received<Key>, Received<Item>>
          : T extends ReadonlySet<infer Item>
            ? Set<Received<Item>>
            : T extends readonly (infer Item)[]
              ? number extends T["length"]
                ? Received<Item>[]
                : { [I in keyof T]: Received<T[I]> }
              : { [K in keyof T as DataKey<T, K>]: Received<T[K]> };
