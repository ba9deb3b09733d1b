/**
 * Rate limits (docs/guides/rate-limit.md): counts are exact through joins, leaves and drains. Under other faults, each hit is answered in time,
 * continues from its server's last count, and counts twice only after a fallback.
 */
import type { ExpressStore } from "hearsay/rate-limit";
import { type Checker, type Context, type Process, turnMsSince, type Violation, zoneOf } from "../checker.ts";
import { type Call, has } from "../history.ts";

/** Enough keys that most members own one. */
const keys = ["a", "b", "c", "d", "e", "f"];
/** Longer than any history. */
const WINDOW_MS = 86_400_000;
/** The default of `timeoutMs`. */
const TIMEOUT_MS = 250;
/** The time for a new member's first reply, `timeoutMs` for the former owners, and some round trips. */
const ANSWER_MS = 1000 + TIMEOUT_MS + 20;

interface Server {
  readonly store: ExpressStore;
  /** The highest count that the store has returned, by key. */
  readonly counts: Map<string, number>;
  /** How many counts were too low even without the hits that fell back. */
  lowCounts: number;
}

const fallbacksOf = ({ api }: Process) =>
  api.metrics().find(({ name }) => name === "hearsay_rate_limit_fallbacks_total")!.samples[0]!.value;

export class RateLimitChecker implements Checker {
  readonly #run: Context;
  readonly #servers = new Map<Process, Server>();
  readonly #drained = new Set<Process>();
  /** By zone and key. */
  readonly #hits = new Map<string, { begun: number; answered: number }>();
  /** The zones that were without an owner at some time, and so may have lost their counts. */
  readonly #emptied = new Set<string | undefined>();
  /** Distant servers add this time to `timeoutMs`, as the guide advises. */
  readonly #distanceMs: number;
  #trials = 0;

  constructor(run: Context) {
    this.#run = run;
    this.#distanceMs = 3 * (run.history.roundTripMs ?? 0);
  }

  onStart(process: Process): void {
    if (!has(this.#run.history, "hit") || process.machine.spec.lacksStore) return;
    const options = this.#distanceMs > 0 ? { timeoutMs: TIMEOUT_MS + this.#distanceMs } : {};
    const store = this.#run.createStore(process.api, options);
    store.init({ windowMs: WINDOW_MS });
    this.#servers.set(process, { store, counts: new Map(), lowCounts: 0 });
  }

  onEnd(process: Process): void {
    if (!this.#hasOwner(process)) this.#emptied.add(process.machine.spec.zone);
  }

  onCall(call: Call, process: Process): void {
    if (call.do === "drain") {
      this.#drained.add(process);
      this.onEnd(process);
    } else if (call.do === "hit" && this.#servers.has(process)) {
      for (let i = 0; i < call.count; i++) for (const key of keys) void this.#hit(process, key);
    }
  }

  /** The servers of a zone share one count again, and refunds and resets apply to it. */
  async *unmet(): AsyncIterable<Violation> {
    const running = this.#run.nodes.filter((one) => this.#servers.has(one) && this.#hasOwner(one));
    for (const process of running) {
      const servers = zoneOf(running, process);
      if (process !== servers[0]) continue;
      for (const key of keys) {
        const counts: number[] = [];
        // In the first round, the owner adopts the counts that the servers have kept by themselves.
        for (const one of [...servers, ...servers]) counts.push(await this.#hit(one, key));
        if (counts.slice(servers.length).some((count, i, last) => count !== last[0]! + i))
          yield { kind: "rate limits: differ", text: `${servers.map(({ name }) => name)} count ${counts} for ${key}` };
      }
      yield* this.#tryCorrections(servers);
    }
  }

  async *#tryCorrections(servers: readonly Process[]): AsyncIterable<Violation> {
    const key = `trial ${this.#trials++}`;
    const methods = ["increment", "increment", "decrement", "increment", "resetKey", "increment"] as const;
    const counts: number[] = [];
    for (const [i, method] of methods.entries()) {
      const result = await this.#servers.get(servers[i % servers.length]!)!.store[method](key);
      if (result) counts.push(result.totalHits);
    }
    if (`${counts}` !== "1,2,2,1") yield { kind: "rate limits: corrections", text: `${methods} count ${counts}` };
  }

  #hasOwner(process: Process): boolean {
    return zoneOf(this.#run.nodes, process).some((one) => this.#servers.has(one) && !this.#drained.has(one));
  }

  /** Resolves to the count. */
  async #hit(process: Process, key: string): Promise<number> {
    const run = this.#run;
    const server = this.#servers.get(process)!;
    const { store, counts } = server;
    const { zone } = process.machine.spec;
    const hits = this.#hits.get(`${zone} ${key}`) ?? { begun: 0, answered: 0 };
    this.#hits.set(`${zone} ${key}`, hits);
    const before = { at: run.pool.now(), answered: hits.answered, count: counts.get(key) ?? 0 };
    hits.begun++;
    const result = await run.call(process, `increment ${key}`, store.increment(key));
    // A leaving node counts only by itself.
    if (!result || process.ending) return 0;
    const count = result.value.totalHits;
    const text = `${process.name} counts ${count} for ${key}`;
    const ms = run.pool.now() - before.at;
    const fallbacks = () => zoneOf([...this.#servers.keys()], process).reduce((sum, one) => sum + fallbacksOf(one), 0);
    run.note(text);
    hits.answered++;
    counts.set(key, Math.max(count, counts.get(key) ?? 0));
    // Each of the two timers fires at the end of a turn.
    const limitMs = ANSWER_MS + 2 * (this.#distanceMs + turnMsSince(process.machine, before.at));
    if (ms > limitMs && process.machine.pausedUntil < before.at)
      run.report("rate limits: late", `${text} after ${ms} ms`);
    if (count <= before.count) run.report("rate limits: count falls", `${text}, and had counted ${before.count}`);
    if (count > hits.begun && count > hits.begun + fallbacks())
      run.report("rate limits: counted twice", `${text}, after ${hits.begun} hits and ${fallbacks()} fallbacks`);
    // A fallback excuses one hit: the owner may lack it, and its own count lacks the hits that its server has not seen.
    const missing = before.answered + 1 - count;
    if (missing > 0 && run.isOrderly && !this.#emptied.has(zone) && missing > fallbacks()) {
      server.lowCounts++;
      if (server.lowCounts > fallbacksOf(process))
        run.report("rate limits: lost", `${text}, after ${before.answered} earlier hits and ${fallbacks()} fallbacks`);
    }
    return count;
  }
}
