/**
 * Names in the upper pool: `member.zone`. The zone is the part after the last dot, so member names may contain dots and zone names
 * may not.
 */

/** Receivers in other zones: the zones of this node's region, or all zones. */
export type WideScope = "region" | "all";

/** The form of the name of a zone or region. */
export const namePattern = /^[A-Za-z0-9_-]{1,63}$/;

export function upperName(name: string, zone: string): string {
  return `${name}.${zone}`;
}

/** The zone of a member of the upper pool. Undefined if its name has none. */
export function zoneOf(name: string): string | undefined {
  const zone = name.slice(name.lastIndexOf(".") + 1);
  return zone.length < name.length && namePattern.test(zone) ? zone : undefined;
}
