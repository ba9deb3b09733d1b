/**
 * Evaluates the filters of a query, which select the nodes that answer it (Serf's `shouldProcessQuery`). Each filter is a type
 * byte and a MessagePack value. A node answers only if all filters match. As in Serf, an invalid or unknown filter never
 * matches.
 */
import { setNewest, TokenBucket } from "@hearsay/core";
import { field, Reader } from "@hearsay/wire";
import { maxFilters } from "../model/messages.ts";
import type { Tags } from "../model/tags.ts";
import { maxPatternLength, Pattern } from "../patterns/pattern.ts";
import type { StepMeter } from "../patterns/pattern-parser.ts";

export const FilterType = { node: 0, tag: 1 } as const;

/**
 * Budget of pattern steps for all queries: per second, and at once. It limits the cost to a few hundredths of one core. An
 * ordinary tag filter takes some hundred steps.
 */
const stepsPerSecond = 500_000;
const stepsAtOnce = 1_000_000;

/** Size of the cache of compiled patterns, which includes invalid ones: pools repeat the same few patterns. */
const maxKept = 64;

const readTagFilter = field.struct({ tag: field.text, expression: { name: "Expr", read: field.text } });

/** "other": the query is for other nodes. "unknown": the budget of pattern steps is used up. */
type FilterVerdict = "pass" | "other" | "unknown";

export class Filters {
  readonly #budget = new TokenBucket(stepsPerSecond, stepsAtOnce);
  /** In order of use, the most recent last. */
  readonly #patterns = new Map<string, Pattern | undefined>();

  /** Whether a query with these filters selects a node with this name and these tags. */
  judge(filters: readonly Uint8Array[] | null, name: string, tags: Tags, now: number): FilterVerdict {
    if (filters === null) return "pass";
    if (filters.length > maxFilters) return "other";
    for (const filter of filters) {
      const verdict = this.#judge(filter, name, tags, now);
      if (verdict !== "pass") return verdict;
    }
    return "pass";
  }

  #judge(filter: Uint8Array, name: string, tags: Tags, now: number): FilterVerdict {
    const reader = new Reader(filter, 1);
    if (filter[0] === FilterType.node) return namesNode(reader, name) ? "pass" : "other";
    if (filter[0] === FilterType.tag) return this.#judgeTag(reader, tags, now);
    return "other";
  }

  /** The pattern may match anywhere in the value. A missing tag counts as an empty value. */
  #judgeTag(reader: Reader, tags: Tags, now: number): FilterVerdict {
    const { tag, expression } = readTagFilter(reader);
    if (!reader.ok || expression.length > maxPatternLength) return "other";
    const available = this.#budget.available(now);
    const meter: StepMeter = { left: available };
    const pattern = this.#pattern(expression, meter);
    const passes = pattern?.test(Object.hasOwn(tags, tag) ? tags[tag]! : "", meter) ?? false;
    this.#budget.spend(available - meter.left, now);
    if (passes) return "pass";
    return meter.left < 0 ? "unknown" : "other";
  }

  #pattern(source: string, meter: StepMeter): Pattern | undefined {
    const known = this.#patterns.has(source);
    const pattern = known ? this.#patterns.get(source) : Pattern.compile(source, meter);
    // The compilation ran out of steps, which does not make the pattern invalid: do not cache it.
    if (meter.left < 0) return undefined;
    setNewest(this.#patterns, source, pattern, maxKept);
    return pattern;
  }
}

function namesNode(reader: Reader, name: string): boolean {
  let found = false;
  const count = reader.array();
  for (let i = 0; i < count && reader.ok; i++) if (reader.textLossy() === name && reader.ok) found = true;
  return found && reader.ok;
}
