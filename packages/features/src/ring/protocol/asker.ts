/** The questions of a hand-over: which peers this node asks, and what their answers change in their records. */

import type { Ask, Shared } from "./contract.ts";
import type { EarlierOwners } from "./earlier-owners.ts";
import { Inquiry, lacksAny } from "./inquiry.ts";
import { CONFIRMATION_MS } from "./limits.ts";
import { type Answer, hasYielded, type Question, type Standing } from "./messages.ts";
import type { Peer } from "./peer.ts";
import type { Peers } from "./peers.ts";
import type { Verdicts } from "./verdicts.ts";

/** Most peers that are asked at once. */
const WIDTH = 64;

/**
 * What this node needs from its peers. The first two apply before the end of its join.
 * - `list`: one peer's list of holders. That peer may leave as soon as this node is ready, and then answers no more.
 * - `sight`: that each peer lists this node's new term, so that the peer's state can be trusted; and whether an owner has settled.
 * - `outcomes`: that each peer yields, and confirms this node's incarnation.
 */
export type Need = "list" | "sight" | "outcomes" | "nothing";

interface Inquirer {
  need(): Need;
  isJoined(): boolean;
  question(to: string): Question;
}

export class Asker {
  readonly #s: Shared;
  readonly #peers: Peers;
  readonly #verdicts: Verdicts;
  readonly #earlier: EarlierOwners;
  readonly #own: Inquirer;
  /** Includes the questions whose inquiries have ended. */
  #underWay = 0;
  #hasList = false;
  /** The number of peers that are asked for the list. Each failure adds one. */
  #listWidth = 1;

  constructor(shared: Shared, peers: Peers, verdicts: Verdicts, earlier: EarlierOwners, own: Inquirer) {
    this.#s = shared;
    this.#peers = peers;
    this.#verdicts = verdicts;
    this.#earlier = earlier;
    this.#own = own;
  }

  /** Whether a question is under way, and no peer has listed the holders yet. */
  get awaitsList(): boolean {
    return !this.#hasList && this.#underWay > 0;
  }

  nextDeadline(): number {
    let deadline = Number.POSITIVE_INFINITY;
    for (const { inquiry } of this.#peers.asked) deadline = Math.min(deadline, inquiry!.dueAt);
    return deadline;
  }

  /** Repeats the questions that are due, settles if it can, and asks the peers whose answers are missing. */
  advance(): void {
    const { asked, open, witnesses, provisional } = this.#peers;
    const need = this.#own.need();
    for (const peer of asked) {
      // Gossip may have brought the holders that the answer lists.
      const { answer } = peer.inquiry!;
      if (answer && need === "outcomes") this.#earlier.accept(peer, answer);
      this.#continue(peer);
    }
    if (need === "nothing") return;
    if (need === "outcomes" && !this.awaitsList) this.#earlier.settleIfDone();
    this.#begin(open, need === "list" ? this.#listWidth : WIDTH);
    if (need !== "outcomes") return;
    if (open.size === 0) this.#begin(witnesses, WIDTH);
    if (this.#s.movesData) this.#begin(provisional, WIDTH);
  }

  /** A question may be older than this node's pause, so only the final state `out` counts without an answer. */
  onQuestion(name: string, { term, state }: Standing): void {
    const peer = this.#peers.get(name);
    if (peer?.stay?.term !== term) return;
    peer.stay.hasYielded ||= hasYielded(state);
    if (state === "out") {
      peer.stay.conclude("out");
      this.#s.emit({ type: "progress" });
    } else if (state !== peer.inquiry?.answer?.standing?.state) peer.inquiry?.wake();
    this.#continue(peer);
  }

  onAnswer(ask: Ask, answer: Answer | undefined): void {
    if (answer?.standing && this.#earlier.phase === "entering") this.#verdicts.noteFailedEarlier(answer.standing);
    const peer = this.#peers.recordOf(ask.question.to);
    this.#underWay--;
    if (answer) this.#noteList(peer, answer);
    else this.#listWidth = Math.min(this.#listWidth + 1, WIDTH);
    if (answer?.standing && ask.returnsFrom !== undefined)
      this.#followReturn(peer, ask, answer.standing, answer.holders);
    // A new term, phase or refutation has voided any other question.
    if (peer.inquiry?.pending === ask) {
      peer.inquiry.onEnd(answer);
      if (answer) this.#take(peer, answer);
    }
    this.#continue(peer);
    this.#s.emit({ type: "progress" });
  }

  /** A list of holders counts even if the peer has gone meanwhile. */
  #noteList(peer: Peer, { holders }: Answer): void {
    this.#hasList = true;
    if (this.#earlier.isSettled) return;
    peer.rumour = lacksAny(this.#s, holders) ? { holders, since: this.#s.now } : undefined;
  }

  #followReturn(peer: Peer, ask: Ask, standing: Standing, holders: Answer["holders"]): void {
    const isSameProcess = this.#verdicts.judgeReturn(peer, ask.returnsFrom!, standing);
    if (isSameProcess) this.#verdicts.noteCompanions(peer, holders);
    if (peer.inquiry?.pending !== ask) return;
    peer.returnsFrom = undefined;
    if (!this.#verdicts.isInReunion) return;
    // A term that has begun on the other side escapes the old verdict. A holder that reports its writes has been outdated instead.
    const hasRecoveredApart =
      standing.term !== ask.returnsFrom && standing.late !== undefined && !this.#s.reportsWrites;
    if (isSameProcess && !hasRecoveredApart) return;
    // A further question brings the new verdict.
    peer.failedAs = peer.stay!.term;
    peer.askAgain(this.#s.now);
  }

  #take(peer: Peer, answer: Answer): void {
    const { now, view, name } = this.#s;
    const { isSeen, incarnation, standing } = answer;
    const { stay } = peer;
    if (stay) {
      const isBehind = incarnation < view.member(name)!.incarnation;
      stay.confirmation = isBehind ? { is: "provisional", until: now + CONFIRMATION_MS } : { is: "lasting" };
      if (isSeen) stay.seenAt ??= now;
      if (isSeen) peer.isStranger = false;
      // A stranger has no verdict on this node before it lists this node.
      if (isSeen || (this.#earlier.isSettled && !peer.isStranger)) stay.hear();
      if (standing?.term === stay.term) stay.hasYielded ||= hasYielded(standing.state);
      if (standing) this.#verdicts.withdrawIfHarmless(peer, standing);
    }
    if (this.#own.isJoined()) this.#earlier.accept(peer, answer);
  }

  #begin(peers: Iterable<Peer>, width: number): void {
    for (const peer of peers) {
      if (this.#peers.asked.size >= width) return;
      if (peer.inquiry || !this.#mustAsk(peer)) continue;
      peer.inquiry = new Inquiry(this.#s, peer.name);
      this.#continue(peer);
    }
  }

  /** Ends the peer's inquiry, or asks the question that is due. Files the peer. */
  #continue(peer: Peer): void {
    const { inquiry } = peer;
    if (inquiry && !inquiry.pending) {
      if (!this.#mustAsk(peer)) peer.inquiry = undefined;
      else if (inquiry.isOver) this.#giveUp(peer);
      else if (inquiry.dueAt <= this.#s.now) {
        this.#underWay++;
        inquiry.ask(this.#own.question(peer.name), peer.returnsFrom);
      }
    }
    this.#peers.file(peer);
  }

  #giveUp(peer: Peer): void {
    peer.inquiry = undefined;
    if (this.#own.isJoined()) this.#earlier.giveUp(peer);
    this.#s.emit({ type: "progress" });
  }

  #mustAsk({ stay, isOpen, isInRing, arbitration }: Peer): boolean {
    switch (this.#own.need()) {
      case "nothing":
        return false;
      case "list":
        return !this.#hasList;
      case "sight":
        return isOpen && (isInRing || stay!.seenAt === undefined);
      case "outcomes": {
        const isExpiring = stay !== undefined && stay.confirmedUntil < this.#s.now + CONFIRMATION_MS / 2;
        const mustConfirm = this.#s.movesData && isExpiring;
        return isOpen || arbitration === "open" || mustConfirm;
      }
    }
  }
}
