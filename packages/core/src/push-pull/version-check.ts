/**
 * Protocol version check before a push/pull is merged: do all members have a common version (memberlist state.go
 * verifyProtocol)?
 */
import { MemberState } from "../model/messages.ts";

/**
 * A member's state and version bytes. `vsn` is [pMin, pMax, pCur, dMin, dMax, dCur]: versions of memberlist's protocol (p) and
 * of the layer above (d). It is null or shorter if unknown.
 */
export interface VersionedMember {
  readonly name: string;
  readonly state: number;
  readonly vsn: ArrayLike<number> | null;
}

/** Returns undefined if all versions fit; otherwise one line that names a member and the reason. */
export function checkVersions(
  local: readonly VersionedMember[],
  remote: readonly VersionedMember[],
): string | undefined {
  let pLow = 0;
  let pHigh = 255;
  let dLow = 0;
  let dHigh = 255;
  // Neighbours in the list usually share one array, which need not be checked again.
  let last: unknown;
  for (const members of [remote, local]) {
    for (const { state, vsn } of members) {
      if (vsn === last || state !== MemberState.alive || vsn === null || vsn.length < 5) continue;
      last = vsn;
      pLow = Math.max(pLow, vsn[0]!);
      pHigh = Math.min(pHigh, vsn[1]!);
      dLow = Math.max(dLow, vsn[3]!);
      dHigh = Math.min(dHigh, vsn[4]!);
    }
  }
  last = undefined;
  for (const members of [remote, local]) {
    for (const { name, vsn } of members) {
      if (vsn === last) continue;
      last = vsn;
      const known = vsn !== null && vsn.length >= 6;
      const protocol = known ? vsn[2]! : 0;
      const delegate = known ? vsn[5]! : 0;
      if (protocol < pLow || protocol > pHigh) return misfit(name, "memberlist", protocol, pLow, pHigh);
      if (delegate < dLow || delegate > dHigh) return misfit(name, "delegate", delegate, dLow, dHigh);
    }
  }
  return undefined;
}

function misfit(name: string, layer: string, speaks: number, low: number, high: number): string {
  const why =
    low > high
      ? `but the pool has no common version (one member requires at least ${low}, another at most ${high})`
      : `outside the pool's common range ${low} to ${high}`;
  return `member "${name}" speaks ${layer} protocol ${speaks}, ${why}`;
}
