/**
 * The reports behind this node's latest verdicts. A verdict ends the gossip about its member, and may be private. An observer that has
 * missed the gossip repeats its own report, and gets the whole report in reply.
 */
import { setNewest } from "@hearsay/core";
import type { ObserverReport } from "./messages.ts";
import { keptMs, maxCases } from "./refusals.ts";

/** Shortest time between two replies about one member: ms. */
const replyEveryMs = 100;

export class Verdicts {
  /** Key: name of a dead member. */
  readonly #kept = new Map<string, { readonly report: ObserverReport; readonly at: number; repliedAt: number }>();

  add(report: ObserverReport, now: number): void {
    if (report.observers.length > 1) setNewest(this.#kept, report.name, { report, at: now, repliedAt: now }, maxCases);
  }

  /** The member has returned, or is forgotten. */
  delete(name: string): void {
    this.#kept.delete(name);
  }

  /** The reply to the report of a lone observer, if one is due. A reply has several observers, so it causes no further reply. */
  replyTo({ name, incarnation, observers }: ObserverReport, now: number): ObserverReport | undefined {
    const kept = this.#kept.get(name);
    if (kept?.report.incarnation !== incarnation || observers.length > 1) return undefined;
    const ageMs = kept.report.ageMs + now - kept.at;
    if (ageMs > keptMs || now < kept.repliedAt + replyEveryMs) return undefined;
    kept.repliedAt = now;
    return { ...kept.report, ageMs };
  }
}
