/** The state of one term of a peer, as the new owner of a hand-over sees it. The ring's README draws the transitions. Times are monotonic ms. */

/** Longest time for which a peer delays keys that it has not owned, and the lifetime of a provisional confirmation. */
export const NOTICE_MS = 1000;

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

export class Peer {
  readonly name: string;
  /** Undefined for an arbiter. */
  readonly term: string | undefined;
  met: Meeting;
  progress: Progress = { is: "holding" };
  confirmation: Confirmation = { is: "lasting" };
  /** Until the peer's first answer: the term with which this node has regarded the member as failed. */
  failedAs: string | undefined;
  /** When the peer first answered that it lists this node's term. */
  seenAt: number | undefined;

  constructor(name: string, term: string | undefined, met: Meeting, failedAs?: string) {
    this.name = name;
    this.term = term;
    this.met = met;
    this.failedAs = failedAs;
  }

  get outcome(): Outcome | undefined {
    const { is } = this.progress;
    return is === "unheard" || is === "holding" ? undefined : is;
  }

  /** A copy that has to answer again. Answers that are under way reach only the original. */
  renewed(now: number, met = this.met): Peer {
    const peer = new Peer(this.name, this.term, met, this.failedAs);
    peer.confirmation = this.confirmation;
    peer.doubt(now, now);
    return peer;
  }

  doubt(since: number, now: number): void {
    this.progress = { is: "unheard", until: since + NOTICE_MS };
    this.voidConfirmation(now);
  }

  hear(): void {
    if (this.progress.is === "unheard") this.progress = { is: "holding" };
  }

  conclude(outcome: Outcome): void {
    this.progress = { is: outcome };
    if (this.met === "late") this.met = "admitted";
  }

  confirm(is: Confirmation["is"], now: number): void {
    this.confirmation = is === "lasting" ? { is } : { is, until: now + NOTICE_MS };
  }

  voidConfirmation(now: number): void {
    if (this.isConfirmedAt(now)) this.confirmation = { is: "provisional", until: now };
  }

  isConfirmedAt(time: number): boolean {
    return this.confirmation.is === "lasting" || this.confirmation.until >= time;
  }
}
