/**
 * The promises of `ready()` (docs/production/health-checks.md, "The start").
 *
 * - A joiner that is ready without `not-synced` has each key and count that a living, ready member has held since before the joiner's
 *   start. If that member has left, the promise covers the items that the remaining members hold.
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
}

export class StartChecker implements Checker {
  readonly #run: Context;
  readonly #items: Item[] = [];
  readonly #joinedAt = new Map<Process, number>();
  /** The time of the latest fault, start, or end of a leave. */
  #changedAt = 0;

  constructor(run: Context) {
    this.#run = run;
  }

  onFault(): void {
    this.#changedAt = this.#run.pool.now();
  }

  onEnd(_: Process, ended: Promise<boolean>): void {
    void ended.then(() => this.onFault());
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
    for (const { name, heldSince } of lacking) {
      const elders = [...heldSince].filter(([, since]) => since <= joiner.startedAt).map(([elder]) => elder);
      const text = `${joiner.name} is ready without ${lacking.length} of ${this.#items.length} items, such as ${name}`;
      if (elders.some(({ ending }) => !ending)) run.report("starts: lacks a ready member's data", text);
      else if (elders.some(({ ending }) => ending === "leave")) run.report("starts: lacks a leaver's data", text);
    }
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
