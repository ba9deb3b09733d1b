/**
 * Decides which keys the side of a failed member may have written during the member's absence. The member gives an account of
 * its own writes. Any other term that has ended without a release may have been on its side. All times are monotonic ms.
 */

import type { Shared } from "./contract.ts";
import { DETECTION_MS, RETURN_MS, VERDICT_SPREAD_MS } from "./limits.ts";
import { type Account, MAX_ENDED, type Standing } from "./messages.ts";
import type { Stay } from "./peer.ts";

/** The keys that a side may have written. `own-share`: only keys for which the returning member ranks above this node. */
export type Written = "none" | "own-share" | "any";

/** The end of a peer's term, as this node has seen it. */
export interface End {
  readonly name: string;
  readonly term: string;
  readonly at: number;
  readonly wasReleased: boolean;
  readonly suspectedAt: number | undefined;
  /** Whether the peer had yielded to this node. */
  readonly hadYielded: boolean;
  /** Set when this node lists the term again: its own last write until then. */
  relisted?: { readonly wroteAt: number | undefined };
  /** When the process gave its account. */
  returnedAt?: number;
}

export class Absences {
  readonly #s: Shared;
  /** By name and term, the oldest first. */
  readonly #ends = new Map<string, End>();
  /** The latest end that `#ends` has no space for. */
  #forgottenAt: number | undefined;
  #wroteAt: number | undefined;
  #wroteBeforeTermAt: number | undefined;

  constructor(shared: Shared) {
    this.#s = shared;
  }

  get ends(): readonly Readonly<End>[] {
    return [...this.#ends.values()];
  }

  onWrite(now: number): void {
    this.#wroteAt = now;
  }

  onOwnLoss(): void {
    this.#wroteBeforeTermAt = this.#wroteAt;
  }

  onEnd(name: string, { term, suspectedAt, hasYielded }: Stay, wasReleased: boolean): void {
    const known = this.#ends.get(name + term);
    if (known && isOpen(known)) return void delete known.relisted;
    if (known && wasReleased) return;
    this.#ends.delete(name + term);
    this.#ends.set(name + term, { name, term, wasReleased, suspectedAt, hadYielded: hasYielded, at: this.#s.now });
    if (this.#ends.size <= MAX_ENDED) return;
    const [oldest] = this.#ends.values();
    this.#ends.delete(oldest!.name + oldest!.term);
    this.#forgottenAt = oldest!.at;
  }

  onListed(name: string, term: string): void {
    const end = this.#ends.get(name + term);
    if (end) end.relisted = { wroteAt: this.#wroteAt };
  }

  onReturn(name: string, term: string): void {
    const end = this.#ends.get(name + term);
    if (end) end.returnedAt = this.#s.now;
  }

  /** @param failedAs the receiver's term, if this node regards it as failed */
  accountFor(name: string, failedAs: string | undefined): Account {
    const ago = (at: number | undefined) => (at === undefined ? at : Math.floor(this.#s.now - at));
    const end = failedAs ? this.#ends.get(name + failedAs) : undefined;
    const relisted = end?.relisted;
    return {
      wrote: ago(this.#wroteAt),
      wroteBeforeTerm: ago(this.#wroteBeforeTermAt),
      tookOver: failedAs ? (ago(end?.at) ?? Number.MAX_SAFE_INTEGER) : undefined,
      wroteInstead: failedAs ? ago(relisted ? relisted.wroteAt : this.#wroteAt) : undefined,
      ended: Array.from(this.#ends.values(), ({ name, term, at }) => [name, term, ago(at)!]),
      forgotten: ago(this.#forgottenAt),
    };
  }

  /** The result is `any` unless the sender returns from a failure, and gives an account. */
  judge(from: string, standing: Standing): Written {
    const { account, term } = standing;
    const absence = this.#absenceOf(from, standing);
    if (!absence || !account) return "any";
    const firstVerdictAt = Math.min(absence.at, this.#s.now - (account.tookOver ?? 0));
    const beganAt = Math.min(firstVerdictAt - DETECTION_MS, absence.suspectedAt ?? firstVerdictAt);
    if (!this.#wasAlone(absence, account, beganAt)) return "any";
    const writes = [absence.term === term ? account.wrote : account.wroteBeforeTerm, account.wroteInstead];
    if (!writes.some((agoMs) => this.#isSince(firstVerdictAt - VERDICT_SPREAD_MS, agoMs))) return "none";
    // A member that has yielded takes a key of this node only after it has seen this node's term end.
    const sawEnd = account.ended.some(([name, , agoMs]) => name === this.#s.name && this.#isSince(beganAt, agoMs));
    const tookOver = sawEnd || account.tookOver !== undefined;
    return absence.hadYielded && !tookOver ? "own-share" : "any";
  }

  #absenceOf(from: string, { term, failed }: Standing): End | undefined {
    const { now } = this.#s;
    const isRecent = ({ wasReleased, returnedAt = now }: End) => !wasReleased && now < returnedAt + RETURN_MS;
    const isOfSender = (end: End) => end.name === from && (end.term === term || failed.includes(from + end.term));
    return [...this.#ends.values()].findLast((end) => isOfSender(end) && isRecent(end));
  }

  /** Whether every other term that has ended since that time, on either side, is accounted for. */
  #wasAlone(absence: End, account: Account, since: number): boolean {
    if (this.#isSince(since, account.forgotten) || (this.#forgottenAt ?? since) > since) return false;
    if ([...this.#ends.values()].some((end) => end !== absence && isOpen(end) && end.at >= since)) return false;
    return account.ended.every(([name, term, agoMs]) => {
      if (!this.#isSince(since, agoMs) || name === this.#s.name) return true;
      const end = this.#ends.get(name + term);
      return end ? !isOpen(end) : this.#s.view.holders.terms.get(name) === term;
    });
  }

  #isSince(at: number, agoMs: number | undefined): boolean {
    return agoMs !== undefined && this.#s.now - agoMs >= at;
  }
}

/** Whether the term may have confirmed writes that this node knows nothing of. */
const isOpen = ({ wasReleased, returnedAt }: End): boolean => !wasReleased && returnedAt === undefined;
