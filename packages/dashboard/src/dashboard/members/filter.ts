/** Filters and sorts the member list by what the user has typed and chosen. */
import type { Member } from "../api/types.ts";
import { addressText } from "../common/text.ts";
import { LOOKS, type Look, lookOf } from "../pool/look.ts";

export const COLUMNS = ["name", "status", "address", "since", "rtt"] as const;
export type Column = (typeof COLUMNS)[number];

export interface Choice {
  /** Words that must all occur in the name, address or tags. `role=web` finds a tag. */
  readonly text: string;
  readonly look: Look | "all";
  readonly column: Column;
  readonly isDescending: boolean;
}

/** By member: ms. */
type RoundTrips = ReadonlyMap<string, number | undefined>;

export function chosen(members: readonly Member[], choice: Choice, rtts: RoundTrips): Member[] {
  const words = choice.text.toLowerCase().split(/\s+/).filter(Boolean);
  const found = members.filter(
    (member) => (choice.look === "all" || lookOf(member) === choice.look) && hasWords(member, words),
  );
  const key = keyOf(choice.column, rtts);
  const sign = choice.isDescending ? -1 : 1;
  // The list is in name order, and the sort is stable.
  if (choice.column === "name") return choice.isDescending ? found.reverse() : found;
  const keys = new Map(found.map((member) => [member, key(member)]));
  return found.sort((a, b) => {
    const x = keys.get(a)!;
    const y = keys.get(b)!;
    return x === y ? 0 : x < y ? -sign : sign;
  });
}

function hasWords({ name, address, port, tags }: Member, words: readonly string[]): boolean {
  if (words.length === 0) return true;
  const text = [name, addressText({ address, port }), ...Object.entries(tags).map((tag) => tag.join("="))]
    .join("\n")
    .toLowerCase();
  return words.every((word) => text.includes(word));
}

function keyOf(column: Column, rtts: RoundTrips): (member: Member) => string | number {
  switch (column) {
    case "name":
      return ({ name }) => name;
    // Members that need attention first.
    case "status":
      return (member) => ["failed", "flapping", "suspect", ...LOOKS].indexOf(lookOf(member));
    case "address":
      return ({ address, port }) =>
        `${address
          .split(".")
          .map((part) => part.padStart(3, "0"))
          .join(".")}:${port}`;
    case "since":
      return ({ since }) => -Date.parse(since);
    case "rtt":
      return ({ name }) => rtts.get(name) ?? Number.POSITIVE_INFINITY;
  }
}
