/**
 * Base class for the pools of both layers: node numbers and names, the world, waves of joins, and the receivers of
 * broadcasts.
 */
import { MessageType, type PacketMessage, profiles, type SwimEvent } from "@hearsay/core";
import type { ExtendedEvent } from "../pools/hearsay-machine.ts";
import {
  addressOf,
  endpointOf,
  type JoiningMachine,
  type Layer,
  type MachineOptions,
  Pool,
  type Start,
} from "../pools/pool.ts";
import type { Network } from "../world/network.ts";
import type { NetworkNode, SimNode } from "../world/sim-node.ts";
import type { RouteListener, World } from "../world/world.ts";
import type { MemberLine, UpdateKind, UpdateListener } from "./pool.ts";
import type { PoolSettings, SeenState } from "./scenario.ts";

/** Number of nodes that a warm start adds between two yields. */
export const pauseAfter = 200;

export abstract class Cluster<
  M extends JoiningMachine<E>,
  E extends SwimEvent | ExtendedEvent,
  O extends MachineOptions,
> {
  readonly size: number;
  readonly world: World<M, E>;
  /** Number of `heal` calls. */
  heals = 0;
  /** By node number; undefined until the node has joined. */
  protected readonly nodes: (SimNode<M, E> | undefined)[];
  readonly #pool: Pool<M, E, O>;
  readonly #layer: Layer<M, E, O>;
  readonly #notify: UpdateListener;
  readonly #zones: number[];
  readonly #numbers = new Map<string, number>();
  /** By number, starting at 1. */
  readonly #broadcasts: (Broadcast | undefined)[] = [undefined];
  /** Number of membership changes that are still scheduled. */
  #changes = 0;

  constructor(settings: PoolSettings, notify: UpdateListener, layer: Layer<M, E, O>) {
    const { seed, fidelity, nodes: size, profile } = settings;
    this.size = size;
    this.#notify = notify;
    this.#layer = layer;
    this.#pool = new Pool({ seed, fidelity, size, config: { ...profiles[profile], ...settings.config } }, layer);
    this.world = this.#pool.world;
    this.nodes = new Array<SimNode<M, E> | undefined>(settings.nodes).fill(undefined);
    this.#zones = new Array<number>(settings.nodes).fill(0);
    for (let i = 0; i < settings.nodes; i++) this.#numbers.set(this.nameOf(i), i);
  }

  /** State of `about` in the member list of `node`. */
  abstract holds(node: number, about: number): SeenState;
  abstract members(node: number): MemberLine[];
  abstract setMeta(node: number, text: string): void;
  abstract setTags(node: number, tags: Readonly<Record<string, string>>): void;
  /** Options for the next process of a node. */
  protected abstract optionsOf(node: number): Partial<O>;
  /**
   * Data that the next process of a node gets from the last one: members to join through, best first, and the start options.
   */
  protected abstract memoryOf(node: number): { readonly known: readonly number[]; readonly start?: Start<M> };
  protected abstract sendBroadcast(node: SimNode<M, E>, number: number, text: string): void;

  /** Virtual time: ms. */
  get now(): number {
    return this.world.now;
  }

  get network(): Network {
    return this.world.network;
  }

  /** Called for each packet between two nodes. With a warm start of all nodes, their indexes are their numbers. */
  onRoute(listener: RouteListener): void {
    this.world.onRoute = listener;
  }

  /** Numbers of the running nodes, in ascending order. */
  running(): number[] {
    const found: number[] = [];
    for (let i = 0; i < this.size; i++) if (this.runs(i)) found.push(i);
    return found;
  }

  runs(node: number): boolean {
    return this.nodes[node]?.alive === true;
  }

  /** Undefined until the node has joined. */
  place(node: number): NetworkNode | undefined {
    return this.nodes[node];
  }

  /**
   * Starts nodes that know each other, or joins that lead to this; `agreed` reports when it is done. The pool must be
   * empty. 10,000 nodes take some seconds, so it yields now and then; no virtual time passes.
   */
  *warm(nodes: readonly number[]): Generator<undefined, void, void> {
    let added = 0;
    for (const place of this.#pool.converge(nodes.map((node) => this.#identityOf(node)))) {
      this.#place(nodes[added]!, place);
      if (++added % pauseAfter === 0) yield;
    }
  }

  /** Joins through `via`, or through the first running node that it can reach. Without any, the node stays alone. */
  join(node: number, via: number | undefined): void {
    if (this.nodes[node] !== undefined) return;
    this.#place(node, this.#pool.add(this.#identityOf(node)));
    const seed = via ?? this.#seedFor(node, this.running());
    if (seed !== undefined) this.#joinThrough(node, seed);
  }

  /** Begins a graceful leave; the process ends when the leave has spread. */
  leave(node: number): void {
    if (this.runs(node)) this.#pool.leave(this.nodes[node]!);
  }

  crash(node: number, host: boolean): void {
    if (this.nodes[node] !== undefined) this.world.crash(this.nodes[node], { host });
  }

  /** Stops the process as planned, without a leave. */
  stop(node: number): void {
    if (this.runs(node)) this.world.stop(this.nodes[node]!);
  }

  restart(node: number, memory: boolean): void {
    const place = this.nodes[node];
    if (place === undefined) return;
    if (place.alive) this.world.crash(place);
    const { known, start } = memory ? this.memoryOf(node) : {};
    this.#pool.restart(place, undefined, this.optionsOf(node), start);
    const seed = this.#seedFor(node, known ?? this.running());
    if (seed !== undefined) this.#joinThrough(node, seed);
  }

  stall(node: number, ms: number): void {
    if (this.runs(node)) this.world.stall(this.nodes[node]!, ms);
  }

  block(node: number, ms: number): void {
    if (this.runs(node)) this.world.block(this.nodes[node]!, ms);
  }

  shiftClock(node: number, ms: number): void {
    if (this.nodes[node] !== undefined) this.world.shiftClock(this.nodes[node], ms);
  }

  setZone(node: number, zone: number): void {
    this.#zones[node] = zone;
    if (this.nodes[node] !== undefined) this.nodes[node].zone = zone;
  }

  setHealthy(node: number, healthy: boolean): void {
    if (this.runs(node)) this.#layer.detectorOf(this.nodes[node]!.machine).setHealthy(healthy);
  }

  /** Returns the number of the broadcast. */
  broadcast(from: number, text: string): number {
    const audience = new Map(this.running().map((node) => [node, this.nodes[node]!.generation]));
    const number = this.#broadcasts.push({ from, audience, heard: new Set() }) - 1;
    this.sendBroadcast(this.nodes[from]!, number, text);
    return number;
  }

  /** Delivers the false claim to `to` that `about` is dead, as a message of `from`. Default incarnation: the one that `to` knows. */
  accuse(from: number, about: number, to: number, incarnation = this.incarnation(to, about)): void {
    if (incarnation === undefined || !this.runs(from) || !this.runs(to)) return;
    const message = { type: MessageType.dead, incarnation, node: this.nameOf(about), from: this.nameOf(from) } as const;
    this.#deliver(this.nodes[to]!, this.nodes[from]!, message);
  }

  /** Answers the TCP connections into or from a node with resets. */
  resetStreams(node: number, way: "into" | "from", on: boolean): void {
    if (this.nodes[node] !== undefined) this.world.resetStreams(this.nodes[node], way, on);
  }

  partition(groups: readonly (readonly number[])[]): void {
    this.world.partition(...groups.map((group) => group.flatMap((i) => this.nodes[i] ?? [])));
  }

  heal(): void {
    this.heals++;
    this.world.heal();
  }

  /** Runs an action at a given time of the pool. */
  at(time: number, run: () => void): void {
    this.world.at(time, run);
  }

  /** The same for an action that changes the membership: until it has run, `agreed` is false. */
  changeAt(time: number, run: () => void): void {
    this.#changes++;
    this.world.at(time, () => {
      this.#changes--;
      run();
    });
  }

  /** Advances time by `ms`. */
  run(ms: number): void {
    this.world.run(ms);
  }

  /** Whether every running node lists exactly the running nodes as alive, and no change of membership is pending. */
  agreed(): boolean {
    if (this.#changes > 0) return false;
    const living = this.running();
    if (!living.every((node) => this.aliveCount(node) === living.length)) return false;
    // The counts match; now check that no ended node is among the living.
    const ended = this.nodes.flatMap((place, node) => (place !== undefined && !place.alive ? [node] : []));
    return living.every((node) => ended.every((other) => !isAlive(this.holds(node, other))));
  }

  /** Whether no node has pending broadcasts. */
  quiet(): boolean {
    return this.running().every((node) => {
      const swim = this.#layer.detectorOf(this.nodes[node]!.machine);
      return (["member", 0, 1, 2] as const).every((queue) => swim.queueLength(queue) === 0);
    });
  }

  /** Number of alive and suspect members in a node's list, itself included. */
  aliveCount(node: number): number {
    const place = this.nodes[node];
    return place === undefined ? 0 : this.#layer.detectorOf(place.machine).aliveCount;
  }

  /** Incarnation of `about` in the failure detector of `node`; undefined if the detector has no such member. */
  incarnation(node: number, about: number): number | undefined {
    const place = this.nodes[node];
    return place && this.#layer.detectorOf(place.machine).member(this.nameOf(about))?.incarnation;
  }

  hasHeard(node: number, broadcast: number): boolean {
    return this.#broadcasts[broadcast]!.heard.has(node);
  }

  /** Nodes whose process ran when the broadcast was sent and still runs. */
  audience(broadcast: number): number[] {
    const { audience } = this.#broadcasts[broadcast]!;
    return [...audience].flatMap(([node, generation]) => {
      const place = this.nodes[node]!;
      return place.alive && place.generation === generation ? [node] : [];
    });
  }

  // For the subclasses

  nameOf(node: number): string {
    return this.#pool.nameOf(node);
  }

  /** Undefined for a name that is not in this pool. */
  numberOf(name: string): number | undefined {
    return this.#numbers.get(name);
  }

  /** Handles the events that both layers have. */
  protected onEvent(node: number, event: SwimEvent | ExtendedEvent): void {
    switch (event.type) {
      case "member-join":
        this.report(node, "joined", event.member.name);
        return;
      case "member-suspect":
        this.report(node, "suspected", event.member.name);
        return;
      case "member-refuted":
        this.report(node, "refuted", event.member.name);
        return;
      case "member-update":
        this.report(node, "updated", event.member.name);
        return;
      case "isolated":
        this.#notify(node, "isolated", node);
        return;
      case "reconnected":
        this.#notify(node, "no longer isolated", node);
        return;
      case "join-result":
        if (event.error !== undefined) this.#notify(node, "join failed", node);
        return;
      case "left-pool":
        // The process ends now, as an agent's would.
        this.world.at(this.now, () => this.crash(node, false));
        return;
      default:
    }
  }

  protected report(observer: number, kind: UpdateKind, name: string): void {
    const about = this.#numbers.get(name);
    // Events of a node about itself as a member are not reported.
    if (about !== undefined && about !== observer) this.#notify(observer, kind, about);
  }

  /** Records that a node has received a broadcast. False when it had received it before. */
  protected hear(node: number, number: number): boolean {
    const broadcast = this.#broadcasts[number];
    if (broadcast === undefined || broadcast.heard.has(node)) return false;
    broadcast.heard.add(node);
    if (node !== broadcast.from) this.#notify(node, "heard", number);
    return true;
  }

  /** Delivers a user message to a node in a packet of its own. */
  protected inject(node: SimNode<M, E>, payload: Uint8Array): void {
    this.#deliver(node, node, { type: MessageType.user, payload });
  }

  #deliver(to: SimNode<M, E>, from: SimNode<M, E>, message: PacketMessage): void {
    const { codec } = this.world.fidelity;
    const out = { buffer: new Uint8Array(codec.maxPacketBytes), length: 0, to: to.endpoint };
    codec.sealPacket(out, codec.scratch, 0, [codec.encode(message)], 1, false);
    const packet = this.world.fidelity.take(out);
    this.world.act(to, (machine, now) => this.world.fidelity.deliver(machine, from.endpoint, packet, now));
  }

  #joinThrough(node: number, seed: number): void {
    this.world.act(this.nodes[node]!, (machine, now) => machine.join(endpointOf(seed), now));
  }

  /** The first running candidate that packets can reach in both directions. */
  #seedFor(node: number, candidates: readonly number[]): number | undefined {
    const here = this.nodes[node]!;
    return candidates.find((other) => {
      const there = this.nodes[other];
      if (other === node || !there?.alive) return false;
      return this.network.open(here, there) && this.network.open(there, here);
    });
  }

  #identityOf(node: number): Partial<O> {
    return { ...this.optionsOf(node), name: this.nameOf(node), addr: addressOf(node) };
  }

  #place(node: number, place: SimNode<M, E>): void {
    place.zone = this.#zones[node]!;
    place.onEvent = (event) => this.onEvent(node, event);
    this.nodes[node] = place;
  }
}

interface Broadcast {
  readonly from: number;
  /** Nodes that ran when it was sent, with the generation of their process. */
  readonly audience: ReadonlyMap<number, number>;
  readonly heard: Set<number>;
}

function isAlive(state: MemberLine["state"]): boolean {
  return state === "alive" || state === "suspect" || state === "leaving";
}
