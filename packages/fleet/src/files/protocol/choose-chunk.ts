/** The choice of the next chunk: rarest first, as in BitTorrent (Cohen, "Incentives Build Robustness in BitTorrent", 2003, section 2.4.2). */
import type { Rng } from "@hearsay/core";

/**
 * Chooses a chunk to request from a peer: of the chunks that the peer has and that are missing here, one of which the fewest copies
 * are known. Equally rare chunks are chosen at random, so that several downloads request different ones. Allocates nothing.
 * @param own chunks that this node has
 * @param requested chunks that are on their way to this node
 * @param peer chunks that the peer has
 * @param copies number of known copies by chunk
 * @returns -1 if the peer has no such chunk
 */
export function chooseChunk(
  own: Uint8Array,
  requested: Uint8Array,
  peer: Uint8Array,
  copies: ArrayLike<number>,
  rng: Pick<Rng, "below">,
): number {
  let chosen = -1;
  let fewest = Number.POSITIVE_INFINITY;
  let equals = 0;
  for (let byte = 0; byte < peer.length; byte++) {
    let wanted = peer[byte]! & ~own[byte]! & ~requested[byte]!;
    for (; wanted !== 0; wanted &= wanted - 1) {
      const chunk = 8 * byte + 31 - Math.clz32(wanted & -wanted);
      const known = copies[chunk]!;
      if (known > fewest) continue;
      if (known < fewest) {
        fewest = known;
        equals = 0;
      }
      // Keeps each of the equally rare chunks with the same probability.
      if (rng.below(++equals) === 0) chosen = chunk;
    }
  }
  return chosen;
}

/**
 * The chunks that the publisher offers to a member: of those that the member lacks, the ones that were sent least often. So no chunk is
 * sent a second time before all others, although the member does not know yet what its peers have just received (super-seeding, BEP 16).
 * @param have chunks that the member has
 * @param sent number of times that each chunk was sent
 */
export function leastSent(own: Uint8Array, have: Uint8Array, sent: ArrayLike<number>): Uint8Array {
  const offered = new Uint8Array(own.length);
  let fewest = Number.POSITIVE_INFINITY;
  for (let byte = 0; byte < own.length; byte++) {
    for (let lacking = own[byte]! & ~(have[byte] ?? 0); lacking !== 0; lacking &= lacking - 1) {
      const times = sent[8 * byte + 31 - Math.clz32(lacking & -lacking)]!;
      if (times > fewest) continue;
      if (times < fewest) offered.fill(0);
      fewest = times;
      offered[byte]! |= lacking & -lacking;
    }
  }
  return offered;
}
