/**
 * The members of a swarm run and their processes, which start, crash, move to other addresses and lose their state. Each
 * process behaves as an agent does: it joins through the pool's seeds and retries each of them until it has answered
 * once; it forwards new user messages if its machine does not; it exits after a graceful leave.
 */
import { emptyBytes, type SwimConfig } from "@hearsay/core";
import { type KnownMember, KnownMembers } from "@hearsay/sim/pools/known-members";
import { endpointOf, type JoiningMachine, type MachineOptions, Pool } from "@hearsay/sim/pools/pool";
import type { FidelityName } from "@hearsay/sim/world/fidelity";
import type { SimNode } from "@hearsay/sim/world/sim-node";
import type { World } from "@hearsay/sim/world/world";
import type { SwarmLayer } from "./swarm-layer.ts";

/** A member, identified by its name. Its process may restart or move. */
export interface SwarmMember<M extends JoiningMachine<E>, E> {
  readonly number: number;
  readonly name: string;
  /** The node that runs its process, or ran the last one. */
  place: SimNode<M, E>;
  meta: Uint8Array;
  /** Seeds that have not answered this process yet, with the id of the current join; 0 when none is pending. */
  readonly joining: Map<number, number>;
  /** User messages that this process has sent or forwarded. */
  readonly seen: Set<string>;
  leaving: boolean;
  /** The process has ended and will not restart. */
  gone: boolean;
  /** Restarts the process; undefined while it runs. */
  comeBack: (() => void) | undefined;
}

interface SwarmPoolOptions<M extends JoiningMachine<E>, E> {
  readonly seed: number;
  readonly fidelity: FidelityName;
  readonly config: SwimConfig;
  /** Members at the start. The first ones are the seeds. */
  readonly nodes: number;
  /** Start with the complete member list instead of joining. */
  readonly converged: boolean;
  readonly layer: SwarmLayer<M, E>;
}

/**
 * Number of seeds, through which all members join, as with an agent's `-retry-join`. Seeds always restart after a fault.
 */
export const seeds = 3;
/** Pause between two attempts to join: ms. */
const retryMs = 4000;
/** Most members whose names have equal lengths. */
const usualMembers = 100;

export class SwarmPool<M extends JoiningMachine<E>, E> {
  readonly world: World<M, E>;
  readonly layer: SwarmLayer<M, E>;
  readonly members: SwarmMember<M, E>[] = [];
  readonly #options: SwarmPoolOptions<M, E>;
  readonly #pool: Pool<M, E, MachineOptions>;
  #messages = 0;

  constructor(options: SwarmPoolOptions<M, E>) {
    const { seed, fidelity, config, layer } = options;
    this.#options = options;
    this.layer = layer;
    this.#pool = new Pool({ seed, fidelity, config, size: usualMembers, digest: true }, layer);
    this.world = this.#pool.world;
  }

  /** Adds the members that exist at the start. */
  begin(): void {
    const { nodes, converged } = this.#options;
    if (converged && this.layer.acceptsKnownMembers) {
      this.#pool.addConverged(nodes);
      for (const place of this.#pool.nodes) this.#addMember(place, true);
    } else {
      for (let i = 0; i < nodes; i++) this.add();
    }
  }

  /** Adds one member, which joins. */
  add(): void {
    this.#addMember(this.#pool.add({ name: this.#pool.nameOf(this.members.length) }), false);
  }

  #addMember(place: SimNode<M, E>, joined: boolean): void {
    const number = this.members.length;
    const member: SwarmMember<M, E> = {
      number,
      name: this.#pool.nameOf(number),
      place,
      meta: emptyBytes,
      joining: new Map(),
      seen: new Set(),
      leaving: false,
      gone: false,
      comeBack: undefined,
    };
    this.members.push(member);
    this.#handleEvents(member, joined);
  }

  living(): SwarmMember<M, E>[] {
    return this.members.filter((member) => member.place.alive);
  }

  crash(member: SwarmMember<M, E>, host: boolean): void {
    if (member.place.alive) this.world.crash(member.place, { host });
  }

  /** The process's member list, for its successor. Undefined after a leave, or when machines cannot start with one. */
  knownMembersOf(member: SwarmMember<M, E>): readonly KnownMember[] | undefined {
    if (member.leaving || !this.layer.acceptsKnownMembers) return undefined;
    const alive = this.layer
      .detectorOf(member.place.machine)
      .members()
      .filter(({ state }) => state === "alive" || state === "suspect");
    return alive.some(({ name }) => name === member.name) ? alive : undefined;
  }

  /**
   * Starts a new process for a member whose last one has ended: with `memory`, or joining anew; `elsewhere`: at a new
   * address.
   */
  restart(member: SwarmMember<M, E>, memory: readonly KnownMember[] | undefined, elsewhere: boolean): void {
    if (member.place.alive) return;
    member.joining.clear();
    member.seen.clear();
    member.leaving = false;
    member.gone = false;
    member.comeBack = undefined;
    const start = (machine: M, now: number) => machine.start(now, memory && new KnownMembers(memory, now).store());
    if (elsewhere) member.place = this.#pool.add({ name: member.name }, start);
    else this.#pool.restart(member.place, undefined, {}, start);
    this.#handleEvents(member, memory !== undefined);
  }

  leave(member: SwarmMember<M, E>): void {
    if (!member.place.alive || member.leaving) return;
    member.leaving = true;
    this.#pool.leave(member.place);
  }

  updateMeta(member: SwarmMember<M, E>, meta: Uint8Array): void {
    if (!member.place.alive || member.leaving) return;
    member.meta = meta;
    this.world.act(member.place, (machine, now) => this.layer.setMeta(machine, meta, now));
  }

  /** Broadcasts a unique user message of at least 4 bytes. Undefined when the member cannot send it. */
  broadcast(member: SwarmMember<M, E>, bytes: number): Uint8Array | undefined {
    if (!member.place.alive || member.leaving) return undefined;
    const payload = new Uint8Array(Math.max(4, bytes));
    new DataView(payload.buffer).setUint32(0, ++this.#messages);
    this.#broadcastOnce(member, payload);
    return payload;
  }

  /** Handles a machine's events as an agent does. */
  #handleEvents(member: SwarmMember<M, E>, joined: boolean): void {
    const { place } = member;
    const { machine } = place;
    place.onEvent = (swimEvent) => {
      const event = this.layer.eventOf(swimEvent);
      // The event belongs to an earlier process.
      if (event === undefined || place.machine !== machine) return;
      if (event.type === "user-message" && !this.layer.forwardsMessages) this.#broadcastOnce(member, event.payload);
      else if (event.type === "left-pool") this.world.at(this.world.now, () => this.#end(member, machine));
      else if (event.type === "join-result") this.#onJoinResult(member, event.id, event.error === undefined);
      else if (event.type === "isolated" && this.layer.retriesSeeds) this.#joinSeeds(member, machine);
    };
    if (!joined) this.#joinSeeds(member, machine);
  }

  #joinSeeds(member: SwarmMember<M, E>, machine: M): void {
    const isJoining = member.joining.size > 0;
    for (let i = 0; i < Math.min(seeds, this.#options.nodes); i++) {
      if (i !== member.number && !member.joining.has(i)) member.joining.set(i, 0);
    }
    if (!isJoining) this.#join(member, machine);
  }

  #join(member: SwarmMember<M, E>, machine: M): void {
    const { place } = member;
    if (place.machine !== machine || !place.alive || member.leaving || member.joining.size === 0) return;
    for (const [seed, underWay] of member.joining) {
      if (underWay !== 0) continue;
      const to = this.members[seed]?.place.endpoint ?? endpointOf(seed);
      member.joining.set(
        seed,
        this.world.act(place, (swim, now) => swim.join(to, now)),
      );
    }
    this.world.at(this.world.now + retryMs, () => this.#join(member, machine));
  }

  #onJoinResult(member: SwarmMember<M, E>, id: number, fine: boolean): void {
    for (const [seed, underWay] of member.joining) {
      if (underWay !== id) continue;
      if (fine) member.joining.delete(seed);
      if (fine && !member.leaving) this.world.act(member.place, (machine, now) => this.layer.joined?.(machine, now));
      if (!fine) member.joining.set(seed, 0);
    }
  }

  /** Broadcasts each message once, whether its own or received. */
  #broadcastOnce(member: SwarmMember<M, E>, payload: Uint8Array): void {
    const key = keyOf(payload);
    if (member.leaving || member.seen.has(key)) return;
    member.seen.add(key);
    this.world.act(member.place, (machine, now) => this.layer.broadcast(machine, payload, now));
  }

  #end(member: SwarmMember<M, E>, machine: M): void {
    if (member.place.machine === machine && member.leaving) this.crash(member, false);
  }
}

function keyOf(payload: Uint8Array): string {
  return payload.subarray(0, 4).join(",");
}
