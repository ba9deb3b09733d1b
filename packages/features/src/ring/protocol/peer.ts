/** The record of one peer in a hand-over. The ring's README draws the transitions. All times are monotonic ms. */

import type { Inquiry } from "./inquiry.ts";
import { UNHEARD_MS } from "./limits.ts";
import type { Answer, State } from "./messages.ts";

/**
 * - `yielded`: the peer holds no key for which this node ranks higher.
 * - `settled`: also, all members have yielded to the peer.
 * - `out`: the peer holds no key.
 */
export type Outcome = "yielded" | "settled" | "out";

/**
 * How far the peer has given up this node's keys.
 * - `unheard`: the peer may not know this node, or may have a verdict on it. It delays all keys until this time, and then acts as `holding`.
 * - `holding`: the peer delays the keys that it may hold.
 */
type Progress = { readonly is: "unheard"; readonly until: number } | { readonly is: "holding" | Outcome };

/**
 * When this node met the term.
 * - `early`: before this node settled, so it has counted the peer in.
 * - `after-pause`: before this node settled again after a pause.
 * - `late`: while this node was settled. The peer is a newcomer, or comes from the other side of a partition.
 * - `admitted`: the peer was `late`, and has had an outcome since.
 */
export type Meeting = "early" | "after-pause" | "late" | "admitted";

/**
 * The proof that the peer has not declared this node failed and then listed it as alive again.
 * - `lasting`: the peer lists this node's incarnation.
 * - `provisional`: the proof ends at this time, which may have passed.
 */
type Confirmation = { readonly is: "lasting" } | { readonly is: "provisional"; readonly until: number };

/** One term of a peer that the member list shows as a living holder. */
export class Stay {
  readonly term: string;
  met: Meeting;
  progress: Progress = { is: "holding" };
  confirmation: Confirmation = { is: "lasting" };
  /** When the peer first answered that it lists this node's term. */
  seenAt: number | undefined;
  /** Whether the peer has reported, in this term of this node, that it has yielded. */
  hasYielded = false;
  /** The start of the present suspicion. */
  suspectedAt: number | undefined;

  constructor(term: string, met: Meeting) {
    this.term = term;
    this.met = met;
  }

  get outcome(): Outcome | undefined {
    const { is } = this.progress;
    return is === "unheard" || is === "holding" ? undefined : is;
  }

  /** This node has begun a term. */
  meetAgain(): void {
    this.met = "early";
    this.seenAt = undefined;
    this.hasYielded = false;
  }

  doubt(since: number, now: number): void {
    this.progress = { is: "unheard", until: since + UNHEARD_MS };
    this.voidConfirmation(now);
  }

  hear(): void {
    if (this.progress.is === "unheard") this.progress = { is: "holding" };
  }

  conclude(outcome: Outcome): void {
    // A term ends with `out`, which a question can report before an older answer is accepted.
    if (this.outcome !== "out") this.progress = { is: outcome };
    if (this.met === "late") this.met = "admitted";
  }

  voidConfirmation(now: number): void {
    if (this.confirmedUntil >= now) this.confirmation = { is: "provisional", until: now };
  }

  get confirmedUntil(): number {
    return this.confirmation.is === "lasting" ? Number.POSITIVE_INFINITY : this.confirmation.until;
  }
}

/** After a change, `Peers.file` must sort the record into its groups again. */
export class Peer {
  readonly name: string;
  /** False once the member list has reaped the member, or if it has never had the member. */
  isListed = false;
  isInRing = false;
  /** Undefined: the member holds no keys, or has failed. */
  stay: Stay | undefined;

  /** This node's verdict: the term whose keys it may have taken without a release. */
  failedAs: string | undefined;
  /** From the member's return until its first answer: the term with which it had failed. */
  returnsFrom: string | undefined;
  /**
   * Until the member lists this node: it may come from the other side of a partition, although this node has no verdict on it.
   * It had failed before this node's entry, or it appears together with a returning peer.
   */
  isStranger = false;

  /** Until this node has settled: the term on whose answer it serves keys. */
  sourceTerm: string | undefined;
  /** Until this node has settled: the peer's list of holders, if this node lacks one of them. */
  rumour: { readonly holders: Answer["holders"]; readonly since: number } | undefined;
  /** Until this node has settled: set if the member is an arbiter. */
  arbitration: "open" | "done" | undefined;

  /** This node's questions to the peer. */
  inquiry: Inquiry | undefined;
  /** The passing state in this node's last answer. The peer awaits a notice of its end. */
  told: State | undefined;

  constructor(name: string) {
    this.name = name;
  }

  /** Whether the peer lacks the outcome that this node needs. A peer that has exited the ring must be `out`. */
  get isOpen(): boolean {
    if (!this.stay) return false;
    return this.isInRing ? this.stay.outcome === undefined : this.stay.outcome !== "out";
  }

  /** Voids the peer's answers, including an answer that is under way. */
  askAgain(now: number): void {
    this.stay?.doubt(now, now);
    this.inquiry = undefined;
  }
}
