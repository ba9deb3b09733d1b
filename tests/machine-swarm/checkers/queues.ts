/**
 * Checks that all queues and tables of a machine are bounded: membership broadcasts by the number of names, user
 * messages, exchanges and evidence by constants, and timers by their purposes. Each suspect must have exactly one
 * suspicion, or it would stay suspect forever. Dead members must be forgotten after a while.
 */
import type { MemberView } from "@hearsay/core";
import type { Checker, CheckerContext, Watched } from "./checker.ts";

/** Limits that are constants in `core`: `swim.ts`, `exchanges.ts`, `relay.ts`, `evidence-log.ts`. */
const maxUserQueue = 4096;
/** Push/pulls, and in addition the pings of a probe and of an address reclaim. */
const maxExchanges = 256 + 8;
const maxRelays = 1024;
/** Number of timer kinds with at most one timer, which are all but relay and suspicion. */
const singleTimers = 9;
const maxEvidence = 64;

export class Queues implements Checker {
  readonly name = "queues";
  readonly kind = "safety";
  /**
   * For each process and member: since when the member has been dead or left, while the process ran normally: world ms.
   */
  readonly #gone = new Map<Watched, Map<string, number>>();
  readonly #clocks = new Map<Watched, number>();

  onProcess(node: Watched): void {
    for (const earlier of this.#gone.keys()) if (earlier.place === node.place) this.#gone.delete(earlier);
    for (const earlier of this.#clocks.keys()) if (earlier.place === node.place) this.#clocks.delete(earlier);
    this.#gone.set(node, new Map());
  }

  onLook(node: Watched, members: readonly MemberView[], context: CheckerContext): void {
    const { broadcasts, queued, suspicions, timers, exchanges } = node.swim.inspect();
    const atMost = (what: string, count: number, limit: number) => {
      if (count > limit) context.report(this, node.name, `${count} ${what}, ${limit} allowed`);
    };
    atMost("membership broadcasts wait", broadcasts.length, context.names);
    for (const count of queued) atMost("user messages wait in a queue", count, maxUserQueue);
    const suspects = members.filter((member) => member.state === "suspect");
    if (suspicions.length !== suspects.length) {
      context.report(this, node.name, `${suspicions.length} suspicions for ${suspects.length} suspects`);
    }
    atMost("exchanges under way", exchanges, maxExchanges);
    atMost("timers set", timers, singleTimers + suspicions.length + maxRelays);
    for (const member of suspects) atMost("entries of evidence", node.swim.why(member.name).length, maxEvidence);
    this.#forgets(node, members, context);
  }

  /**
   * Dead and left members are forgotten when the probing order wraps around after `gossipToTheDeadMs`: at most one full
   * cycle later, at the pace of a process with the worst health score. After a stall or a clock jump the measurement
   * starts again.
   */
  #forgets(node: Watched, members: readonly MemberView[], context: CheckerContext): void {
    const gone = this.#gone.get(node);
    if (gone === undefined) return;
    const { place } = node;
    const { gossipToTheDeadMs, probeIntervalMs, awarenessMaxMult } = context.config;
    const held =
      Math.max(place.stalledUntil, place.blockedUntil) > context.now ||
      place.lastClockMs > context.now + place.clockOffset;
    if (held || this.#clocks.get(node) !== place.clockOffset) gone.clear();
    this.#clocks.set(node, place.clockOffset);
    const limitMs = gossipToTheDeadMs + (members.length + 2) * probeIntervalMs * awarenessMaxMult * 1.1;
    const present = new Set<string>();
    for (const { name, state } of members) {
      if (name === node.name || state === "alive" || state === "suspect") continue;
      present.add(name);
      const since = gone.get(name);
      if (since === undefined) gone.set(name, context.now);
      else if (context.now - since > limitMs) {
        const ms = Math.round(context.now - since);
        context.report(this, node.name, `${name} is ${state} and still remembered after ${ms} ms`, name);
      }
    }
    for (const name of gone.keys()) if (!present.has(name)) gone.delete(name);
  }
}
