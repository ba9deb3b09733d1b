/**
 * Tombstones: records of leaves and deaths that outlast the member list's entries. They stop outdated alive messages from a peer that has
 * not noticed its own absence (`absence.ts`).
 *
 * A tombstone names a process, so it never delays a restart. A death has no lasting tombstone, because the other side of a healed
 * partition returns with the same processes and incarnations.
 */

import type { Shared } from "../context/shared.ts";
import type { ValidAlive } from "../model/claim.ts";
import { addressText } from "../model/endpoint.ts";
import { MemberState, MessageType, type PushPullNode } from "../model/messages.ts";
import { processIdIn } from "../model/process-id.ts";
import { setNewest } from "../util/bounded.ts";

/** Beyond this number, the oldest tombstone is evicted. */
const maxTombstones = 4096;

interface Tombstone {
  readonly processId: number;
  readonly incarnation: number;
  readonly expiresAt: number;
  /** When the process was last told of its tombstone: ms. */
  toldAt: number;
}

export class Tombstones {
  readonly #s: Shared;
  /** Key: name of the member. */
  readonly #byName = new Map<string, Tombstone>();

  constructor(shared: Shared) {
    this.#s = shared;
  }

  /** Records a member that has left, or a dead member in the list of this node's seed. A death counts for `gossipToTheDeadMs`. */
  add({ name, incarnation, state, vsn }: PushPullNode): void {
    const { config, now } = this.#s;
    const processId = processIdIn(vsn);
    if (processId === undefined) return;
    const expiresAt = state === MemberState.left ? Number.POSITIVE_INFINITY : now + config.gossipToTheDeadMs;
    const tombstone = { processId, incarnation, expiresAt, toldAt: Number.NEGATIVE_INFINITY };
    setNewest(this.#byName, name, tombstone, maxTombstones);
  }

  /** Whether the claim is older than the leave or death of its process. The process is told, so that it can refute if it lives. */
  refuses({ node, incarnation, addr, port, vsn }: ValidAlive): boolean {
    const s = this.#s;
    const tombstone = this.#byName.get(node);
    if (!tombstone || s.now >= tombstone.expiresAt) return false;
    if (tombstone.processId !== processIdIn(vsn) || incarnation > tombstone.incarnation) return false;
    if (s.now - tombstone.toldAt >= s.config.probeIntervalMs) {
      tombstone.toldAt = s.now;
      const suspect = { type: MessageType.suspect, incarnation: tombstone.incarnation, node, from: s.name };
      s.send({ address: addressText(addr), port }, suspect, false);
    }
    return true;
  }
}
