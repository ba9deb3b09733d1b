/**
 * A simulated pool of nodes with uniform names, addresses and configuration, for machines of any kind. A `Layer` says how to
 * make the machines and what the pool needs to know about them. The nodes join through a seed, or start with the complete
 * member list.
 */
import {
  addressText,
  type Endpoint,
  lanConfig,
  type Machine,
  type Member,
  type MemberStore,
  Rng,
  type Swim,
  type SwimConfig,
  type SwimOptions,
} from "@hearsay/core";
import { NodeEndpoint } from "../world/node-endpoint.ts";
import type { SimNode } from "../world/sim-node.ts";
import { World, type WorldOptions } from "../world/world.ts";
import { type KnownMember, KnownMembers } from "./known-members.ts";

/** Options that the pool sets for every machine. */
export type MachineOptions = Pick<SwimOptions, "name" | "addr" | "port" | "config" | "codec" | "rng" | "seen">;

export interface PooledMachine<E> extends Machine<E> {
  /** @param known initial member list. Default: this node alone */
  start(now: number, known?: MemberStore): void;
}

/** `Swim`, or a machine around one. */
export interface JoiningMachine<E> extends PooledMachine<E> {
  /** Returns the id in the `join-result` event. */
  join(to: Endpoint, now: number): number;
  leave(now: number): void;
}

/** One kind of machine, which is made from options of type `O`. */
export interface Layer<M extends PooledMachine<E>, E, O extends MachineOptions> {
  /** Adds the layer's own options to the options of the pool and of the single node. */
  optionsOf(options: MachineOptions & Partial<O>): O;
  make(options: O, index: number): M;
  detectorOf(machine: M): Swim;
  /**
   * The metadata that a machine with these options announces. Called once for each node of a converged pool, in their order.
   */
  announcementOf(options: O): Pick<KnownMember, "meta" | "vsn">;
  /** Called after a successful join, as a driver does. */
  joined?(machine: M, now: number): void;
}

export interface PoolSettings<O> extends WorldOptions {
  /** Default: the LAN profile. */
  readonly config?: Partial<SwimConfig>;
  /** Expected number of nodes, which sets the digits of their names. Default 1000. */
  readonly size?: number;
  /** Names in place of `node-0007`. They must differ, and should have equal lengths. */
  readonly nameOf?: (index: number) => string;
  /** Zone of each node by its number. Default 0. */
  readonly zoneOf?: (index: number) => number;
  /** Changes the options of single machines. */
  readonly machine?: (options: O, index: number) => O;
}

/** Starts a machine; by default with an empty member list. */
export type Start<M> = (machine: M, now: number) => void;

/** Port of every member. */
export const memberPort = 7946;

export class Pool<M extends PooledMachine<E>, E, O extends MachineOptions> {
  readonly world: World<M, E>;
  readonly config: SwimConfig;
  readonly #layer: Layer<M, E, O>;
  readonly #settings: PoolSettings<O>;
  readonly #seen = new Map<string, Member>();
  readonly #rng: Rng;
  readonly #digits: number;
  readonly #names: string[] = [];
  /** Options of each node, kept for its next process. */
  readonly #own: Partial<O>[] = [];
  #machines = 0;

  constructor(settings: PoolSettings<O>, layer: Layer<M, E, O>) {
    this.#settings = settings;
    this.#layer = layer;
    this.world = new World(settings);
    this.config = { ...lanConfig, ...settings.config };
    this.#rng = new Rng(settings.seed).fork("machines");
    this.#digits = String(Math.max(1, (settings.size ?? 1000) - 1)).length;
  }

  get nodes(): readonly SimNode<M, E>[] {
    return this.world.nodes;
  }

  /** Nodes whose process runs. */
  living(): SimNode<M, E>[] {
    return this.world.nodes.filter((node) => node.alive);
  }

  /** `node-0007`: all such names of a pool have the same length, so that they sort by number. */
  nameOf(index: number): string {
    // One string object for each name: map look-ups then need not compare characters.
    this.#names[index] ??= this.#settings.nameOf?.(index) ?? `node-${String(index).padStart(this.#digits, "0")}`;
    return this.#names[index];
  }

  /**
   * Adds one node, which knows no other unless `start` gives it a member list.
   * @param own options of this node. Default: name and address by its number, and the layer's options
   */
  add(own: Partial<O> = {}, start?: Start<M>): SimNode<M, E> {
    const options = this.#optionsOf(this.world.nodes.length, own);
    return this.#place(options, { address: addressText(options.addr), port: options.port }, own, start);
  }

  /** Adds `count` nodes that all know each other, with no pending broadcasts. */
  addConverged(count: number): void {
    for (const _ of this.converge(new Array<Partial<O>>(count).fill({}))) {
      // `converge` adds the nodes.
    }
  }

  /**
   * The same for nodes with these options. Yields each node when it has started, because thousands of them take some
   * seconds.
   */
  *converge(own: readonly Partial<O>[]): Generator<SimNode<M, E>, void, void> {
    if (this.world.nodes.length > 0) throw new RangeError("addConverged requires an empty world");
    const all = own.map((options, index) => this.#optionsOf(index, options));
    const known = new KnownMembers(
      all.map((options, index) => {
        const { name, addr, port } = options;
        const endpoint = new NodeEndpoint(addressText(addr), port, index);
        return { name, addr, port, endpoint, incarnation: 1, ...this.#layer.announcementOf(options) };
      }),
      this.world.now,
    );
    // The same endpoint object that the machines send to: the world then finds the node without a string look-up.
    for (const [index, options] of all.entries()) {
      const start: Start<M> = (machine, now) => machine.start(now, known.store());
      yield this.#place(options, known.list[index]!.endpoint, own[index]!, start);
    }
  }

  /** @returns the id in the `join-result` event. */
  join(node: SimNode<M & JoiningMachine<E>, E>, seed: SimNode<M, E>): number {
    return this.world.act(node, (_, now) => node.machine.join(seed.endpoint, now));
  }

  /** Begins a graceful leave; `left-pool` follows. The process keeps running until it is ended with `world.crash`. */
  leave(node: SimNode<M & JoiningMachine<E>, E>): void {
    this.world.act(node, (_, now) => node.machine.leave(now));
  }

  /**
   * Starts a new process under the name and address of an ended one. It joins through `seed` if given, and knows no members
   * unless `start` gives it a list. It has the options with which the node was added, except for those given here.
   */
  restart(node: SimNode<M & JoiningMachine<E>, E>, seed?: SimNode<M, E>, own: Partial<O> = {}, start?: Start<M>): void {
    const options = this.#optionsOf(node.index, { ...this.#own[node.index], ...own });
    this.world.restart(node, this.#layer.make(options, node.index), start);
    if (seed) this.join(node, seed);
  }

  /** Whether every living node counts as many alive members (suspects included) as there are living nodes. */
  agreed(): boolean {
    const living = this.living();
    return living.every(({ machine }) => this.#layer.detectorOf(machine).aliveCount === living.length);
  }

  #place(options: O, endpoint: Endpoint, own: Partial<O>, start: Start<M> | undefined): SimNode<M, E> {
    const index = this.world.nodes.length;
    const zone = this.#settings.zoneOf?.(index) ?? 0;
    const node = this.world.add(this.#layer.make(options, index), endpoint, start ? { zone, start } : { zone });
    this.#own.push(own);
    if (this.#layer.joined) this.#watchJoins(node);
    return node;
  }

  #watchJoins(node: SimNode<M, E>): void {
    node.onEvent = (event) => {
      const { type, error } = event as { readonly type: string; readonly error?: string };
      if (type === "join-result" && error === undefined)
        this.world.act(node, (machine, now) => this.#layer.joined!(machine, now));
    };
  }

  #optionsOf(index: number, own: Partial<O>): O {
    const given = Object.fromEntries(Object.entries(own).filter(([, value]) => value !== undefined)) as Partial<O>;
    const options = this.#layer.optionsOf({
      name: this.nameOf(index),
      addr: addressOf(index),
      port: memberPort,
      config: this.config,
      codec: this.world.fidelity.codec,
      rng: this.#rng.fork(`machine ${++this.#machines}`),
      seen: this.#seen,
      ...given,
    });
    return this.#settings.machine?.(options, index) ?? options;
  }
}

/** 10.0.0.1 and following. */
export function addressOf(index: number): Uint8Array {
  const host = index + 1;
  return Uint8Array.of(10, (host >> 16) & 255, (host >> 8) & 255, host & 255);
}

export function endpointOf(index: number): Endpoint {
  return { address: addressOf(index).join("."), port: memberPort };
}
