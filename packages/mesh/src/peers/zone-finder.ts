/**
 * Learns this member's zone from the round-trip times to the others, for members with the tag `zone=auto`. A zone is near if most of
 * its members that were measured are. Members choose the largest near zone, which is the same for all members of one place, or found
 * one. The tag of each member tells the others its choice.
 */
import type { Rng } from "@hearsay/core";

/** The tag of a member that has not learnt its zone yet. */
export const undecidedZone = "auto";
const learntPrefix = `${undecidedZone}-`;

/** Largest round-trip time within a zone: ms. Data centres of one city are near each other; data centres of different countries are not. */
const nearMs = 10;
/** Time between two reviews, without a zone and with one: ms. */
const searchMs = 5000;
const reviewMs = 30_000;
/** Time for the first join and the first measurements: ms. */
const startMs = 15_000;
/** Other members that are measured before a member founds a zone; all of them in smaller pools. */
const measuredBeforeFounding = 20;
/** Shortest time after a change until the next one: ms. It doubles with each change. */
const firstPauseMs = 30_000;
const longestPauseMs = 3_600_000;

interface Candidate {
  readonly zone: string;
  size: number;
  /** Measured members that are near, less those that are not. */
  nearness: number;
}

export class ZoneFinder {
  readonly #name: string;
  readonly #rng: Rng;
  /** The latest two round-trip times of each member: ms. The smaller one counts, because a busy process answers late. */
  readonly #rtts = new Map<string, readonly [number, number]>();
  /** The chosen zone. It may have the name that other members were given. */
  #chosen: string | undefined;
  #reviewAt: number;
  #changeAt = 0;
  #pauseMs = firstPauseMs;

  constructor(name: string, rng: Rng, now: number) {
    this.#name = name;
    this.#rng = rng;
    this.#reviewAt = now + rng.jitter(startMs, 0.3);
  }

  /** Whether the tag names a zone with a given name that this member has chosen. */
  hasChosen(zone: string | undefined): boolean {
    return zone !== undefined && zone === this.#chosen;
  }

  onPing(name: string, rttMs: number): void {
    this.#rtts.set(name, [rttMs, this.#rtts.get(name)?.[0] ?? rttMs]);
  }

  forget(name: string): void {
    this.#rtts.delete(name);
  }

  /** Whether `choose` is due. */
  isDue(now: number): boolean {
    return now >= this.#reviewAt;
  }

  /**
   * The zone that this member should have.
   * @param current its tag
   * @param others names of the other living members
   * @param zoneOf undefined for members without a zone
   */
  choose(
    current: string,
    others: readonly string[],
    zoneOf: (name: string) => string | undefined,
    now: number,
  ): string {
    this.#reviewAt = now + this.#rng.jitter(current === undecidedZone ? searchMs : reviewMs, 0.5);
    const own = { zone: current, size: 1, nearness: 0 };
    const zones = new Map<string, Candidate>(current === undecidedZone ? [] : [[current, own]]);
    let near = 0;
    let measured = 0;
    for (const name of others) {
      const rtts = this.#rtts.get(name);
      const nearness = rtts === undefined ? 0 : Math.min(...rtts) < nearMs ? 1 : -1;
      if (nearness !== 0) measured++;
      if (nearness > 0) near++;
      const zone = zoneOf(name);
      if (zone === undefined) continue;
      const candidate = zones.get(zone) ?? { zone, size: 0, nearness: 0 };
      candidate.size++;
      candidate.nearness += nearness;
      zones.set(zone, candidate);
    }
    const candidates = [...zones.values()].filter((one) => one.nearness > 0 || (one === own && one.nearness === 0));
    // Sizes change. Of two near zones with given names, a member stays in the one that it has chosen.
    if (candidates.includes(own) && !isLearnt(current)) return current;
    const best = candidates.sort(compare)[0]?.zone;
    if (best === current) return current;
    if (best === undefined) {
      // Members that start together should not all found zones.
      const isReady = measured > 0 && measured >= Math.min(others.length, measuredBeforeFounding);
      return isReady && this.#rng.float() * (near + 1) < 1 ? this.#change(learntPrefix + this.#name, now) : current;
    }
    return current === undecidedZone || now >= this.#changeAt ? this.#change(best, now) : current;
  }

  #change(zone: string, now: number): string {
    this.#chosen = zone;
    this.#changeAt = now + this.#pauseMs;
    this.#pauseMs = Math.min(longestPauseMs, 2 * this.#pauseMs);
    return zone;
  }
}

/** Whether a member with this tag learns its zone. */
export function isLearning(zone: string | undefined): boolean {
  return zone !== undefined && (zone === undecidedZone || isLearnt(zone));
}

function isLearnt(zone: string): boolean {
  return zone.startsWith(learntPrefix);
}

/** Zones with given names come first, then larger ones. */
function compare(a: Candidate, b: Candidate): number {
  return Number(isLearnt(a.zone)) - Number(isLearnt(b.zone)) || b.size - a.size || (a.zone < b.zone ? -1 : 1);
}
