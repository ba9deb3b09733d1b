/**
 * Shortens the leave of this node. In each phase of Serf's leave, the node sends its message directly to every living member, until
 * the member confirms its new status. The gossip continues, so a silent member only restores Serf's timing.
 */
import type { CapablePeer } from "@hearsay/mesh/capable-peers";
import type { ZoneScope } from "@hearsay/mesh/extension";
import { encode, Kind, processRevision } from "./messages.ts";

/** Time between two rounds of questions: ms. */
const intervalMs = 50;
/** Most members asked in a round, so that their answers fit the receive buffer. */
const perRound = 200;

export class ConfirmedLeave {
  readonly #scope: ZoneScope;
  #wanted: Kind | undefined;
  /** The members that have not confirmed this phase, in the order of their next question. */
  #open = new Set<string>();
  #isFirstRound = true;
  #askAt = Number.POSITIVE_INFINITY;

  constructor(scope: ZoneScope) {
    this.#scope = scope;
  }

  get deadline(): number {
    return this.#askAt;
  }

  onMessage({ name, endpoint }: CapablePeer, kind: Kind): void {
    const { serf, attestor } = this.#scope;
    if (kind !== Kind.leaveQuestion) {
      if (this.#wanted !== undefined && kind >= this.#wanted) this.#open.delete(name);
      return;
    }
    this.#scope.handoff?.avoid(name);
    const status = serf.member(name)?.status;
    if (status === "left") this.#scope.send(endpoint, encode({ kind: Kind.left }));
    // With enforced claims a member needs no intent, and is never in the status leaving.
    else if (status === "leaving" || attestor?.mustProve(name))
      this.#scope.send(endpoint, encode({ kind: Kind.leaving }));
  }

  /** To be called after each input while this node leaves. */
  review(now: number): void {
    const { serf, peers, name: own } = this.#scope;
    const wanted = serf.leavePhase === "intent" ? Kind.leaving : Kind.left;
    if (wanted !== this.#wanted) {
      const others = serf.members().filter(({ name, state }) => name !== own && ["alive", "suspect"].includes(state));
      const canAll = others.every(({ name }) => (peers.find(name)?.revision ?? 0) >= processRevision);
      this.#wanted = wanted;
      this.#open = new Set(others.map(({ name }) => name));
      this.#isFirstRound = true;
      this.#askAt = canAll ? now : Number.POSITIVE_INFINITY;
    }
    if (now >= this.#askAt) this.#ask(now);
    if (this.#open.size > 0 || this.#askAt === Number.POSITIVE_INFINITY) return;
    this.#askAt = Number.POSITIVE_INFINITY;
    serf.onLeaveConfirmed(now);
    this.review(now);
  }

  #ask(now: number): void {
    const { serf, peers, attestor } = this.#scope;
    // The signed leave must arrive first: a member that enforces claims takes an unsigned one for a suspicion.
    const waitsForProof = attestor !== undefined && this.#wanted === Kind.left && this.#isFirstRound;
    for (const name of [...this.#open].slice(0, perRound)) {
      const peer = peers.find(name);
      this.#open.delete(name);
      if (!peer?.alive) continue;
      // A member that leaves, too, closes without an answer if it is the last one.
      if (this.#wanted === Kind.leaving || serf.member(name)?.status !== "leaving") this.#open.add(name);
      if (!waitsForProof) serf.sendLeave(peer.endpoint, now);
      this.#scope.send(peer.endpoint, encode({ kind: Kind.leaveQuestion }));
    }
    this.#isFirstRound = false;
    this.#askAt = now + intervalMs;
  }
}
