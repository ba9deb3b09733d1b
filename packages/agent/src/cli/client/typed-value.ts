/** Values that a user types, or passes in a file or by standard input. */

import { MAX_SENT_VALUE_BYTES } from "../../operations/values.ts";
import { roundedInteger } from "../../rounded-integer.ts";
import { fileProblem } from "../output.ts";
import { CommandError, UsageError } from "../spec.ts";
import { isText, wordBytes } from "../typed-words.ts";

type JsonValue = null | boolean | number | string | readonly JsonValue[] | { readonly [key: string]: JsonValue };

/** The text itself, its bytes if it is not UTF-8, or with `-json` the content of the JSON document. */
export function typedValue(text: string, isJson: boolean): JsonValue | Uint8Array {
  if (!isJson) return isText(text) ? text : wordBytes(text);
  if (!isText(text)) throw new UsageError("VALUE is not valid JSON: invalid UTF-8");
  let value: JsonValue;
  try {
    value = JSON.parse(text) as JsonValue;
  } catch (error) {
    throw new UsageError(`VALUE is not valid JSON: ${(error as Error).message}`);
  }
  const rounded = roundedInteger(text);
  if (rounded !== undefined) throw new UsageError(`VALUE: ${rounded}`);
  return value;
}

/**
 * Reads a file, or standard input for "-". Stops at the size limit of a request.
 * @param limit the largest value, for the error
 */
export async function readBytes(file: string, limit: string): Promise<Uint8Array> {
  const { createReadStream } = await import("node:fs");
  const stream = file === "-" ? process.stdin : createReadStream(file);
  const source = file === "-" ? "standard input" : file;
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  try {
    for await (const chunk of stream) {
      chunks.push(chunk as Uint8Array);
      bytes += (chunk as Uint8Array).length;
      if (bytes <= MAX_SENT_VALUE_BYTES) continue;
      throw new CommandError(`${source} is too large: values are limited to ${limit}`);
    }
  } catch (error) {
    if (error instanceof CommandError) throw error;
    throw new CommandError(`cannot read ${source}: ${fileProblem(error as NodeJS.ErrnoException)}`);
  }
  return new Uint8Array(Buffer.concat(chunks));
}
