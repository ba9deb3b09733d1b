/**
 * Limits for incarnations in claims, so that a member can always refute with a number that the others accept.
 *
 * No fixed limit can do that: a claim at the limit needs a refutation above it. So the limit rises by one each second of the wall
 * clock, and a refutation that is too high now is accepted a moment later. Members reach `alwaysAccepted` only after a forged claim,
 * so no clock matters in an honest pool.
 */

import type { Shared } from "../context/shared.ts";
import type { Endpoint } from "../model/endpoint.ts";
import { aliveOf } from "../model/member.ts";
import { TokenBucket } from "../util/token-bucket.ts";

/** Highest incarnation that can still be refuted. */
const lastIncarnation = 0xffff_fffe;
/** Claims up to this incarnation are accepted at any time. The rising limit starts here, in 1970. */
export const alwaysAccepted = 2 ** 29;
/** The limit stops here, in 2089. */
const highestLimit = 0xfffe_0000;
/** How much higher the limit is for alive messages about other members: room for refutations, and for clocks that differ (s). */
export const refutationRoom = 60;
/** Limit for refutations of claims above the limit, which any peer can cause. */
const answersPerSecond = 10;

/** This node's next incarnation. It stays at the highest value once that is reached. */
export function nextIncarnation(incarnation: number): number {
  return Math.min(lastIncarnation, incarnation + 1);
}

export class IncarnationLimits {
  readonly #s: Shared;
  /** When a claim about this node was last accepted above the limit: ms. */
  #exceededAt = Number.NEGATIVE_INFINITY;
  #answers: TokenBucket | undefined;

  constructor(shared: Shared) {
    this.#s = shared;
  }

  /** Whether a claim about this node may raise its incarnation. Above the limit, claims raise it no faster than the limit rises. */
  allowsOwn(incarnation: number): boolean {
    const s = this.#s;
    if (incarnation < s.incarnation || this.isWithin(incarnation, 0)) return true;
    if (incarnation > s.incarnation || s.now < this.#exceededAt + 1000) return false;
    this.#exceededAt = s.now;
    return true;
  }

  /**
   * Refutes a claim about this node that is above the limit, to the member that has sent it: Serf's agents believe
   * such claims, and spread the refutation. This node keeps its incarnation, because the other members would refuse the higher one.
   */
  refuteToSender(claimed: number, from: Endpoint | undefined): void {
    const s = this.#s;
    if (!from || claimed <= s.incarnation || claimed >= lastIncarnation || !s.healthy || s.leaving) return;
    this.#answers ??= new TokenBucket(answersPerSecond, answersPerSecond);
    if (!this.#answers.take(s.now)) return;
    if (s.members.all().some(({ endpoint }) => endpoint.port === from.port && endpoint.address === from.address))
      s.send(from, { ...aliveOf(s.self), incarnation: claimed + 1 }, false);
  }

  /** Whether an alive message may give another member this incarnation. */
  allowsAlive(incarnation: number, known: number): boolean {
    return incarnation <= known || this.isWithin(incarnation, refutationRoom);
  }

  /** Whether a suspect or dead message may give another member this incarnation. The member can refute it whatever its clock says. */
  allowsAccusation(incarnation: number, known: number): boolean {
    return incarnation <= Math.max(known, alwaysAccepted);
  }

  /** Whether an incarnation exceeds the present limit by `room` at most. */
  isWithin(incarnation: number, room: number): boolean {
    if (incarnation <= alwaysAccepted + room) return true;
    const { options, now } = this.#s;
    const seconds = Math.floor((options.wallNow?.() ?? now) / 1000);
    return incarnation <= Math.min(highestLimit, alwaysAccepted + seconds) + room;
  }
}
