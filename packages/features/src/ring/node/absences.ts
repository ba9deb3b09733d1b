/**
 * Decides whether the side of a failed member may have confirmed a write during the member's absence. The member gives an account of
 * its own writes. Any other term that has ended without a release may have been on its side. All times are monotonic ms.
 */

import type { TimeSource } from "@hearsay/node/time/scheduler";
import { LIMIT_MS } from "./hand-over-contract.ts";
import { type Account, MAX_ENDED, type Standing } from "./hand-over-messages.ts";
import { NOTICE_MS } from "./peer.ts";

/** The end of a peer's term, as this node has seen it. */
interface End {
  readonly name: string;
  readonly term: string;
  readonly at: number;
  readonly wasReleased: boolean;
  /** Set when this node lists the term again: its own last write until then. */
  relisted?: { readonly wroteAt: number | undefined };
  /** When the process gave its account. */
  returnedAt?: number;
}

export class Absences {
  readonly #name: string;
  readonly #time: TimeSource;
  /** By name and term, the oldest first. */
  readonly #ends = new Map<string, End>();
  /** The latest end that `#ends` has no space for. */
  #forgottenAt: number | undefined;
  #wroteAt: number | undefined;
  #wroteBeforeTermAt: number | undefined;

  constructor(name: string, time: TimeSource) {
    this.#name = name;
    this.#time = time;
  }

  onWrite(now: number): void {
    this.#wroteAt = now;
  }

  onOwnLoss(): void {
    this.#wroteBeforeTermAt = this.#wroteAt;
  }

  onEnd(name: string, term: string, wasReleased: boolean): void {
    const known = this.#ends.get(name + term);
    if (known && isOpen(known)) return void delete known.relisted;
    if (known && wasReleased) return;
    this.#ends.delete(name + term);
    this.#ends.set(name + term, { name, term, wasReleased, at: this.#time.now() });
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
    if (end) end.returnedAt = this.#time.now();
  }

  /** @param failedAs the receiver's term, if this node regards it as failed */
  accountFor(name: string, failedAs: string | undefined): Account {
    const ago = (at: number | undefined) => (at === undefined ? at : Math.floor(this.#time.now() - at));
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

  /**
   * Whether the sender returns from a failure, and its side cannot have confirmed a write meanwhile.
   * @param living the terms of the members that this node lists
   */
  isHarmless(from: string, { term, failed, account }: Standing, living: ReadonlyMap<string, string>): boolean {
    const now = this.#time.now();
    const ends = [...this.#ends.values()];
    const isRecent = ({ wasReleased, returnedAt = now }: End) => !wasReleased && now < returnedAt + LIMIT_MS;
    const absence = ends.findLast(
      (end) => end.name === from && isRecent(end) && (end.term === term || failed.includes(from + end.term)),
    );
    if (!absence || !account) return false;
    const firstVerdictAt = Math.min(absence.at, now - (account.tookOver ?? 0));
    // Other members may have taken over a little earlier, and a partition begins well before its first verdict.
    const [writesSince, endsSince] = [firstVerdictAt - NOTICE_MS, firstVerdictAt - LIMIT_MS];
    const isSince = (at: number, agoMs: number | undefined) => agoMs !== undefined && now - agoMs >= at;
    const writes = [absence.term === term ? account.wrote : account.wroteBeforeTerm, account.wroteInstead];
    if (writes.some((agoMs) => isSince(writesSince, agoMs))) return false;
    if (isSince(endsSince, account.forgotten) || (this.#forgottenAt ?? endsSince) > endsSince) return false;
    if (ends.some((end) => end !== absence && isOpen(end) && end.at >= endsSince)) return false;
    return account.ended.every(([name, ended, agoMs]) => {
      if (!isSince(endsSince, agoMs) || name === this.#name) return true;
      const end = this.#ends.get(name + ended);
      return end ? !isOpen(end) : living.get(name) === ended;
    });
  }
}

/** Whether the term may have confirmed writes that this node knows nothing of. */
const isOpen = ({ wasReleased, returnedAt }: End): boolean => !wasReleased && returnedAt === undefined;
