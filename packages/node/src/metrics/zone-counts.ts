/** Counts the living members of each zone, by their tag `zone`. Members can choose any tag, so the number of zones has a limit. */
import type { Member } from "../api/api.ts";
import type { ByLabel } from "./metric-table.ts";

/** Zones with a count of their own: the largest ones. */
const mostZones = 32;
const otherZones = "others";

export function zoneCounts(members: readonly Pick<Member, "status" | "tags">[]): ByLabel {
  const counts = new Map<string, number>();
  for (const { status, tags } of members) {
    const zone = Object.hasOwn(tags, "zone") ? tags.zone : undefined;
    if (status === "alive" && zone !== undefined) counts.set(zone, (counts.get(zone) ?? 0) + 1);
  }
  if (counts.size <= mostZones) return Object.fromEntries(counts);
  const sorted = [...counts].sort(([a, x], [b, y]) => y - x || (a < b ? -1 : 1));
  const rest = sorted.splice(mostZones - 1).reduce((sum, [, count]) => sum + count, 0);
  return Object.fromEntries([...sorted, [otherZones, rest]]);
}
