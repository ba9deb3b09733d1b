/** The menus of the map: where its points are, and what their colours mean. */
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { short } from "../common/text.ts";
import type { StateKey } from "../common/use-state-keys.ts";
import type { Pool } from "../pool/pool.ts";
import type { ColourBy } from "./colours.ts";

/** `ring`, `zone`, `coordinates`, or `tag:` with the name of a tag. */
export type PlaceBy = string;

interface MapChoicesProps {
  readonly pool: Pool;
  readonly stateKeys: readonly StateKey[];
  readonly placeBy: PlaceBy;
  readonly colourBy: ColourBy;
  onPlaceBy(placeBy: PlaceBy): void;
  onColourBy(colourBy: ColourBy): void;
}

/** Bound for the tags and keys in a menu. */
const MOST_CHOICES = 20;

export function MapChoices({ pool, stateKeys, ...props }: MapChoicesProps): JSX.Element {
  const tags = useMemo(() => tagNames(pool), [pool, pool.shape]);
  // JSON documents and bytes make no legend.
  const simple = stateKeys.filter(({ value }) => value !== undefined && typeof value !== "object");
  const keys = [...new Set(simple.map(({ key }) => key))].slice(0, MOST_CHOICES);
  const optionOf = (tag: string) => (
    <option key={tag} value={`tag:${tag}`}>
      tag {short(tag)}
    </option>
  );
  return (
    <div class="choices">
      <label>
        Place by{" "}
        <select value={props.placeBy} onChange={(event) => props.onPlaceBy(event.currentTarget.value)}>
          <option value="ring">name, on a ring</option>
          {tags.includes("zone") && <option value="zone">zone</option>}
          <option value="coordinates">round-trip time</option>
          {tags.filter((tag) => tag !== "zone").map(optionOf)}
        </select>
      </label>
      <label>
        Colour by{" "}
        <select value={props.colourBy} onChange={(event) => props.onColourBy(event.currentTarget.value)}>
          <option value="status">status</option>
          <option value="health">failure detector</option>
          {tags.map(optionOf)}
          {keys.map((key) => (
            <option key={key} value={`state:${key}`}>
              state key {short(key)}
            </option>
          ))}
        </select>
      </label>
    </div>
  );
}

/** The tags of all members, most frequent first. */
function tagNames(pool: Pool): readonly string[] {
  const counts = new Map<string, number>();
  for (const { tags } of pool.members) for (const tag in tags) counts.set(tag, (counts.get(tag) ?? 0) + 1);
  return [...counts.keys()].sort((a, b) => counts.get(b)! - counts.get(a)! || (a < b ? -1 : 1)).slice(0, MOST_CHOICES);
}
