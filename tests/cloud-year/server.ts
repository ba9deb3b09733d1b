/** One process of the application: a node with a cache, a ring, a channel, a limiter and a job, all with default settings. */
import type { HearsayNode } from "hearsay";
import { schedule } from "hearsay/app";
import { createCache } from "hearsay/cache";
import { expressStore } from "hearsay/rate-limit";
import type { TestPool } from "hearsay/testing";
import type { Call, Meter } from "./rows.ts";

export const TICK_MS = 10_000;
const HOUR_MS = 3_600_000;

export class Server {
  readonly node: HearsayNode;
  readonly cache;
  readonly ring;
  readonly news;
  readonly limiter;
  /** The load balancer sends calls only to a server that is `serving`. */
  phase: "starting" | "serving" | "stopping" | "ended" = "starting";
  /** The times at which the subscription became ready, and at which the process ended. */
  subscribedAt = Number.POSITIVE_INFINITY;
  endedAt = Number.POSITIVE_INFINITY;
  /** The changes of keys and counters that have resolved before this time must outlive the process. */
  safeUntil = Number.POSITIVE_INFINITY;
  /** The numbers of the channel's messages. */
  readonly received = new Set<number>();
  /** The times of the job's ticks that this process has run. */
  readonly ticks: number[] = [];
  /** The latest list of `watchAlive`. */
  watched: readonly string[] | undefined;
  readonly openCalls = new Set<{ readonly call: Call; readonly since: number }>();
  readonly #pool: TestPool;
  readonly #meter: Meter;
  #frozenUntil = 0;
  #suspendedUntil = 0;

  constructor(node: HearsayNode, pool: TestPool, meter: Meter) {
    this.node = node;
    this.#pool = pool;
    this.#meter = meter;
    this.cache = createCache<number>(node, { name: "rows", maxBytes: 1_000_000 });
    this.ring = node.ring();
    this.news = node.channel("news");
    this.limiter = expressStore(node, { prefix: "api" });
    this.limiter.init({ windowMs: HOUR_MS });
    node.handle("echo", (value) => value);
    schedule(node, "report", { everyMs: TICK_MS }, ({ time }) => void this.ticks.push(Number(time)));
    this.#inBackground(node.state.set("role", "web"));
    this.#inBackground(this.#readNews());
    // 0.13.0 lacks this method.
    if (node.watchAlive !== undefined) this.#inBackground(this.#watchPeers());
  }

  /** The time until the event loop runs again: ms. */
  get frozenMs(): number {
    return Math.max(this.#frozenUntil - this.#pool.now(), 0);
  }

  /** Holds the application's work back, while the caller pauses the node. The time counts as a wait of the calls that arrive. */
  block(ms: number): void {
    this.#frozenUntil = this.#pool.now() + ms;
  }

  /** The same, but the platform is the cause, so the time does not count. */
  suspend(ms: number): void {
    this.block(ms);
    this.#suspendedUntil = this.#frozenUntil;
  }

  /** Makes a call as soon as the event loop runs, and measures it. A call that outlives its process has no outcome. */
  async call<T>(call: Call, make: () => Promise<T>, onResolved?: (value: T) => void): Promise<void> {
    const open = { call, since: Math.max(this.#pool.now(), this.#suspendedUntil) };
    await this.#thawed();
    if (this.phase === "ended") return;
    this.openCalls.add(open);
    const [outcome] = await Promise.allSettled([make()]);
    await this.#thawed();
    if (!this.openCalls.delete(open)) return;
    this.#meter.waited(call, this.#pool.now() - open.since, this.node.name);
    if (outcome.status === "fulfilled") onResolved?.(outcome.value);
    else this.#meter.add(`rejected ${call}`, `${this.node.name}: ${outcome.reason.code}: ${outcome.reason.message}`);
  }

  end(): void {
    if (this.phase === "ended") return;
    this.phase = "ended";
    this.endedAt = this.#pool.now();
    for (const { call, since } of this.openCalls) this.#meter.waited(call, this.endedAt - since, this.node.name);
    this.openCalls.clear();
  }

  async #thawed(): Promise<void> {
    while (this.frozenMs > 0 && this.phase !== "ended") await this.#pool.advance(this.frozenMs);
  }

  async #readNews(): Promise<void> {
    const { name } = this.node;
    const messages = this.news.subscribe({ onMissed: () => this.#meter.add("reported losses", name) });
    await messages.ready;
    this.subscribedAt = this.#pool.now();
    for await (const { value } of messages) {
      if (this.received.has(value as number)) this.#meter.add("repeated messages", `${value} on ${name}`);
      this.received.add(value as number);
    }
  }

  async #watchPeers(): Promise<void> {
    for await (const peers of this.node.watchAlive()) this.watched = peers.map(({ name }) => name);
  }

  /** Only the end of the process may interrupt this work. Any other error ends the run as an unhandled rejection. */
  #inBackground(work: Promise<unknown>): void {
    work.catch((error) => {
      if (this.phase !== "ended") throw error;
    });
  }
}
