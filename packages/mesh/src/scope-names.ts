/**
 * Names in the upper pool: `member.zone`. The zone is the part after the last dot, so member names may contain dots and zone names
 * may not.
 */

import { isLearning } from "./zone-finder.ts";

/** Receivers in other zones: the zones of this node's region, or all zones. */
export type WideScope = "region" | "all";

const namePattern = /^[A-Za-z0-9_-]{1,63}$/;

/**
 * Throws RangeError for a zone name that is empty, longer than 63 characters, has others than letters, digits, `-`, `_`, or is learnt.
 */
export function checkZoneName(zone: string): void {
  checkName("zone", zone);
}

/** Throws RangeError for a region name as `checkZoneName`: it becomes the tag `zone` in the upper pool. */
export function checkRegionName(region: string): void {
  checkName("region", region);
}

function checkName(what: string, name: string): void {
  if (!namePattern.test(name))
    throw new RangeError(`${what} name ${JSON.stringify(name)}: use 1 to 63 letters, digits, "-" and "_"`);
  if (isLearning(name))
    throw new RangeError(`${what} name ${JSON.stringify(name)}: levels need a name that does not change`);
}

export function upperName(name: string, zone: string): string {
  return `${name}.${zone}`;
}

/** The zone of a member of the upper pool. Undefined if its name has none. */
export function zoneOf(name: string): string | undefined {
  const zone = name.slice(name.lastIndexOf(".") + 1);
  return zone.length < name.length && namePattern.test(zone) ? zone : undefined;
}
