/** Runs before each test file. Vitest compares byte arrays property by property, which takes seconds for one megabyte. */
import { expect } from "vitest";

/** Accepts arrays of one class with equal bytes. Vitest's own comparison judges all other values. */
function equalBytes(a: unknown, b: unknown): true | undefined {
  if (!(a instanceof Uint8Array && b instanceof Uint8Array) || a.constructor !== b.constructor) return undefined;
  return Buffer.compare(a, b) === 0 ? true : undefined;
}

// The list of testers outlasts a file whose context is shared.
const isAdded = Symbol.for("hearsay.equalBytes");
if (!(isAdded in globalThis)) expect.addEqualityTesters([equalBytes]);
Object.assign(globalThis, { [isAdded]: true });
