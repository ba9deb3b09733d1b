/** Places the members on a ring, in the order of their numbers. Large pools get several rows. */

export interface Layout {
  /** x and y of each member from the centre: px. */
  readonly places: Float32Array;
  /** Distance between neighbours: px. */
  readonly spacing: number;
}

/** Distance between neighbours below which another row begins: px. */
const leastSpacing = 6;

export function ringLayout(members: number, radius: number): Layout {
  let rows = 1;
  let spacing = spacingOf(members, radius, rows);
  while (spacing < leastSpacing && rows * leastSpacing < radius / 2) spacing = spacingOf(members, radius, ++rows);
  const places = new Float32Array(2 * members);
  for (let member = 0; member < members; member++) {
    const angle = (2 * Math.PI * member) / members - Math.PI / 2;
    const distance = radius - (member % rows) * Math.min(spacing, leastSpacing);
    places[2 * member] = distance * Math.cos(angle);
    places[2 * member + 1] = distance * Math.sin(angle);
  }
  return { places, spacing: rows > 1 ? Math.min(spacing, leastSpacing) : spacing };
}

function spacingOf(members: number, radius: number, rows: number): number {
  return (2 * Math.PI * (radius - (rows * leastSpacing) / 2) * rows) / members;
}

/** The member next to a point; undefined if none is near. */
export function memberAt({ places, spacing }: Layout, x: number, y: number): number | undefined {
  const reach = Math.max(18, spacing);
  let nearest: number | undefined;
  let least = reach * reach;
  for (let member = 0; member < places.length / 2; member++) {
    const distance = (places[2 * member]! - x) ** 2 + (places[2 * member + 1]! - y) ** 2;
    if (distance >= least) continue;
    least = distance;
    nearest = member;
  }
  return nearest;
}

/** The members on the smaller side of a line; undefined if all are on one side. */
export function cutOff({ places }: Layout, from: Point, to: Point): number[] | undefined {
  const sides: [number[], number[]] = [[], []];
  for (let member = 0; member < places.length / 2; member++) {
    const x = places[2 * member]! - from.x;
    const y = places[2 * member + 1]! - from.y;
    sides[(to.x - from.x) * y - (to.y - from.y) * x > 0 ? 1 : 0].push(member);
  }
  const [smaller, larger] = sides[0].length <= sides[1].length ? sides : [sides[1], sides[0]];
  return smaller.length > 0 && larger.length > 0 ? smaller : undefined;
}

export interface Point {
  readonly x: number;
  readonly y: number;
}
