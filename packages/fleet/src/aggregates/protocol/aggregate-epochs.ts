/**
 * Decides whether to follow another node into a different epoch. The next epoch is accepted without confirmation when
 * the current one is about to end, since it would begin anyway. Any other epoch is accepted when two members have
 * announced it, or one member twice with a round in between. So no single packet, forged or from a faulty process,
 * moves a node out of its epoch. An epoch number that is very far away is accepted only by a node that has had no
 * exchange in its own epoch; so a node that was misled returns. After the last number, epochs start again at 1.
 */

/** The last epoch number. With ten milliseconds an epoch it lasts for 89,000 years. */
export const maxEpoch = 2 ** 48;
/** Maximum distance to an epoch that is considered: more than a year of epochs of one second. */
const maxEpochJump = 2 ** 26;
/** Rounds before the end of the current epoch in which the next one may begin, since clocks and delays vary. */
const earlyRounds = 2;
/** Maximum number of announcements remembered. Beyond this the oldest is evicted. */
const maxClaims = 8;

/** "believed": follow it. "unconfirmed": another announcement is needed. "too-far": too far away. */
type ClaimOutcome = "believed" | "unconfirmed" | "too-far";

interface Claim {
  readonly from: string;
  readonly epoch: number;
  /** Time since the epoch began, according to the sender: ms. */
  readonly ageMs: number;
}

/** The epoch in which this node is. */
interface EpochPosition {
  /** 0: none yet. */
  readonly epoch: number;
  /** Monotonic ms. */
  readonly endsAt: number;
  /** Whether this node has had no exchange in the epoch. */
  readonly alone: boolean;
}

export function nextEpoch(epoch: number): number {
  return epoch >= maxEpoch ? 1 : epoch + 1;
}

export class EpochClaims {
  readonly #roundMs: number;
  readonly #epochMs: number;
  readonly #claims: { readonly from: string; readonly epoch: number; readonly at: number }[] = [];

  constructor(roundMs: number, epochRounds: number) {
    this.#roundMs = roundMs;
    this.#epochMs = roundMs * epochRounds;
  }

  get any(): boolean {
    return this.#claims.length > 0;
  }

  /** Evaluates the announcement of a different epoch. Undefined if that epoch is in the past. */
  evaluate(claim: Claim, position: EpochPosition, now: number): ClaimOutcome | undefined {
    const { epoch, endsAt, alone } = position;
    if (claim.epoch === nextEpoch(epoch) && now - claim.ageMs >= endsAt - earlyRounds * this.#roundMs)
      return "believed";
    const isFar = epoch > 0 && Math.abs(claim.epoch - epoch) > maxEpochJump;
    if (isFar && !alone) return claim.epoch > epoch ? "too-far" : undefined;
    if (!isFar && claim.epoch < epoch) return undefined;
    return this.#confirm(claim, now) ? "believed" : "unconfirmed";
  }

  /** Forgets all announcements after this node has changed its epoch. */
  clear(): void {
    this.#claims.length = 0;
  }

  #confirm({ from, epoch }: Claim, now: number): boolean {
    const isConfirmed = this.#claims.some((other) => {
      if (other.from === from && now - other.at < this.#roundMs) return false;
      const passed = epoch - other.epoch;
      return passed >= -1 && passed <= 1 + (now - other.at) / this.#epochMs;
    });
    if (isConfirmed) return true;
    const known = this.#claims.findIndex((other) => other.from === from && other.epoch === epoch);
    if (known >= 0) return false;
    if (this.#claims.length >= maxClaims) this.#claims.shift();
    this.#claims.push({ from, epoch, at: now });
    return false;
  }
}
