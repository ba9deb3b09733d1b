/**
 * Places members by their network coordinates: the distance between two points is about the round-trip time between the members.
 * Of the eight dimensions of a coordinate, the map shows the two in which the members differ most (principal components).
 */
import type { Member } from "../api/types.ts";
import type { Coordinate } from "../common/use-coordinates.ts";
import type { Layout, Size } from "./layout.ts";

const MARGIN = 40;
/** Height of the line of members without a coordinate: px. */
const LINE = 40;
/** Largest pool whose members have their names on the map. */
const MOST_NAMES = 300;
const POWER_STEPS = 30;

export function coordinateLayout(
  members: readonly Member[],
  known: readonly Coordinate[] | undefined,
  { width, height }: Size,
): Layout {
  const coordinates = known ?? [];
  const flat = project(coordinates.map(({ vec }) => vec));
  const places = new Map(coordinates.map(({ member }, i) => [member, flat[i]!]));
  const reach = Math.max(1e-6, ...flat.map(([x, y]) => Math.max(Math.abs(x) / width, Math.abs(y) / (height - LINE))));
  const scale = (1 - (2 * MARGIN) / Math.min(width, height)) / (2 * reach);
  const missing = members.filter(({ name }) => !places.has(name)).length;
  const result = new Float32Array(2 * members.length);
  let placed = 0;
  for (const [i, { name }] of members.entries()) {
    const place = places.get(name);
    if (place) {
      result[2 * i] = width / 2 + place[0] * scale;
      result[2 * i + 1] = (height - LINE) / 2 + place[1] * scale;
    } else {
      result[2 * i] = MARGIN + ((placed + 0.5) / missing) * (width - 2 * MARGIN);
      result[2 * i + 1] = height - LINE / 2;
      placed++;
    }
  }
  const text = known ? `without a coordinate · ${missing}` : "coordinates not known";
  const labels = missing === 0 ? [] : [{ x: 0, y: height - LINE, text }];
  const radius = Math.min(9, Math.max(1.5, 120 / Math.sqrt(members.length + 1)));
  // Coordinates are in seconds.
  return { places: result, radius, nameWidth: members.length <= MOST_NAMES ? 150 : 0, labels, pxPerMs: scale / 1000 };
}

/** The first two principal components of the vectors, around their centre. */
function project(vectors: readonly (readonly number[])[]): readonly (readonly [x: number, y: number])[] {
  const dimensions = vectors[0]?.length ?? 0;
  const mean = Array.from(
    { length: dimensions },
    (_, d) => vectors.reduce((sum, vector) => sum + vector[d]!, 0) / vectors.length,
  );
  const centred = vectors.map((vector) => vector.map((value, d) => value - mean[d]!));
  const first = mainDirection(centred);
  const rest = centred.map((vector) => without(vector, first));
  const second = mainDirection(rest);
  return centred.map((vector, i) => [dot(vector, first), dot(rest[i]!, second)]);
}

/** The direction in which the vectors differ most, by power iteration. */
function mainDirection(vectors: readonly (readonly number[])[]): readonly number[] {
  const dimensions = vectors[0]?.length ?? 0;
  let direction = Array.from({ length: dimensions }, (_, d) => 1 / (d + 1));
  for (let step = 0; step < POWER_STEPS; step++) {
    const next = new Array<number>(dimensions).fill(0);
    for (const vector of vectors) {
      const weight = dot(vector, direction);
      for (let d = 0; d < dimensions; d++) next[d]! += weight * vector[d]!;
    }
    const length = Math.hypot(...next);
    if (length === 0) break;
    direction = next.map((value) => value / length);
  }
  return direction;
}

const dot = (a: readonly number[], b: readonly number[]): number => a.reduce((sum, value, d) => sum + value * b[d]!, 0);
const without = (vector: readonly number[], direction: readonly number[]): readonly number[] => {
  const share = dot(vector, direction);
  return vector.map((value, d) => value - share * direction[d]!);
};
