/** Counts the living members of each zone, by their tag `zone`. Members can choose any tag, so the number of zones has a limit. */
import type { Member } from "../api/api.ts";
import { MemberIndex, type MemberSource } from "../members/member-index.ts";
import type { ByLabel } from "./metric-table.ts";

/** Zones with a count of their own: the largest ones. */
const mostZones = 32;
const otherZones = "others";

type Zoned = Pick<Member, "name" | "status" | "tags">;

export class ZoneCounts {
  readonly #zones: MemberIndex<Zoned, string>;
  readonly #counts = new Map<string, number>();

  constructor(source: MemberSource<Zoned>) {
    this.#zones = new MemberIndex(source, ({ tags }) => (Object.hasOwn(tags, "zone") ? tags.zone : undefined), [
      "alive",
    ]);
  }

  read(): ByLabel {
    for (const { before, after } of this.#zones.update()) {
      if (before !== undefined) this.#add(before, -1);
      if (after !== undefined) this.#add(after, 1);
    }
    return largest(this.#counts);
  }

  #add(zone: string, step: number): void {
    const count = (this.#counts.get(zone) ?? 0) + step;
    if (count > 0) this.#counts.set(zone, count);
    else this.#counts.delete(zone);
  }
}

function largest(counts: ReadonlyMap<string, number>): ByLabel {
  if (counts.size <= mostZones) return Object.fromEntries(counts);
  const sorted = [...counts].sort(([a, x], [b, y]) => y - x || (a < b ? -1 : 1));
  const rest = sorted.splice(mostZones - 1).reduce((sum, [, count]) => sum + count, 0);
  return Object.fromEntries([...sorted, [otherZones, rest]]);
}
