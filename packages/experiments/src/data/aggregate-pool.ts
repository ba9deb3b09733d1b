/**
 * A pool whose members aggregate one value each, together with the true results: for the inputs of an epoch, and for the
 * current values. Members that end are replaced, so the size stays constant. As with SWIM, the others notice an end only
 * after a while.
 */
import { Rng } from "@hearsay/core";
import type { AggregateEstimate, AggregateSettings } from "@hearsay/fleet/aggregates/protocol/aggregate-config";
import { Aggregates } from "@hearsay/fleet/aggregates/protocol/aggregates";
import type { SimNode } from "@hearsay/sim/world/sim-node";
import { World } from "@hearsay/sim/world/world";
import { nameOf, SharedMemberList, TransportAdapter } from "../tools/transport-adapter.ts";

interface AggregatePoolOptions {
  readonly seed: number;
  readonly nodes: number;
  /** Share of packets lost: 0 … 1. */
  readonly loss: number;
  /** Time from a member's end until the others know: ms. */
  readonly detectMs: number;
  /** Growth of every value per minute, as a share of its initial value. */
  readonly driftPerMinute: number;
  readonly settings: Partial<AggregateSettings>;
}

interface Member {
  readonly node: SimNode<TransportAdapter<Aggregates>, never>;
  readonly aggregates: Aggregates;
  /** Value at world time 0. */
  readonly base: number;
  /** Input to its latest epoch. */
  input: number;
}

/** True results for a set of values. */
export interface Truth {
  readonly count: number;
  readonly sum: number;
  readonly mean: number;
  readonly p50: number;
  readonly p99: number;
}

const topic = "load";

export class AggregatePool {
  readonly world: World<TransportAdapter<Aggregates>, never>;
  /** Number of members that have ended and been replaced. */
  replaced = 0;
  readonly #options: AggregatePoolOptions;
  readonly #memberList = new SharedMemberList();
  readonly #members: Member[] = [];
  readonly #seeds: Rng;
  readonly #rng: Rng;

  constructor(options: AggregatePoolOptions) {
    this.#options = options;
    this.world = new World({ seed: options.seed, network: { loss: options.loss } });
    this.#seeds = new Rng(options.seed).fork("members");
    this.#rng = new Rng(options.seed).fork("fates");
    for (let i = 0; i < options.nodes; i++) this.#join();
  }

  get size(): number {
    return this.#options.nodes;
  }

  /** A random member crashes, and a new one starts at a new address. */
  replaceOne(): void {
    const living = this.#living();
    const member = living[this.#rng.below(living.length)]!;
    const { index } = member.node;
    this.world.crash(member.node, { host: true });
    this.replaced++;
    this.world.at(this.world.now + this.#options.detectMs, () => this.#notifyGone(index));
    this.#join();
  }

  /** Estimates of all living members from the current epoch. */
  presents(): AggregateEstimate[] {
    return this.#estimates((aggregates, now) => aggregates.present(topic, now));
  }

  /** Estimates that programs on all living members would get. */
  estimates(): AggregateEstimate[] {
    return this.#estimates((aggregates, now) => aggregates.estimate(topic, now));
  }

  /** True results for the inputs of an epoch, including the inputs of members that ended during it. */
  inputs(epoch: number): Truth {
    const took = this.#members.filter(({ aggregates }) => aggregates.epochOf(topic) === epoch);
    return truthOf(took.map(({ input }) => input));
  }

  /** True results for the current values of all living members. */
  values(): Truth {
    return truthOf(this.#living().map((member) => this.#valueOf(member.base)));
  }

  /** Bytes sent by all members so far. */
  get bytes(): number {
    return this.world.nodes.reduce((sum, { traffic }) => sum + traffic.bytesSent, 0);
  }

  #join(): void {
    const endpoint = this.#memberList.add();
    const { world } = this;
    const index = world.nodes.length;
    const rng = this.#seeds.fork(nameOf(index));
    const peers = {
      count: () => this.#memberList.present.length - 1,
      pick: (draw: Rng) => this.#memberList.pick(index, draw),
    };
    const aggregates = new Aggregates(peers, rng);
    // Log-normal, as load typically is: a few values are far above the rest.
    const normal = Math.sqrt(-2 * Math.log(1 - rng.float())) * Math.cos(2 * Math.PI * rng.float());
    const node = world.add(new TransportAdapter(aggregates, this.#memberList, world.fidelity.codec), endpoint);
    const member: Member = { node, aggregates, base: Math.exp(3 + normal), input: Number.NaN };
    this.#members.push(member);
    const source = () => (member.input = this.#valueOf(member.base));
    world.act(node, () => aggregates.open(topic, source, world.now, this.#options.settings));
  }

  #notifyGone(index: number): void {
    this.#memberList.remove(index);
    for (const { node, aggregates } of this.#members)
      if (node.alive) aggregates.handleGone(nameOf(index), this.world.now);
  }

  #valueOf(base: number): number {
    return base * (1 + (this.#options.driftPerMinute * this.world.now) / 60_000);
  }

  #living(): Member[] {
    return this.#members.filter(({ node }) => node.alive);
  }

  #estimates(of: (aggregates: Aggregates, now: number) => AggregateEstimate | undefined): AggregateEstimate[] {
    const { now } = this.world;
    return this.#living().flatMap(({ aggregates }) => of(aggregates, now) ?? []);
  }
}

function truthOf(values: readonly number[]): Truth {
  const sorted = values.toSorted((a, b) => a - b);
  const sum = sorted.reduce((total, x) => total + x, 0);
  const at = (q: number) => sorted[Math.max(0, Math.ceil(q * sorted.length) - 1)] ?? Number.NaN;
  return { count: sorted.length, sum, mean: sum / sorted.length, p50: at(0.5), p99: at(0.99) };
}
