/**
 * Signed claims of a node with other zones. Its name in the pool of the bridges is `name.zone`, so keys and tickets can name members of
 * all zones in this way.
 */

import type { SignedClaimSettings } from "@hearsay/features/identity/node/identity-options";
import type { Signer } from "@hearsay/features/identity/protocol/signer";
import type { TrustSettings } from "@hearsay/features/identity/protocol/trust";

/** Times that a process can become a bridge before the numbers of its starts reach the numbers of the next ms. */
const STARTS_PER_MS = 64;

/** The settings for the pool of the zone: its members may also be named `name.zone`. */
export function identityInZone(settings: SignedClaimSettings, zone: string): SignedClaimSettings {
  const suffix = `.${zone}`;
  const own = (name: string) => (name.endsWith(suffix) ? name.slice(0, -suffix.length) : name);
  return { ...settings, zone, trust: withNames(settings.trust, own) };
}

/** The settings for the pool of the bridges: a name without a zone refers to a member of this zone. */
export function identityAbove({ zone, ...settings }: SignedClaimSettings): SignedClaimSettings {
  return { ...settings, trust: withNames(settings.trust, (name) => `${name}.${zone}`) };
}

/**
 * The signer for the pool of the bridges. A node can enter it several times, and each time is a start of its own.
 * @param entries number of earlier times
 */
export function signerAbove(signer: Signer, entries: number): Signer {
  return { ...signer, start: signer.start * STARTS_PER_MS + entries };
}

/** Adds further names of the listed members. */
function withNames(trust: TrustSettings, other: (name: string) => string): TrustSettings {
  const keys = Object.entries(trust.keys);
  return {
    ...trust,
    keys: Object.fromEntries([...keys.map(([name, key]) => [other(name), key] as const), ...keys]),
    unsigned: [...new Set([...trust.unsigned.map(other), ...trust.unsigned])],
  };
}
