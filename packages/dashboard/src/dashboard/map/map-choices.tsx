/** The menus of the map: where its points are, and what their colours mean. */
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { Select } from "../common/fields.tsx";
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
  const optionOf = (tag: string) => [`tag:${tag}`, `tag ${short(tag)}`];
  const places = [
    ["ring", "name, on a ring"],
    ...(tags.includes("zone") ? [["zone"]] : []),
    ["coordinates", "round-trip time"],
    ...tags.filter((tag) => tag !== "zone").map(optionOf),
  ];
  const colours = [
    ["status"],
    ["health", "failure detector"],
    ...tags.map(optionOf),
    ...keys.map((key) => [`state:${key}`, `state key ${short(key)}`]),
  ];
  return (
    <div class="choices">
      <Select title="Place by" value={props.placeBy} options={places} onValue={props.onPlaceBy} />
      <Select title="Colour by" value={props.colourBy} options={colours} onValue={props.onColourBy} />
    </div>
  );
}

/** The tags of all members, most frequent first. */
function tagNames(pool: Pool): readonly string[] {
  const counts = new Map<string, number>();
  for (const { tags } of pool.members) for (const tag in tags) counts.set(tag, (counts.get(tag) ?? 0) + 1);
  return [...counts.keys()].sort((a, b) => counts.get(b)! - counts.get(a)! || (a < b ? -1 : 1)).slice(0, MOST_CHOICES);
}
