/**
 * Keeps a zone's knowledge of lost zones through restarts. The upper pool tells a new bridge nothing of failed bridges, so the members
 * of the zone pass on copies of their latest notice:
 *
 * - to a new bridge whose tentative notice omits a zone;
 * - to a newcomer while a zone is lost, because a quick deploy can replace all members before a new bridge sends its first notice.
 */
import { lanConfig } from "@hearsay/core";
import { Capability } from "@hearsay/mesh/peers/capabilities";
import { encodeNotice, type Notice, shifted, zonesIn } from "./messages.ts";
import { rankOf } from "./ranking.ts";
import type { RemoteView } from "./remote-view.ts";
import { type LevelsHost, type RememberedZone, runIn } from "./types.ts";

/** Delay before a new member gets a notice, so that it knows the sender by then: ms. */
export const newcomerMs = 1000;
/** Number of members that correct a tentative notice. Some of them may be new, too. */
const correctingMembers = 8;

export class NoticeCopies {
  readonly #name: string;
  readonly #bridges: number;
  readonly #host: LevelsHost;
  readonly #view: RemoteView;
  /** Failed members. They are no newcomers when they return: this node may be the one that was cut off. */
  readonly #failed = new Set<string>();
  readonly #newcomers = new Set<string>();
  #newcomersAt = Number.POSITIVE_INFINITY;

  /** @param bridges number of bridges that the zone chooses */
  constructor(name: string, bridges: number, host: LevelsHost, view: RemoteView) {
    this.#name = name;
    this.#bridges = bridges;
    this.#host = host;
    this.#view = view;
  }

  /** Answers a tentative notice that omits a known zone. Returns whether the notice is of that kind. */
  correct(bridge: string, notice: Notice, now: number): boolean {
    const known = this.#view.notice;
    if (!known || !notice.isTentative) return false;
    const named = zonesIn(notice);
    if (zonesIn(known).every((zone) => named.includes(zone))) return false;
    if (this.#isAmongFirst(correctingMembers)) this.send([bridge], known, now);
    return true;
  }

  onFailed(name: string): void {
    this.#failed.add(name);
  }

  /** To be called when a member has left or is reaped. */
  onRemoved(name: string): void {
    this.#failed.delete(name);
  }

  onJoined(name: string, now: number): void {
    const hasReturned = this.#failed.delete(name);
    if (hasReturned || !this.#view.notice?.lostSince?.length) return;
    this.#newcomers.add(name);
    this.#newcomersAt = Math.min(this.#newcomersAt, now + newcomerMs);
  }

  nextDeadline(): number {
    return this.#newcomersAt;
  }

  handleTimeout(now: number): void {
    if (now < this.#newcomersAt) return;
    const newcomers = this.#host.lower.scope.peers.living(Capability.levels).filter((one) => this.#newcomers.has(one));
    this.#newcomers.clear();
    this.#newcomersAt = Number.POSITIVE_INFINITY;
    // A few senders are enough: the bridges, and the members that are chosen to replace them.
    if (this.#host.upper || this.#isAmongFirst(this.#bridges)) this.send(newcomers, this.#view.notice!, now);
  }

  send(names: readonly string[], notice: Notice, now: number): void {
    runIn(this.#host, this.#host.lower, (scope) => {
      const copy = encodeNotice(shifted({ ...notice, isTentative: false, isCopy: true }, -now), scope.maxBytes);
      for (const name of names) scope.send(name, copy);
    });
  }

  #isAmongFirst(count: number): boolean {
    return rankOf(this.#name, this.#host.lower.scope.peers.living(Capability.bridges), 0, count) < count;
  }
}

/**
 * The other zones that a node knew in its previous run. They count as lost until a bridge sees them. The memory matters only if the whole zone
 * has restarted: otherwise a notice that is not tentative replaces it.
 */
export class RememberedZones {
  #zones: readonly RememberedZone[];
  readonly #keptMs: number;

  /** @param keptMs how long a lost zone is remembered */
  constructor(zones: readonly RememberedZone[] = [], keptMs = lanConfig.reconnectTimeoutMs) {
    this.#zones = zones;
    this.#keptMs = keptMs;
  }

  /** The zones that no notice has confirmed or replaced yet. */
  at(now: number): readonly RememberedZone[] {
    return this.#zones.filter(({ since }) => now < since + this.#keptMs);
  }

  /** To be called when this node sends notices itself. Its bridge has taken the zones over. */
  clear(): void {
    this.#zones = [];
  }

  /** A tentative notice with the remembered zones that it omits, as lost ones. Undefined if the notice needs no addition. */
  complete(notice: Notice, now: number): Notice | undefined {
    // A shortened notice also omits reachable zones.
    const isOpen = notice.isTentative && notice.sizes.length === notice.zones;
    const named = zonesIn(notice);
    this.#zones = isOpen ? this.at(now).filter(({ zone }) => !named.includes(zone)) : [];
    if (this.#zones.length === 0) return undefined;
    return {
      ...notice,
      lost: [...notice.lost, ...this.#zones.map(({ zone }) => zone)],
      lostSince: [...(notice.lostSince ?? []), ...this.#zones.map(({ since }) => since)],
    };
  }
}
