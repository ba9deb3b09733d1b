/** Decodes the text of `encodeText`. Time and memory are proportional to the length of the input. */

import { BLOCK } from "./encode.ts";
import { kinds } from "./kinds.ts";
import { hasMarks, type Key, MarkReader } from "./marks.ts";

/**
 * @param blocks all blocks of a text that has some
 * @throws for a malformed input
 */
export function decodeText(text: string, maxDepth: number, blocks?: Uint8Array): unknown {
  const form: unknown = JSON.parse(text);
  const marks = hasMarks(text) ? new MarkReader(text) : undefined;
  return blocks || marks ? restored(form, maxDepth, marks, blocks) : form;
}

function restored(json: unknown, maxDepth: number, marks?: MarkReader, blocks?: Uint8Array): unknown {
  let at = 0;

  function blockOrString(text: string, bytes: Uint8Array): Buffer | string {
    if (text[1] === BLOCK) return text.slice(1);
    const start = at;
    at += Number(text.slice(1));
    if (!(Number.isInteger(at) && at >= start && at <= bytes.length)) throw new RangeError("wrong length of a block");
    return Buffer.from(bytes.subarray(start, at));
  }

  function restoreContent(form: object, depth: number): void {
    if (depth >= maxDepth) throw new RangeError(`nested more than ${maxDepth} levels deep`);
    const holder = form as Record<Key, unknown>;
    // `JSON.parse` makes `__proto__` an own property, so the assignment changes no prototype.
    for (const key of Array.isArray(form) ? form.keys() : Object.keys(form))
      holder[key] = restorePart(holder[key], key, depth + 1);
  }

  function restorePart(part: unknown, key: Key, depth: number): unknown {
    const form = blocks && typeof part === "string" && part[0] === BLOCK ? blockOrString(part, blocks) : part;
    const kind = marks?.kindOf(key, form) ?? kinds.json;
    // An object of another kind is the form of bytes, which counts as one part.
    const hasContent = typeof part === "object" && part !== null && (kind === kinds.json || Array.isArray(part));
    if (hasContent) restoreContent(part, depth);
    return kind.restore(form);
  }

  const value = restorePart(json, "", 0);
  marks?.end();
  return value;
}
