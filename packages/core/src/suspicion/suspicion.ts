/**
 * Suspicion timeout: how long a suspected member may take to refute before it is declared dead. It starts at `maxMs`. Each
 * further member that suspects it independently shortens the timeout, down to `minMs` (Lifeguard section IV-B, LHA-Suspicion;
 * memberlist suspicion.go). `suspicions.ts` sets the timer.
 */

import { suspicionTotalMs } from "../model/formulas.ts";
import { Silence } from "./adaptive-timeout.ts";

/** Further pings of this node before a member is declared dead. See `ClaimGuard.isProtected` and `SwimOptions.hasLossyLinks`. */
export const checksBeforeDeath = 3;

/** This node's own pings to a suspect that a peer has declared dead (`second-hand-deaths.ts`). */
export interface Verification {
  readonly silence: Silence;
  pingsLeft: number;
  /** The time for the last ack has passed. */
  isOver: boolean;
  /** The dead message that waits for the result. */
  message?: { readonly incarnation: number; readonly suspector: string };
}

export class Suspicion {
  /** Number of confirmations that shorten the timeout to `minMs`. With 0, it is `minMs` from the start. */
  readonly wanted: number;
  /** The first suspector, followed by those that confirmed the suspicion. */
  readonly #suspectors: string[];
  readonly startedAt: number;
  readonly minMs: number;
  readonly maxMs: number;
  /** Pings that the member still gets before it is declared dead. */
  checksLeft = 1;
  /** Whether the member has got the first of these pings. */
  isChecked = false;
  /** Whether this node suspects the member by its own observation. */
  isOwn = false;
  /** Whether the member was a suspect already when this node learned of it from a list. */
  isInherited = false;
  /** When this node last sent the suspicion to the member over TCP: ms. */
  toldAt = Number.NEGATIVE_INFINITY;
  /** The end of the timeout if too few confirmations come: ms. */
  endsBy = Number.POSITIVE_INFINITY;
  /** Confirmations that the timeout does not wait for. */
  waived = 0;
  readonly silence: Silence;
  verification: Verification | undefined;
  #heldUntil = 0;

  constructor(name: string, suspector: string, wanted: number, minMs: number, maxMs: number, now: number) {
    this.silence = new Silence(name, now);
    this.startedAt = now;
    this.wanted = wanted;
    this.minMs = minMs;
    this.maxMs = maxMs;
    this.#suspectors = [suspector];
  }

  get confirmations(): number {
    return this.#suspectors.length - 1;
  }

  /** When the member is declared dead unless it refutes: ms. */
  get deadline(): number {
    const totalMs = suspicionTotalMs(this.confirmations + this.waived, this.wanted, this.minMs, this.maxMs);
    return Math.max(this.#heldUntil, Math.min(this.startedAt + totalMs, this.endsBy));
  }

  /** Gives the member time until `at` to answer or refute, however many members suspect it. */
  hold(at: number): void {
    this.#heldUntil = at;
  }

  /**
   * Adds a suspector. Returns false if it is not new, or if no more confirmations are wanted: the suspect message is then not
   * gossiped.
   */
  confirm(suspector: string): boolean {
    if (this.confirmations >= this.wanted || this.#suspectors.includes(suspector)) return false;
    this.#suspectors.push(suspector);
    return true;
  }

  /** This node has found the member silent, too. `accepts`: see `Silence`. */
  witness(accepts: boolean | undefined): void {
    this.isOwn = true;
    this.silence.accepts = accepts ?? this.silence.accepts;
  }

  /** The suspicion as if it had begun now, with the first suspector only. */
  renewed(now: number): Suspicion {
    const suspicion = new Suspicion(this.silence.name, this.#suspectors[0]!, this.wanted, this.minMs, this.maxMs, now);
    suspicion.checksLeft += checksBeforeDeath;
    return suspicion;
  }
}
