/** Detects that a key rotation has outdated the option `keys`, with which a node without a keyring file would restart. */

import type { Keyring } from "@hearsay/wire";

export const outdatedKeysWarning =
  "the pool's keys have changed, and this node has no keyring file: it will be unable to rejoin with its configured keys after a restart; " +
  "before the next restart, list the pool's installed keys (primary key first) in HEARSAY_ENCRYPT_KEY, the keys option or a keyring file";

/**
 * Two members can talk only if each has the other's primary key.
 * @param configured the primary key first; empty with a keyring file
 */
export function areOutdated(configured: readonly Uint8Array[], current: Keyring | undefined): boolean {
  const [ownPrimary] = configured;
  const poolPrimary = current?.primary;
  if (!ownPrimary || !poolPrimary) return false;
  return !current.has(ownPrimary) || !configured.some((key) => Buffer.compare(key, poolPrimary) === 0);
}
