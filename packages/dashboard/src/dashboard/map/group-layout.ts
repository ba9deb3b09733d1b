/** Divides the map into a field for each value of a tag, such as `zone`. The members of each field stand in rows. */
import type { Member } from "../api/types.ts";
import { type Group, type Layout, radiusFor, type Size } from "./layout.ts";

/** Space for the title of a field, between two fields, and inside their borders: px. */
const TITLE = 30;
const GAP = 10;
const PADDING = 6;
/** Least and most space for a point with its name: px. */
const LEAST_CELL = { width: 56, height: 34 };
const MOST_CELL = { width: 170, height: 76 };
/** Further values share one field. */
const MOST_GROUPS = 20;

export function groupLayout(members: readonly Member[], tag: string, { width, height }: Size): Layout {
  const groups = groupBy(members, tag);
  const field = grid(groups.length, { width: width + GAP, height: height + GAP }, 1.3);
  const inner = { width: field.width - GAP - 2 * PADDING, height: Math.max(4, field.height - GAP - TITLE - PADDING) };
  const largest = Math.max(1, ...groups.map(({ items }) => items.length));
  const named = grid(largest, inner, 2.2);
  const hasNames = named.width >= LEAST_CELL.width && named.height >= LEAST_CELL.height;
  const cell = hasNames ? named : grid(largest, inner, 1);
  const [across, down] = [Math.min(cell.width, MOST_CELL.width), Math.min(cell.height, MOST_CELL.height)];
  const places = new Float32Array(2 * members.length);
  const boxes = groups.map((group, i) => {
    const [left, top] = [(i % field.columns) * field.width, Math.floor(i / field.columns) * field.height];
    const columns = Math.min(cell.columns, group.items.length);
    // Few members stand in the middle of their field, many begin at its top.
    const spare = hasNames ? (inner.height - down * Math.ceil(group.items.length / columns)) / 2 - 8 : 0;
    for (const [at, member] of group.items.entries()) {
      places[2 * member] = left + PADDING + inner.width / 2 + ((at % columns) + 0.5 - columns / 2) * across;
      places[2 * member + 1] = top + TITLE + spare + (Math.floor(at / columns) + 0.5) * down;
    }
    return { ...group, left, top, width: field.width - GAP, height: field.height - GAP };
  });
  const radius = radiusFor(hasNames ? down - 20 : Math.min(across, down));
  return { places, radius, nameWidth: hasNames ? across - 6 : 0, labels: [], groups: boxes };
}

/** The grid with the largest cells for this number of items. @param shape wanted width of a cell by its height */
function grid(count: number, size: Size, shape: number): Size & { readonly columns: number } {
  let best = { columns: 1, width: 0, height: 0 };
  for (let columns = 1; columns <= count; columns++) {
    const [width, height] = [size.width / columns, size.height / Math.ceil(count / columns)];
    if (Math.min(width / shape, height) > Math.min(best.width / shape, best.height)) best = { columns, width, height };
  }
  return best;
}

/** The largest groups in the order of their values, then all other values, then the members without the tag. */
function groupBy(members: readonly Member[], tag: string): readonly Group[] {
  const values = new Map<string, number[]>();
  const without: number[] = [];
  for (const [i, { tags }] of members.entries()) {
    if (!Object.hasOwn(tags, tag)) without.push(i);
    else if (values.has(tags[tag]!)) values.get(tags[tag]!)!.push(i);
    else values.set(tags[tag]!, [i]);
  }
  const groups = [...values]
    .map(([title, items]) => ({ title, items }))
    .sort((a, b) => b.items.length - a.items.length);
  const others = groups.splice(MOST_GROUPS).flatMap(({ items }) => items);
  groups.sort((a, b) => a.title.localeCompare(b.title, "en", { numeric: true }));
  groups.push({ title: "other values", items: others }, { title: `without ${tag}`, items: without });
  return groups.filter(({ items }) => items.length > 0);
}
