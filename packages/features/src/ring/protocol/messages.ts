/** The question and the answer of a hand-over. Both are values of requests, and carry the sender's standing towards the receiver. */

/**
 * - `unaware`: the sender's ring lacks the receiver.
 * - `releasing`: the sender still holds keys that it must release.
 * - `yielded`: the sender holds no key for which the receiver ranks higher.
 * - `settled`: also, all members have yielded to the sender.
 * - `out`: the sender holds no key.
 */
export const states = ["unaware", "releasing", "yielded", "settled", "out"] as const;
export type State = (typeof states)[number];

/** A member that has answered with a passing state sends a question when that state ends: the notice. */
export const isPassing = (state: State): boolean => state === "unaware" || state === "releasing";
export const hasYielded = (state: State) => state === "yielded" || state === "settled";

export const MAX_ENDED = 64;
export const MAX_CHANGES = 256;

/** The ages of the last writes to the keys that the sender has released: ms. */
export interface Changes {
  readonly keys: readonly (readonly [hash: number, agoMs: number])[];
  /** Of all other keys. */
  readonly others: number;
}

/** The sender's last confirmed writes, and the terms that it has seen end. Each number is an age in ms. Undefined is never. */
export interface Account {
  readonly wrote: number | undefined;
  readonly wroteBeforeTerm: number | undefined;
  /** The sender's verdict on the receiver. */
  readonly tookOver: number | undefined;
  /** Until the sender listed the failed receiver again. */
  readonly wroteInstead: number | undefined;
  readonly ended: readonly (readonly [name: string, term: string, agoMs: number])[];
  /** The latest end that the list has no space for. */
  readonly forgotten: number | undefined;
}

export interface Standing {
  readonly term: string;
  readonly state: State;
  /** The terms that the sender regards as failed, each after its member's name. */
  readonly failed: readonly string[];
  /** The receiver's term that the sender did not know when it settled. */
  readonly late?: string | undefined;
  readonly note?: number | undefined;
  readonly changes?: Changes | undefined;
  /** Only after a failure or an exit, and for a holder with `onOutdated`. */
  readonly account?: Account | undefined;
}

export interface Question {
  readonly ring: string;
  /** A member other than `to` relays the question. */
  readonly from: string;
  readonly to: string;
  /** A hash of the holders that the sender knows. */
  readonly digest: string;
  readonly standing: Standing;
}

export interface Answer {
  /** Whether the sender lists the asker in this term, and does not suspect it. */
  readonly isSeen: boolean;
  /** The asker's incarnation in the sender's member list, or 0. */
  readonly incarnation: number;
  /** The members that may hold keys. Empty if the digests are equal. */
  readonly holders: readonly (readonly [name: string, term: string])[];
  /** Undefined: the sender takes no part in the ring's hand-overs. */
  readonly standing?: Standing | undefined;
}
