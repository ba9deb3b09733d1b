/**
 * A pool of `createTestPool` around the node of an agent. Clients of the agent use real sockets and cannot move the pool's time, so
 * time passes by itself while a call of a node waits, and stands still otherwise.
 */
import { activityMethod } from "@hearsay/node/activity";
import { historyMethod } from "@hearsay/node/members/history";
import type { ChannelSubscription, HearsayNode, QueryCall, StateValue } from "hearsay";
import { gossipPortMethod } from "../../features/src/terminals/operations.ts";
import { createTestPool, type TestNodeOptions, type TestPool } from "../../hearsay/src/test-pool/index.ts";
import type { MemoryPool } from "../../hearsay/src/test-pool/test-pool.ts";

/** A name, or the options of a node. The first node has the address 10.0.0.1, the second 10.0.0.2, and so on. */
export type MemberOptions = string | (TestNodeOptions & { readonly hasFailed?: true | "power cut" });

/** Options of a member with all scopes. */
export const inZone = (name: string, tags: Readonly<Record<string, string>> = {}): TestNodeOptions => ({
  name,
  tags: { ...tags, zone: "eu" },
  levels: { region: "europe" },
});

/** Parts of a node that have methods, and methods that return such a part. */
const PARTS = new Set(["identity", "keys", "rollouts", "shared", "state", "counter", "channel"]);

const text = (payload: unknown = "") => Buffer.from(payload as string).toString("latin1");
const base64 = (key: unknown) => [typeof key === "string" ? key : Buffer.from(key as Uint8Array).toString("base64")];

// biome-ignore lint/suspicious/noExplicitAny: the arguments of any method
type Arguments = any[];

/** The calls that act on the pool, and their arguments in `calls`. */
const NOTED: Readonly<Record<string, (...args: Arguments) => unknown[]>> = {
  join: (targets) => [targets],
  leave: () => [],
  close: () => [],
  forceLeave: (name, options) => [name, options?.prune ?? false],
  setTags: (tags) => [tags],
  userEvent: (name, payload, { coalesce = false, scope = "zone" } = {}) => [
    name,
    text(payload),
    coalesce,
    ...(scope === "zone" ? [] : [scope]),
  ],
  query: (name, payload, options = {}) => [name, text(payload), options],
  "channel.publish": () => [],
  "keys.list": () => [],
  ...Object.fromEntries(["install", "use", "remove"].map((verb) => [`keys.${verb}`, base64])),
  ...Object.fromEntries(["revoke", "forget"].map((verb) => [`identity.${verb}`, (word) => [word]])),
  "rollouts.start": (name, version, { signal: _, ...options } = {}) => [name, version, options],
  ...Object.fromEntries(["pause", "resume", "stop", "back"].map((verb) => [`rollouts.${verb}`, (name) => [name]])),
};

export class AgentPool implements AsyncDisposable {
  /** The agent's node. */
  readonly node: HearsayNode;
  readonly world: TestPool;
  /** Calls of the agent's node that act on the pool: `["forceLeave", "b", true]`. */
  readonly calls: (readonly unknown[])[] = [];
  /** Queries of the agent's node, and whether their caller has closed them. */
  readonly queries: { readonly call: QueryCall; isClosed: boolean }[] = [];
  /** Most time that passes for a query: ms. A query with a later deadline stays open. */
  queryMs = 120_000;
  readonly #watches: AbortSignal[] = [];
  readonly #subscriptions = new Map<ChannelSubscription, string>();

  private constructor(world: TestPool, number: number) {
    this.world = world;
    this.node = this.#paced(world.nodes[number]!, true);
  }

  /** @param members the first one is the agent's */
  static async start(...members: readonly MemberOptions[]): Promise<AgentPool> {
    const all = members.map((member) => (typeof member === "string" ? { name: member } : member));
    const world = await createTestPool({
      nodes: all.map(({ hasFailed: _, ...options }) => options),
    });
    const pool = new AgentPool(world, 0);
    for (const { name, hasFailed } of all)
      if (hasFailed) await pool.fail(name!, { powerCut: hasFailed === "power cut" });
    return pool;
  }

  /** The same pool, for the agent of another member. */
  around(name: string): AgentPool {
    return new AgentPool(this.world, this.#numberOf(name));
  }

  /** The node of another member. */
  of(name: string): HearsayNode {
    return this.#paced(this.world.nodes[this.#numberOf(name)]!, false);
  }

  /** Crashes a member, and waits until the agent's node has noticed. Only a power cut can leave that node isolated. */
  async fail(name: string, { powerCut = false } = {}): Promise<void> {
    this.world.crash(this.#numberOf(name), { powerCut });
    await this.world.until(() => this.node.member(name)?.status === "failed");
  }

  /** Cuts a member off. It counts as alive for some seconds, depending on `suspicionMult`. */
  silence(name: string): void {
    const silent = this.#numberOf(name);
    this.world.partition(
      [...this.world.nodes.keys()].filter((other) => other !== silent),
      [silent],
    );
  }

  /** Gives all packets the same delay, so that a response cannot overtake its ack. */
  keepPacketOrder(): void {
    (this.world as MemoryPool).world.network.set({ latency: { kind: "constant", ms: 0.5 } });
  }

  /** Lets a member answer all queries with this name. */
  answer(member: string, name: string, payload: string): void {
    this.keepPacketOrder();
    this.of(member).on("query", (query) => query.name === name && void query.respond(payload));
  }

  /** Lets a member set or delete a key of its own, and waits until the others have the change. */
  async write(member: string, key: string, value: StateValue | undefined): Promise<void> {
    const { state } = this.of(member);
    await (value === undefined ? state.delete(key) : state.set(key, value));
    await this.settle();
  }

  /** Lets enough time pass for gossip to reach all members. */
  settle(): Promise<void> {
    return this.world.advance("2s");
  }

  /** Number of watches of the agent's node whose signal has not ended them. */
  get watchers(): number {
    return this.#watches.filter(({ aborted }) => !aborted).length;
  }

  /** The channels to which the agent's node has a subscription that is ready. */
  get subscribed(): string[] {
    return [...new Set(this.#subscriptions.values())];
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.world.close();
  }

  #numberOf(name: string): number {
    return this.world.nodes.findIndex((node) => node.name === name);
  }

  /** A node, or a part of it, whose calls let time pass. Methods that a test assigns or spies on replace those of the node. */
  #paced<T extends object>(part: T, isAgents: boolean, path = ""): T {
    return new Proxy(part, {
      get: (_, key) => {
        const value: unknown = Reflect.get(part, key);
        const name = `${path}${String(key)}`;
        const paced = (inner: unknown) =>
          PARTS.has(name) && typeof inner === "object" ? this.#paced(inner!, isAgents, `${name}.`) : inner;
        if (typeof value !== "function") return paced(value);
        return (...args: Arguments) => {
          if (isAgents && Object.hasOwn(NOTED, name)) this.calls.push([name, ...NOTED[name]!(...args)]);
          const result = Reflect.apply(value, part, args);
          if (result instanceof Promise) this.#waitFor(result);
          if (key === activityMethod) return { ...result, peers: this.#paced(result.peers, false) };
          if (key === historyMethod || key === gossipPortMethod) return this.#paced(result, false);
          // A node that is alone emits its own event a moment after the call.
          if (name === "userEvent") return result.then(() => this.world.advance(1));
          if (name === "query") this.#onQuery(result, isAgents);
          else if (key === "subscribe")
            this.#onSubscription(result, (part as { name?: string }).name!, isAgents, args[0]?.signal);
          else if (key === "watch" && isAgents && args[1]?.signal) this.#watches.push(args[1].signal);
          return paced(result);
        };
      },
    });
  }

  #waitFor(promise: Promise<unknown>): void {
    // The caller gets the promise's error. A promise that never settles lets a minute pass.
    this.world.until(promise).catch(() => {});
  }

  #onQuery(call: QueryCall, isAgents: boolean): void {
    const query = { call, isClosed: false };
    if (isAgents) this.queries.push(query);
    onClose(call, () => (query.isClosed = true));
    const { queryMs } = this;
    const run = ({ deadline }: { readonly deadline: Date }) =>
      this.world.advance(Math.max(0, Math.min(deadline.getTime() - this.world.now(), queryMs)) + 1);
    this.#waitFor(call.started);
    call.started.then(run, () => {});
  }

  #onSubscription(subscription: ChannelSubscription, channel: string, isAgents: boolean, signal?: AbortSignal): void {
    this.#waitFor(subscription.ready);
    if (!isAgents) return;
    let isClosed = false;
    subscription.ready.then(
      () => isClosed || this.#subscriptions.set(subscription, channel),
      () => {},
    );
    const end = () => {
      isClosed = true;
      this.#subscriptions.delete(subscription);
    };
    onClose(subscription, end);
    signal?.addEventListener("abort", end);
  }
}

function onClose(handle: { close(): void }, listener: () => void): void {
  const { close } = handle;
  handle.close = () => {
    listener();
    close.call(handle);
  };
}

/** The node of a pool of one, or the first of several. It holds no socket or timer, so a test need not close it. */
export async function startNode(...members: readonly MemberOptions[]): Promise<HearsayNode> {
  return (await AgentPool.start(...members)).node;
}
