/**
 * The take-overs in a hand-over: the terms whose keys this node has taken without a release, and the peers' verdicts on this node.
 * A method that is given a peer leaves `Peers.file` to its caller.
 */

import { Absences } from "./absences.ts";
import type { Shared } from "./contract.ts";
import { TERM_LENGTH } from "./drain-tag.ts";
import { REUNION_MS } from "./limits.ts";
import { type Answer, hasYielded, type Standing } from "./messages.ts";
import type { Peer } from "./peer.ts";
import type { Peers } from "./peers.ts";
import type { ReleaseQueue } from "./release-queue.ts";

/** Most records of failed members that the member list lacks: reaped ones, and strangers. */
export const MAX_FAILED = 256;

const nameIn = (verdict: string) => verdict.slice(0, -TERM_LENGTH);

export class Verdicts {
  readonly absences: Absences;
  readonly #s: Shared;
  readonly #peers: Peers;
  readonly #releases: ReleaseQueue;
  /** The term with which this node was last lost. */
  lostAs: string | undefined;
  /** Until then an unknown peer counts as a member of the other side of a partition: monotonic ms. */
  #reunionUntil = Number.NEGATIVE_INFINITY;

  constructor(shared: Shared, peers: Peers, releases: ReleaseQueue) {
    this.#s = shared;
    this.#peers = peers;
    this.#releases = releases;
    this.absences = new Absences(shared);
  }

  get isInReunion(): boolean {
    return this.#s.now < this.#reunionUntil;
  }

  beginReunion(): void {
    this.#reunionUntil = this.#s.now + REUNION_MS;
  }

  endReunion(): void {
    this.#reunionUntil = Number.NEGATIVE_INFINITY;
  }

  onOwnLoss(term: string): void {
    this.lostAs = term;
    this.absences.onOwnLoss();
  }

  /** This node takes the keys of the peer's term without a release. */
  takeOver(peer: Peer): void {
    peer.failedAs = peer.stay!.term;
    this.absences.onEnd(peer.name, peer.stay!, false);
  }

  /** The member list shows a term of the peer. Returns whether the peer may come from the other side of a partition. */
  onListed(peer: Peer, term: string, hadOtherTerm: boolean): boolean {
    if (this.isInReunion && !hadOtherTerm) peer.failedAs ??= term;
    peer.returnsFrom = peer.failedAs;
    this.absences.onListed(peer.name, term);
    return peer.isStranger || peer.returnsFrom !== undefined;
  }

  /** Forgets the oldest verdicts on reaped members. */
  prune(): void {
    const { reaped } = this.#peers;
    for (const peer of reaped) {
      if (reaped.size <= MAX_FAILED) break;
      this.#peers.change(peer, { failedAs: undefined });
    }
  }

  /** The members that had failed before this node's entry are strangers. */
  noteFailedEarlier({ failed }: Standing): void {
    for (const name of failed.map(nameIn)) if (!this.#peers.get(name)?.stay) this.#noteStranger(name);
  }

  /** The holders that a returning peer knows, and that have not answered this node yet, are strangers. */
  noteCompanions(of: Peer, holders: Answer["holders"]): void {
    for (const [name, term] of holders)
      if (this.#peers.get(name)?.stay?.term !== term && name !== of.name) this.#noteStranger(name);
    for (const peer of this.#peers.open) {
      const isNew = peer.stay!.met === "late" && peer.stay!.seenAt === undefined;
      if (!isNew || peer === of || peer.stay!.progress.is === "unheard") continue;
      peer.stay!.doubt(this.#s.now, this.#s.now);
      this.#noteStranger(peer.name);
    }
  }

  #noteStranger(name: string): void {
    if (name === this.#s.name) return;
    const { strangers } = this.#peers;
    this.#peers.change(this.#peers.recordOf(name), { isStranger: true });
    const [oldest] = strangers;
    if (strangers.size > MAX_FAILED) this.#peers.change(oldest!, { isStranger: false });
  }

  /** Judges the absence of a member that had failed with this term. Returns false if its process has restarted since. */
  judgeReturn({ name, isInRing }: Peer, failedAs: string, standing: Standing): boolean {
    if (standing.term !== failedAs && !standing.failed.includes(name + failedAs)) return false;
    const written = this.absences.judge(name, standing);
    if (written === "own-share") {
      // A member that has exited meanwhile has caused no release of its share.
      if (!isInRing) this.#releases.add("join", [name]);
      this.#releases.outdateShareOf(name);
    } else if (written !== "none" && this.#s.reportsWrites) this.#s.emit({ type: "outdated" });
    this.absences.onReturn(name, failedAs);
    return true;
  }

  /** A peer that keeps its term in spite of this node's verdict has found this node's side harmless. */
  withdrawIfHarmless(peer: Peer, { term, state }: Standing): void {
    if (peer.failedAs !== term || !hasYielded(state)) return;
    peer.failedAs = undefined;
    peer.stay!.met = "early";
  }

  /** The verdicts in this node's standing towards a member. */
  towards(name: string, isOwning: boolean): Pick<Standing, "failed" | "late" | "account"> {
    const { view, reportsWrites } = this.#s;
    const { stay, failedAs, isListed } = this.#peers.recordOf(name);
    const failed = [...this.#peers.failed].map((peer) => peer.name + peer.failedAs);
    if (failedAs !== undefined && !isListed) failed.push(name + failedAs);
    if (this.lostAs !== undefined) failed.push(this.#s.name + this.lostAs);
    // A node that has exited is not lost, so `failed` stays empty even if the member has a verdict on it.
    const isOwed = failed.length > 0 || !isOwning;
    const hasAccount = reportsWrites && isOwed && view.member(name) !== undefined;
    return {
      failed,
      account: hasAccount ? this.absences.accountFor(name, failedAs) : undefined,
      late: stay?.met === "late" || stay?.met === "admitted" ? stay.term : undefined,
    };
  }

  /** Whether the member may have served keys that this node has held in this term. */
  hasTakenOver(name: string, standing: Standing, ownTerm: string): boolean {
    const { term, failed, late } = standing;
    if (failed.some((verdict) => verdict === this.#s.name + ownTerm || this.#isOnSource(verdict)))
      return !this.#s.reportsWrites || this.absences.judge(name, standing) !== "none";
    const { stay, failedAs } = this.#peers.recordOf(name);
    // A failed peer that returns is met late, but was counted in.
    const wasUncounted = stay?.term === term && stay.met !== "early" && failedAs !== term;
    return wasUncounted && late === ownTerm;
  }

  #isOnSource(verdict: string): boolean {
    const peer = this.#peers.get(nameIn(verdict));
    return peer?.stay !== undefined && peer.sourceTerm === verdict.slice(-TERM_LENGTH);
  }
}
