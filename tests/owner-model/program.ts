/** An application with documents on a ring, a cache and scheduled jobs. It records the start and the end of each call and callback. */
import type { HearsayNode } from "hearsay";
import type { schedule } from "hearsay/app";
import type { Cache, createCache } from "hearsay/cache";
import { type Activity, JOBS, type JobName, KEYS, type OwnerFact, type Part } from "./facts.ts";

export interface OwnerLibrary {
  readonly createCache: typeof createCache;
  readonly schedule: typeof schedule;
}

export interface Surroundings {
  readonly process: string;
  readonly parts: readonly Part[];
  /** The tags that select the documents' ring. */
  readonly tags: Readonly<Record<string, string>>;
  /** The duration of the listener of `onRelease`. */
  readonly saveMs: number;
  /** Whether the cache has the option `majority`. */
  readonly hasMajority?: boolean;
  record(fact: OwnerFact): void;
  sleep(ms: number): Promise<unknown>;
  wallNow(): number;
}

export type OwnerCall = "edit" | "drain" | "get" | "set" | "delete" | "clear" | "fetch" | "tag";

/** Outlasts several hand-overs in a row. */
const EDIT_LIMIT_MS = 25_000;

export class OwnerProgram {
  readonly #node: HearsayNode;
  readonly #host: Surroundings;
  readonly #cache: Cache<string> | undefined;
  #activities = 0;
  #listed = "";

  constructor(node: HearsayNode, library: OwnerLibrary, host: Surroundings) {
    this.#node = node;
    this.#host = host;
    const { parts, record, hasMajority = false } = host;
    record({ type: "opened", member: node.name, parts, hasMajority });
    node.ready().then(
      () => record({ type: "joined" }),
      () => {},
    );
    node.on("member-failed", ({ name }) => record({ type: "declares", failed: name }));
    for (const change of ["join", "failed", "leave", "suspect"] as const)
      node.on(`member-${change}`, () => this.recordMembers());
    if (parts.includes("documents")) this.#serveDocuments();
    if (parts.includes("cache"))
      this.#cache = library.createCache(node, { name: "values", maxBytes: 2 ** 20, majority: hasMajority });
    if (parts.includes("jobs")) for (const job of Object.keys(JOBS)) this.#schedule(library, job as JobName);
  }

  get cache(): Cache<string> | undefined {
    return this.#cache;
  }

  recordMembers(): void {
    const alive = this.#node.members().flatMap(({ name, status }) => (status === "alive" ? name : []));
    if (`${alive}` !== this.#listed) this.#host.record({ type: "lists", alive });
    this.#listed = `${alive}`;
  }

  /** @param ms the duration of the handler or the load, or the `ttl` of `set`. 0: none */
  call(is: OwnerCall, key: string, ms: number): void {
    if (is === "tag")
      return void this.#node.setTags({ ...this.#host.tags, step: `${this.#activities}` }).catch(() => {});
    if (!this.#host.parts.includes(is === "edit" || is === "drain" ? "documents" : "cache")) return;
    const activity: Activity =
      is === "clear" || is === "drain" ? { is } : is === "set" ? { is, key, ttl: ms || undefined } : { is, key };
    this.#track(activity, (id) => this.#perform(is, id, key, ms)).catch(() => {});
  }

  #perform(is: Exclude<OwnerCall, "tag">, call: string, key: string, ms: number): Promise<unknown> {
    const cache = this.#cache!;
    switch (is) {
      case "edit":
        return this.#node.ring(this.#host.tags).request(key, "edit", { key, call, ms }, { timeoutMs: EDIT_LIMIT_MS });
      case "drain":
        return this.#node.ring(this.#host.tags).drain();
      case "set":
        return cache.set(key, call, ms > 0 ? { ttl: ms } : {});
      case "fetch":
        return cache.fetch(key, () => this.#work({ is: "load", key, call }, ms));
      case "clear":
        return cache.clear();
      default:
        return cache[is](key);
    }
  }

  #serveDocuments(): void {
    const { tags, saveMs } = this.#host;
    this.#node.ring(tags).onRelease(async ({ isReleased, reason, signal }) => {
      await this.#work({ is: "release", keys: KEYS.filter((key) => isReleased(key)), reason }, saveMs, signal);
    });
    this.#node.handle("edit", ({ key, call, ms }: { key: string; call: string; ms: number }) =>
      this.#work({ is: "handler", key, call }, ms),
    );
  }

  #schedule(library: OwnerLibrary, job: JobName): void {
    const { everyMs, runMs, cleanUpMs } = JOBS[job];
    const { sleep, wallNow } = this.#host;
    const next = (after: Date) => new Date((Math.floor(after.getTime() / everyMs) + 1) * everyMs);
    library.schedule(this.#node, job, job === "rare" ? { next } : { everyMs }, ({ time, signal }) => {
      const tick = time.getTime();
      const run = async () => {
        await Promise.race([sleep(runMs), new Promise((resolve) => signal.addEventListener("abort", resolve))]);
        if (signal.aborted && cleanUpMs > 0) await sleep(cleanUpMs);
        if ((tick / everyMs) % 7 === 0) throw new Error("planned");
      };
      return this.#track({ is: "run", job, tick, wallNow: wallNow() }, run, signal);
    });
  }

  /** Resolves to the activity's id after this time. */
  #work(activity: Activity, ms: number, signal?: AbortSignal): Promise<string> {
    return this.#track(activity, async (id) => (ms > 0 ? this.#host.sleep(ms).then(() => id) : id), signal);
  }

  async #track<T>(activity: Activity, run: (id: string) => Promise<T>, signal?: AbortSignal): Promise<T> {
    const { process, record } = this.#host;
    const id = `${process}:${++this.#activities}`;
    const onAbort = () => record({ type: "aborted", id });
    record({ type: "began", id, ...activity });
    if (signal?.aborted) onAbort();
    signal?.addEventListener("abort", onAbort);
    try {
      const value = await run(id);
      record({ type: "ended", id, value });
      return value;
    } catch (error) {
      record({ type: "ended", id, code: (error as { code?: string }).code ?? String(error) });
      throw error;
    } finally {
      signal?.removeEventListener("abort", onAbort);
    }
  }
}
