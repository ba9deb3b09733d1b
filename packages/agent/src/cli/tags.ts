/** Parses tags given as `-tag key=value` or `-set key=value`. */
import { UsageError } from "./spec.ts";

/** Throws UsageError for a text without `=` or without a key. The value may contain further `=`. */
export function parseTags(texts: readonly string[], flag = "tag"): Record<string, string> {
  const pairs = texts.map((text): readonly [string, string] => {
    const at = text.indexOf("=");
    if (at < 1) throw new UsageError(`Invalid tag: '${text}'; expected -${flag} KEY=VALUE`);
    return [text.slice(0, at), text.slice(at + 1)];
  });
  return Object.fromEntries(pairs);
}
