/** A member's tags as Serf sees them. */
import type { Member } from "@hearsay/node/api/api";

/** All tags that a member sends, including the reserved tag. Serf's tools show the same set. */
export function wireTags({ tags, reservedTags }: Pick<Member, "tags" | "reservedTags">): Record<string, string> {
  return { ...tags, ...reservedTags };
}

export function tagOf(tags: Readonly<Record<string, string>>, tag: string): string {
  return Object.hasOwn(tags, tag) ? tags[tag]! : "";
}
