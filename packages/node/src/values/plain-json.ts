/** A quick test for values that `JSON.stringify` encodes without a loss. It spares them the encoder's copy. */

import { inspect } from "node:util";

/** Deeper values are left to the encoder, which also finds cycles. */
const MAX_DEPTH = 32;

/** False also if the value certainly exceeds `maxBytes`. */
export function isPlainJson(value: unknown, maxBytes: number): boolean {
  try {
    return spaceAfter(value, maxBytes, 0) >= 0;
  } catch {
    // The encoder reports the getter or proxy that throws.
    return false;
  }
}

/** The bytes that remain of `space` at most. Negative if the value is not plain JSON. */
function spaceAfter(value: unknown, space: number, depth: number): number {
  if (typeof value === "string") return space - value.length - 2;
  if (typeof value === "number") return Number.isFinite(value) && !Object.is(value, -0) ? space - 1 : -1;
  if (typeof value === "boolean" || value === null) return space - 1;
  if (typeof value !== "object" || depth >= MAX_DEPTH) return -1;
  const fields = value as Record<string, unknown>;
  if (fields.toJSON !== undefined) return -1;
  let left = space - 2;
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length && left >= 0; i++) left = spaceAfter(value[i], left, depth + 1);
    return left;
  }
  if (Object.getPrototypeOf(value) !== Object.prototype || hasSymbolKey(value)) return -1;
  for (const name in fields) {
    const part = fields[name];
    left = part === undefined ? left - 1 : spaceAfter(part, left - name.length, depth + 1);
    if (left < 0) break;
  }
  return left;
}

/** Whether an enumerable symbol key holds data, such as the operator of an ORM's filter. A copy would lack that data. */
export function hasSymbolKey(value: object): boolean {
  const symbols = Object.getOwnPropertySymbols(value);
  return (
    symbols.length > 0 &&
    symbols.some((symbol) => Object.prototype.propertyIsEnumerable.call(value, symbol) && !isOfNodeJs(symbol))
  );
}

/** Prisma's rows have the hook for `console.log`. The headers of HTTP/2 have the list of their sensitive names. */
function isOfNodeJs(symbol: symbol): boolean {
  // An import would load HTTP/2 and TLS into every program.
  return symbol === inspect.custom || symbol === process.getBuiltinModule("node:http2").sensitiveHeaders;
}
