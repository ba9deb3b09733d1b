/** Starts a test pool on a link of the matrix. */

import type { createTestPool } from "hearsay/testing";
import type { MemoryPool } from "../../../packages/hearsay/src/test-pool/test-pool.ts";
import type { Link } from "../links.ts";

/** The function `createTestPool` of a build. */
export type CreatePool = typeof createTestPool;

/** Delays between three regions, in one direction: ms. */
const regionDelaysMs = [
  [0.3, 40, 75],
  [40, 0.3, 60],
  [75, 60, 0.3],
];
const lossBetweenRegions = 0.005;
const udpHeaderBytes = 28;

export async function startPool(createPool: CreatePool, link: Link, seed: number): Promise<MemoryPool> {
  const { members = 6, loss, hasRegions, access } = link;
  const regionOf = (member: number) => Math.floor((regionDelaysMs.length * member) / members);
  // Names decide a member's neighbours, so each seed has other names.
  const nodes = Array.from({ length: members }, (_, member) => ({
    name: `s${seed}-${member}`,
    ...(hasRegions && { tags: { zone: `r${regionOf(member)}` } }),
  }));
  const pool = (await createPool({ seed, nodes })) as MemoryPool;
  const { world } = pool;

  // `setLink` with only a loss would spare TCP.
  if (loss) world.network.set({ loss });
  if (hasRegions) {
    for (const [member, place] of world.nodes.entries()) place.zone = regionOf(member);
    world.network.set({ latency: { kind: "zones", sigma: 0.02, medianMs: regionDelaysMs } });
    for (const from of world.nodes)
      for (const to of world.nodes) if (from.zone !== to.zone) world.network.setLinkLoss(from, to, lossBetweenRegions);
  }
  if (access) {
    const behind = { writer: [0], reader: [members - 1], all: nodes.keys() }[access.behind];
    for (const member of behind) pool.setLink(member, access.link);
  }
  return pool;
}

/** The traffic of all members so far. The bytes include the headers of packets, but no headers of TCP. */
export function trafficOf({ world }: MemoryPool): { bytes: number; streams: number } {
  const total = { bytes: 0, streams: 0 };
  for (const { traffic } of world.nodes) {
    total.bytes += traffic.bytesSent + udpHeaderBytes * traffic.packetsSent + traffic.streamBytesSent;
    total.streams += traffic.streamsOpened;
  }
  return total;
}
