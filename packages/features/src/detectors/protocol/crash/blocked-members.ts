/**
 * Members behind a firewall that refuses connections. A search for crashed members (`watched-members.ts`) dials members that have never
 * accepted a connection of this node, and would take such a member for crashed whenever it is paused. So a watcher that is refused
 * again and again by a listed member tells all members. A false report only leaves the member's crash to its watchers and to probes.
 */
import type { RapidGossip } from "@hearsay/mesh/rapid-gossip";
import type { BlockedReport, CrashReport } from "./messages.ts";

/** Time for which a report holds: ms. Watchers dial at least every 72 s, and one report in `renewMs` spreads. */
const keptMs = 120_000;
const renewMs = 30_000;

export class BlockedMembers {
  readonly #makeGossip: () => RapidGossip<CrashReport>;
  /** Made at its first use, because most pools have no such member. */
  #gossip: RapidGossip<CrashReport> | undefined;
  /** When each living member was last reported: ms. */
  readonly #reportedAt = new Map<string, number>();

  constructor(makeGossip: () => RapidGossip<CrashReport>) {
    this.#makeGossip = makeGossip;
  }

  has(name: string, now: number): boolean {
    return this.#ageMs(name, now) < keptMs;
  }

  /** Adds a report about a living member, and spreads it if it is new. */
  add(report: BlockedReport, now: number): void {
    if (this.#ageMs(report.name, now) < renewMs) return;
    this.#reportedAt.set(report.name, now);
    this.#gossip ??= this.#makeGossip();
    this.#gossip.add(report.name, () => report, now);
  }

  /** The member is gone, or has restarted. */
  delete(name: string): void {
    if (this.#reportedAt.delete(name)) this.#gossip?.remove(name);
  }

  nextDeadline(): number {
    return this.#gossip?.nextDeadline() ?? Number.POSITIVE_INFINITY;
  }

  handleTimeout(now: number): void {
    this.#gossip?.handleTimeout(now);
  }

  #ageMs(name: string, now: number): number {
    return now - (this.#reportedAt.get(name) ?? Number.NEGATIVE_INFINITY);
  }
}
