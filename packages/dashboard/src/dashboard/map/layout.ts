/** Places the members on the map: on a ring. `group-layout.ts` and `coordinate-layout.ts` have other ways. */

interface Label {
  readonly x: number;
  readonly y: number;
  readonly text: string;
}

/** A rectangle on the map: px. */
export interface Box extends Size {
  readonly left: number;
  readonly top: number;
}

/** The members with one value of a tag. */
export interface Group {
  readonly title: string;
  /** Positions in the pool's list. */
  readonly items: readonly number[];
}

export interface Layout {
  /** x and y of each member, in the order of the pool's list: px from the left and the top. */
  readonly places: Float32Array;
  /** Radius of a point: px. */
  readonly radius: number;
  /** Space for the name of a member: px. 0: the map has no names. */
  readonly nameWidth: number;
  readonly labels: readonly Label[];
  /** Radii of a ring around the centre. */
  readonly ring?: { readonly outer: number; readonly inner: number };
  readonly groups?: readonly (Group & Box)[];
  /** Length of a round-trip time of 1 ms, where distances mean times: px. */
  readonly pxPerMs?: number;
}

export interface Size {
  readonly width: number;
  readonly height: number;
}

/** Space around the ring, and for names above and below it: px. */
const MARGIN = 14;
const NAME_HEIGHT = 26;
/** A name at the side begins this far beyond the margin: px. */
const NAME_GAP = 8;
/** Largest distance between neighbours, unless all members fit on one row: px. */
const MOST_SPACING = 25;
/** Share of the radius that the rows may fill. */
const DEPTH = 0.6;

/** @param nameWidth space for names at both sides of the ring: px */
export function ringLayout(count: number, { width, height }: Size, nameWidth: number): Layout {
  const [across, down] = nameWidth > 0 ? [nameWidth + NAME_GAP, NAME_HEIGHT] : [0, 0];
  const outer = Math.max(50, Math.min(width / 2 - across, height / 2 - down) - MARGIN);
  const { rows, spacing } = ringRows(count, outer, nameWidth > 0);
  const places = new Float32Array(2 * count);
  for (const [i, [angle, distance]] of ringSpots(count, outer, rows, spacing).entries()) {
    places[2 * i] = width / 2 + distance * Math.sin(angle);
    places[2 * i + 1] = height / 2 - distance * Math.cos(angle);
  }
  const ring = { outer, inner: outer - (rows - 1) * spacing };
  return { places, radius: radiusFor(spacing), nameWidth, labels: [], ring };
}

/** The rows of the ring with the largest points for which all members fit. */
function ringRows(
  count: number,
  outer: number,
  hasNames: boolean,
): { readonly rows: number; readonly spacing: number } {
  const onOneRow = (2 * Math.PI * outer) / Math.max(1, count);
  if (hasNames || onOneRow >= MOST_SPACING) return { rows: 1, spacing: onOneRow };
  for (let spacing = MOST_SPACING; ; spacing *= 0.97) {
    const rows = Math.max(1, Math.floor((outer * DEPTH) / spacing));
    const length = 2 * Math.PI * rows * (outer - ((rows - 1) * spacing) / 2);
    if (length / spacing >= count) return { rows, spacing };
  }
}

/** Angle and distance of each place, clockwise from the top, so that neighbours in the list are neighbours on the ring. */
function ringSpots(
  count: number,
  outer: number,
  rows: number,
  spacing: number,
): (readonly [angle: number, distance: number])[] {
  const spots: (readonly [number, number])[] = [];
  let length = rows * (outer - ((rows - 1) * spacing) / 2);
  for (let row = 0; row < rows; row++) {
    const distance = outer - row * spacing;
    const own = Math.round(((count - spots.length) * distance) / length);
    for (let i = 0; i < own; i++) spots.push([(2 * Math.PI * i) / own, distance]);
    length -= distance;
  }
  return spots.sort(([a], [b]) => a - b);
}

export const radiusFor = (spacing: number): number => Math.min(13, Math.max(1.4, spacing * 0.36));

/** Position in the pool's list of the member next to a point; -1 if none is near. */
export function memberAt({ places, radius }: Layout, x: number, y: number): number {
  let nearest = -1;
  let least = Math.max(16, 2 * radius) ** 2;
  for (let i = 0; i < places.length / 2; i++) {
    const distance = (places[2 * i]! - x) ** 2 + (places[2 * i + 1]! - y) ** 2;
    if (distance >= least) continue;
    least = distance;
    nearest = i;
  }
  return nearest;
}
