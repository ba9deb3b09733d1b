/** Writes values and errors as text for recorded tables. */

import { NodeError } from "../api/errors.ts";

/** JSON that also shows bytes, undefined, dates and infinite numbers. */
export function plainText(value: unknown): string {
  if (value === undefined) return "undefined";
  return JSON.stringify(value, (_, part: unknown) => {
    if (part === undefined) return "undefined";
    if (typeof part === "number" && !Number.isFinite(part)) return String(part);
    if (typeof part === "function") return "function";
    if (part instanceof Set || part instanceof Map) return { [part.constructor.name]: [...part] };
    if (part instanceof Uint8Array) return `bytes ${Buffer.from(part).toString("base64")}`;
    return part;
  });
}

/** Writes characters that are repeated often as `a×n`. */
export const shorten = (text: string): string => text.replaceAll(/(.)\1{19,}/g, (run) => `${run[0]}×${run.length}`);

/** The result of a call, or the code, option and message of its error. */
export function resultText(call: () => unknown): string {
  try {
    return plainText(call());
  } catch (error) {
    return errorText(error);
  }
}

export function errorText(error: unknown): string {
  if (error instanceof NodeError) return `${[error.code, error.option].filter(Boolean).join(" ")} | ${error.message}`;
  return String(error);
}
