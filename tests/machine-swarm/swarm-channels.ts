/**
 * Channels in a swarm run: every member subscribes to one channel and publishes at random times. Each subscriber must receive the
 * messages of each sender once and in order, and know how many it has missed; after the faults it must have all of them.
 */
import type { Machine, Rng } from "@hearsay/core";
import type { ChannelEvent } from "@hearsay/features/channels/protocol/channels";
import type { SimNode } from "@hearsay/sim/world/sim-node";
import type { World } from "@hearsay/sim/world/world";
import type { Checker, CheckerContext } from "./checkers/checker.ts";

/** The channel functions of a machine. */
export interface ChannelLayer<M, E> {
  subscribe(machine: M, channel: string, now: number): void;
  /** Returns the id of the `channel-published` event that follows; undefined if the channel is full. */
  publish(machine: M, channel: string, value: Uint8Array, now: number): number | undefined;
  /** Undefined for events that are not about channels. */
  eventOf(event: E): ChannelEvent | undefined;
}

const channel = "swarm";
/** Longest pause between two messages of the pool: ms. */
const pauseMs = 4000;
/** Longest time until all members have the last message, once the pool agrees: ms. */
export const completeMs = 15_000;

/** The messages that one process has published and received. */
interface Run {
  readonly name: string;
  /** Known from its first message. */
  generation: number | undefined;
  published: number;
  isReady: boolean;
  /** By sender: the generation and number of its last message. */
  readonly received: Map<string, { readonly generation: number; readonly seq: number }>;
}

export class SwarmChannels<M extends Machine<E>, E> implements Checker {
  readonly name = "channels";
  readonly kind = "safety";
  readonly #world: World<M, E>;
  readonly #layer: ChannelLayer<M, E>;
  readonly #context: CheckerContext;
  readonly #rng: Rng;
  readonly #nameOf: (machine: M) => string;
  readonly #runs = new Map<M, Run>();

  constructor(
    world: World<M, E>,
    layer: ChannelLayer<M, E>,
    context: CheckerContext,
    rng: Rng,
    nameOf: (machine: M) => string,
  ) {
    this.#world = world;
    this.#layer = layer;
    this.#context = context;
    this.#rng = rng;
    this.#nameOf = nameOf;
    const { onEvent } = world;
    world.onEvent = (node, event, now) => {
      onEvent?.(node, event, now);
      const about = layer.eventOf(event);
      if (about) this.#onEvent(node, about);
    };
    this.#act();
  }

  /** Whether each running subscriber has the last message of each running sender. */
  get isComplete(): boolean {
    return this.#missing().length === 0;
  }

  /** Reports the messages that have not arrived. To be called when they should have. */
  judge(): void {
    for (const [reader, sender, has, wants] of this.#missing()) {
      const message = `has ${has} of ${wants} messages of ${sender}`;
      this.#context.report({ ...this, name: this.name, kind: "convergence" }, reader, message, sender);
    }
  }

  /** Subscribes new processes, and publishes a message. */
  #act(): void {
    const running = this.#world.nodes.filter((node) => node.alive);
    for (const node of running) {
      if (this.#runs.has(node.machine)) continue;
      const name = this.#nameOf(node.machine);
      this.#runs.set(node.machine, { name, generation: undefined, published: 0, isReady: false, received: new Map() });
      this.#world.act(node, (machine, now) => this.#layer.subscribe(machine, channel, now));
    }
    const node = running[this.#rng.below(running.length)];
    if (node) this.#publish(node);
    this.#world.at(this.#world.now + this.#rng.float() * pauseMs, () => this.#act());
  }

  #publish(node: SimNode<M, E>): void {
    const value = new Uint8Array(1 + this.#rng.below(this.#rng.below(10) === 0 ? 20_000 : 200));
    const id = this.#world.act(node, (machine, now) => this.#layer.publish(machine, channel, value, now));
    if (id !== undefined) this.#runs.get(node.machine)!.published++;
  }

  #onEvent({ machine }: SimNode<M, E>, event: ChannelEvent): void {
    const run = this.#runs.get(machine);
    if (!run) return;
    if (event.type === "channel-ready") run.isReady = true;
    if (event.type !== "channel-message") return;
    const { from, generation, seq, missed, ordinal } = event;
    if (from === run.name) run.generation = generation;
    const last = run.received.get(from);
    run.received.set(from, { generation, seq });
    const isNext = generation === last?.generation && seq > last.seq && missed >= seq - last.seq - 1;
    if (last && !isNext && generation <= last.generation) {
      const message = `got message ${seq} of ${from} after ${last.seq}, and ${missed} counted as missed`;
      this.#context.report(this, run.name, message, from);
    } else if (ordinal > this.#publishedUpTo(from, generation, seq)) {
      // Messages of earlier processes may be counted as missed with any later message.
      const message = `got message ${seq} of ${from}, and counts ${ordinal} in all, which is more than there are`;
      this.#context.report(this, run.name, message, from);
    }
  }

  /** Number of messages of a sender up to this one, those of its earlier processes included. */
  #publishedUpTo(sender: string, generation: number, seq: number): number {
    let before = 0;
    for (const run of this.#runs.values()) {
      if (run.name !== sender) continue;
      if (run.generation === generation) return before + seq;
      before += run.published;
    }
    return Number.POSITIVE_INFINITY;
  }

  #missing(): (readonly [reader: string, sender: string, has: number, wants: number])[] {
    const running = this.#world.nodes.filter(({ alive }) => alive).map(({ machine }) => this.#runs.get(machine));
    const known = running.filter((run) => run !== undefined);
    return known.flatMap((reader) =>
      known.flatMap((sender) => {
        const has = reader.received.get(sender.name)?.seq ?? 0;
        // Messages from before the subscription are not delivered.
        const isDue = reader.isReady && reader.received.has(sender.name);
        return isDue && has < sender.published ? [[reader.name, sender.name, has, sender.published] as const] : [];
      }),
    );
  }
}
