/**
 * The promises of `ready()` (docs/production/health-checks.md, "The start").
 *
 * - A joiner that is ready without `not-synced` has each key and count that a ready member has held since before the joiner's start, if
 *   that holder has answered the joiner, and its process survives. Only a pause excuses a holder that has not answered.
 * - If the holder has left, the promise covers the items that the remaining members hold, unless an heir was killed or silent.
 * - A joiner fetches from one ready member, so the promise omits an item that a ready member has lacked during the joiner's start.
 * - Without further faults, a member that has joined is ready after the time of the transfers plus the waits without progress.
 *   A member that never joins fails the run, because its `ready()` never settles.
 */
import type { HearsayNode } from "hearsay";
import { type Checker, type Context, isNotSynced, type Process, valueFor } from "../checker.ts";
import type { Call } from "../history.ts";

/** The documented waits, for a silent source and then without progress, plus the interval of the checks: ms. */
const IDLE_MS = 3000 + 10_000 + 1000;

/** A shared key, or the only addition to a counter. */
interface Item {
  readonly name: string;
  isHeldBy(node: HearsayNode): boolean;
  /** When each process was first seen to be ready and to hold the item. */
  readonly heldSince: Map<Process, number>;
  /** When a process was last killed with the item. */
  killedAt?: number;
  /** When a ready process without `not-synced` was last seen to lack the item. */
  lackedAt?: number;
}

export class StartChecker implements Checker {
  readonly #run: Context;
  readonly #items: Item[] = [];
  readonly #joinedAt = new Map<Process, number>();
  /** When a ready process last began to end. */
  #sourceEndedAt = 0;
  /** The time of the latest fault, start, or end of a leave. */
  #changedAt = 0;

  constructor(run: Context) {
    this.#run = run;
  }

  onFault(): void {
    this.#changedAt = this.#run.pool.now();
  }

  onEnd({ readyAt }: Process, ended: Promise<boolean>): void {
    if (readyAt !== undefined) this.#sourceEndedAt = this.#run.pool.now();
    void ended.then(() => this.onFault());
  }

  onKill({ api }: Process): void {
    for (const item of this.#items) if (item.isHeldBy(api)) item.killedAt = this.#run.pool.now();
  }

  onStart(): void {
    this.#noteGaps();
  }

  onCall(call: Call, writer: Process): void {
    if (call.do === "add") {
      const name = call.counter;
      this.#items.push({ name, isHeldBy: (node) => node.counter(name).value() > 0, heldSince: new Map() });
      void this.#run.call(writer, `add ${name}`, writer.api.counter(name).add(1));
    } else if (call.do === "fill") {
      const writes = Array.from({ length: call.count }, () => {
        const name = `item/${this.#items.length}`;
        const id = this.#items.push({
          name,
          isHeldBy: (node) => node.shared.get(name) !== undefined,
          heldSince: new Map(),
        });
        return writer.api.shared.set(name, valueFor(id, call.bytes));
      });
      void this.#run.call(writer, `shared.set ${call.count} keys`, Promise.all(writes));
    }
  }

  onReady(joiner: Process): void {
    if (isNotSynced(joiner)) return;
    const run = this.#run;
    const lacking = this.#items.filter(
      ({ isHeldBy }) => !isHeldBy(joiner.api) && run.nodes.some(({ api }) => isHeldBy(api)),
    );
    for (const { name, isHeldBy, heldSince, killedAt = 0, lackedAt = 0 } of lacking) {
      if (lackedAt >= joiner.startedAt) continue;
      const elders = [...heldSince].filter(([, since]) => since <= joiner.startedAt).map(([elder]) => elder);
      const text = `${joiner.name} is ready without ${lacking.length} of ${this.#items.length} items, such as ${name}`;
      const answering = elders.filter((elder) => !this.#mayHaveBeenSilent(elder, joiner));
      const hasSilentHeir = run.nodes.some((heir) => isHeldBy(heir.api) && this.#mayHaveBeenSilent(heir, joiner));
      const hasLostHeir = hasSilentHeir || killedAt >= joiner.startedAt;
      if (answering.some(({ ending }) => !ending)) run.report("starts: lacks a ready member's data", text);
      else if (!hasLostHeir && elders.some(({ ending }) => ending === "leave"))
        run.report("starts: lacks a leaver's data", text);
    }
    this.#noteGaps();
  }

  /**
   * Whether a pause may have kept a holder from answering a joiner. A member without a `processId` has answered nothing. A joiner asks
   * no further holder while it has a source, so its first question may follow that source's end.
   */
  #mayHaveBeenSilent({ machine, api }: Process, joiner: Process): boolean {
    if (machine.pausedUntil <= joiner.startedAt) return false;
    return joiner.api.member(api.name)?.processId === undefined || this.#sourceEndedAt >= joiner.startedAt;
  }

  #noteGaps(): void {
    const { nodes, pool } = this.#run;
    const sources = nodes.filter((process) => process.readyAt !== undefined && !isNotSynced(process));
    for (const item of this.#items) if (sources.some(({ api }) => !item.isHeldBy(api))) item.lackedAt = pool.now();
  }

  check(): void {
    const now = this.#run.pool.now();
    for (const process of this.#run.nodes) {
      if (process.readyAt === undefined) this.#checkWait(process, now);
      else
        for (const { heldSince, isHeldBy } of this.#items)
          if (!heldSince.has(process) && isHeldBy(process.api)) heldSince.set(process, now);
    }
  }

  #checkWait(process: Process, now: number): void {
    const run = this.#run;
    if (process.api.health().reasons.some(({ code }) => code === "joining")) return;
    if (!this.#joinedAt.has(process)) this.#joinedAt.set(process, now);
    const calmMs = now - Math.max(this.#joinedAt.get(process)!, this.#changedAt, run.disturbedAt);
    // All joiners may share the link of one source.
    const transferMs = run.nodes.length * run.history.starts!.fetchMs;
    if (calmMs > transferMs + IDLE_MS) run.report("starts: late", `${process.name} is not ready after ${calmMs} ms`);
  }
}
