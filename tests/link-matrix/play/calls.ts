/** The calls beside a workload: the first member sends requests to the last member, and publishes messages to all others. */
import type { HearsayNode } from "hearsay";
import type { TestPool } from "hearsay/testing";
import type { Writes } from "./writes.ts";

export class Calls {
  /** The duration of each request: ms. Infinity stands for a request that has failed or not ended. */
  readonly requests: number[] = [];
  /** Number of requests that have arrived before the caller's latest write. */
  stale = 0;
  readonly #pool: TestPool;
  readonly #writes: Writes;
  readonly #caller: HearsayNode;
  readonly #callee: HearsayNode;
  readonly #messageDelays: number[] = [];
  #openRequests = 0;
  #missingMessages = 0;

  constructor(pool: TestPool, writes: Writes) {
    this.#pool = pool;
    this.#writes = writes;
    this.#caller = pool.nodes[0]!;
    this.#callee = pool.nodes.at(-1)!;
    this.#callee.handle(
      "has",
      (position) => typeof position !== "number" || writes.has(pool.nodes.length - 1, position),
    );
    // A subscription ends with an error when its node does.
    for (const node of pool.nodes.slice(1)) this.#subscribe(node).catch(() => {});
  }

  get areDone(): boolean {
    return this.#openRequests === 0 && this.#missingMessages === 0;
  }

  /** The delay of each message at each subscriber: ms. Infinity stands for a message that has not arrived. */
  get messages(): number[] {
    return [...this.#messageDelays, ...Array(this.#missingMessages).fill(Number.POSITIVE_INFINITY)];
  }

  /** Opens the connections with calls that are not measured. */
  warmUp(): void {
    this.#caller.request(this.#callee.name, "has", null).catch(() => {});
    this.#publish(null);
  }

  async request(): Promise<void> {
    const startedAt = this.#pool.now();
    const nth = this.requests.push(Number.POSITIVE_INFINITY) - 1;
    this.#openRequests++;
    try {
      const hasWrite = await this.#caller.request(this.#callee.name, "has", this.#writes.latest ?? null);
      this.requests[nth] = this.#pool.now() - startedAt;
      if (!hasWrite) this.stale++;
    } catch {
      // The request keeps its infinite duration.
    }
    this.#openRequests--;
  }

  publish(): void {
    this.#missingMessages += this.#pool.nodes.length - 1;
    this.#publish(this.#pool.now());
  }

  /** A refused message counts as missing. */
  #publish(sentAt: number | null): void {
    const channel = this.#caller.channel("times");
    channel.publish(sentAt).catch(() => {});
  }

  async #subscribe(node: HearsayNode): Promise<void> {
    for await (const { value: sentAt } of node.channel("times").subscribe()) {
      if (typeof sentAt !== "number") continue;
      this.#messageDelays.push(this.#pool.now() - sentAt);
      this.#missingMessages--;
    }
  }
}
