/** Which members and devices a stage contains. */

import type { DeviceCount } from "./device-count.ts";
import type { Gate } from "./plan.ts";

/**
 * Position below which members belong to a stage. With the positions of all members, the stage has exactly its share of them,
 * rounded up, and at least `atLeast`. The node that begins a stage writes the result down, so that all others use the same one.
 * @param positions of the reachable members; see `shareOf`
 * @param before the limit of the stage before, 0 for the first one
 */
export function cutoffOf(positions: readonly number[], share: number, { atLeast }: Gate, before: number): number {
  if (share >= 1) return 1;
  return Math.max(limitOf(positions, sizeOf(positions.length, share, atLeast), share), before);
}

/** The same for members and devices. The gateways publish only the lowest positions of their devices. */
export function cutoffOver(
  members: readonly number[],
  counts: readonly Pick<DeviceCount, "positions" | "devices">[],
  share: number,
  gate: Gate,
  before: number,
): number {
  const total = counts.reduce((sum, { devices }) => sum + devices, members.length);
  const size = sizeOf(total, share, gate.atLeast);
  if (share >= 1 || size >= total) return 1;
  // All positions up to this one are known.
  const known = Math.min(
    ...counts.map(({ positions, devices }) => (positions.length < devices ? (positions.at(-1) ?? 0) : 1)),
  );
  const lowest = [...members, ...counts.flatMap(({ positions }) => positions)].filter((one) => one <= known);
  // Positions are spread evenly, so a large stage needs no exact limit.
  return Math.max(size < lowest.length ? limitOf(lowest, size, share) : size / total, before);
}

function sizeOf(total: number, share: number, atLeast: number): number {
  return Math.min(Math.max(Math.ceil(share * total), atLeast), total);
}

/** The middle between the last position of the stage and the next one. */
function limitOf(positions: readonly number[], size: number, fallback: number): number {
  const sorted = positions.toSorted((a, b) => a - b);
  const last = sorted[size - 1] ?? fallback;
  return (last + (sorted[size] ?? 1)) / 2;
}
