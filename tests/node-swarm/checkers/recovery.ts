/** Recovery (docs/start/guarantees.md): after all faults, the rings, caches and jobs of `Process.service` work as in a fresh pool. */
import type { Checker, Context, Process, Violation } from "../checker.ts";

/** Enough keys that most members own one. No program uses them. */
const KEYS = Array.from({ length: 12 }, (_, i) => `recovery ${i}`);

const codeOf = (error: { readonly code?: string }) => error.code ?? String(error);

export class RecoveryChecker implements Checker {
  readonly #run: Context;
  #healedAt = 0;
  #probes = 0;

  constructor(run: Context) {
    this.#run = run;
  }

  onStart({ api, service }: Process): void {
    if (service?.ring) api.handle("recovery", () => api.name);
  }

  onHealed(): void {
    this.#healedAt = this.#run.pool.now();
  }

  async *unmet(): AsyncIterable<Violation> {
    yield* this.#checkJobs();
    yield* this.#checkRings();
    yield* this.#checkCaches();
  }

  *#checkJobs(): Iterable<Violation> {
    const runs = this.#run.nodes.flatMap(({ service }) => [...(service?.lastRuns ?? [])]);
    for (const job of new Set(runs.map(([name]) => name)))
      if (!runs.some(([name, beganAt]) => name === job && beganAt > this.#healedAt))
        yield { kind: "recovery: job does not tick", text: `${job} has not run since the faults ended` };
  }

  async *#checkRings(): AsyncIterable<Violation> {
    const users = this.#run.nodes.filter(({ service }) => service?.ring);
    const expected = users.flatMap(({ machine, service }) => (service!.hasDrained ? [] : machine.name)).sort();
    for (const { name, service } of users) {
      const ring = service!.ring!;
      const owners = ring.owners("", 100).map((member) => member.name);
      if (`${owners.sort()}` !== `${expected}`)
        yield { kind: "recovery: ring", text: `${name} has [${owners}] instead of [${expected}]` };
      const replies = await Promise.all(KEYS.map((key) => ring.request(key, "recovery", null).catch(codeOf)));
      if (KEYS.some((key, i) => replies[i] !== (ring.owner(key)?.name ?? "NO_OWNER")))
        yield { kind: "recovery: owner does not serve", text: `${name} gets ${replies}` };
    }
  }

  /** Each member writes some of the keys, and reads all of them. */
  async *#checkCaches(): AsyncIterable<Violation> {
    const users = this.#run.nodes.flatMap(({ name, service }) =>
      service?.cache ? { name, cache: service.cache } : [],
    );
    if (users.length === 0) return;
    const value = `probe ${++this.#probes}`;
    const codes = await Promise.all(KEYS.map((key, i) => users[i % users.length]!.cache.set(key, value).catch(codeOf)));
    for (const { api, service } of this.#run.nodes) {
      if (!service?.cache) continue;
      const own = KEYS.filter((key) => api.owner(key)?.name === api.name);
      const values = await Promise.all(own.map((key) => service.cache!.get(key).catch(codeOf)));
      service.missesOwnKey = values.some((read) => read !== value);
    }
    if (codes.some(Boolean)) yield { kind: "recovery: cache rejects", text: `the writes end with ${codes}` };
    for (const { name, cache } of users) {
      const values = await Promise.all(KEYS.map((key) => cache.get(key).catch(codeOf)));
      if (values.some((read) => read !== value))
        yield { kind: "recovery: cache misses", text: `${name} reads ${values} instead of ${value}` };
    }
  }
}
