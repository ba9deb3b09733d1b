/** What a node knows about all zones, for `zones()` and for its metrics. */

import type { Levels } from "../protocol/levels.ts";
import type { ZoneOverview } from "./levels-api.ts";

/**
 * The zones that a node knows. Before the first notice of a bridge, only its own.
 * @param members living members of its zone
 */
export function knownZones(levels: Levels, members: number) {
  const { zone, region } = levels;
  return (
    levels.overview() ?? {
      zones: 1,
      members,
      lost: [],
      failures: [],
      sizes: [{ zone, members, region }],
      regions: region === undefined ? [] : [{ region, zones: 1, members }],
    }
  );
}

export function zoneOverview(levels: Levels, members: number, bridges: ZoneOverview["bridges"]): ZoneOverview {
  const { zone: own, region, isBridge } = levels;
  const known = knownZones(levels, members);
  return {
    zone: own,
    ...(region === undefined ? {} : { region }),
    isBridge,
    zoneCount: known.zones,
    memberCount: known.members,
    zones: known.sizes.map((size) => ({
      name: size.zone,
      members: size.members,
      ...(size.region === undefined ? {} : { region: size.region }),
    })),
    regions: known.regions
      .map((size) => ({ name: size.region, zones: size.zones, members: size.members }))
      .sort((a, b) => (a.name < b.name ? -1 : 1)),
    lost: known.lost,
    failures: known.failures.flatMap(({ zone, name, wallMs, hasReturned }) =>
      hasReturned ? [] : { zone, name, time: new Date(wallMs) },
    ),
    bridges,
  };
}
