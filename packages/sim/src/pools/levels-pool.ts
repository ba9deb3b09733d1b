/**
 * Simulated zones that bridges connect: an ordinary pool in each zone, and the upper pool of the bridges. The members run the same
 * `Levels` as real nodes. This class is their driver.
 */

import { addressText, type Endpoint, lanConfig, type Member, Rng, type SwimConfig } from "@hearsay/core";
import { encodeOwners } from "@hearsay/features/state/protocol/codec/encode";
import { inheritedGossip } from "@hearsay/features/state/protocol/config/config";
import { StateExtension } from "@hearsay/features/state/protocol/extension";
import { bridgeConfig, bridgeLinks } from "@hearsay/fleet/levels/protocol/bridge-config";
import { Levels } from "@hearsay/fleet/levels/protocol/levels";
import { rankOf, senderKeyOf } from "@hearsay/fleet/levels/protocol/ranking";
import type { LevelsEvent, LevelsOptions, UpperRequest } from "@hearsay/fleet/levels/protocol/types";
import { zoneOf } from "@hearsay/mesh/peers/scope-names";
import type { SerfOptions, SerfUserEvent, Tags } from "@hearsay/serf";
import { NodeEndpoint } from "../world/node-endpoint.ts";
import { World, type WorldOptions } from "../world/world.ts";
import { type ExtendedNode, machineOptions } from "./extended-pool.ts";
import { announcedTags, type ExtendedEvent, type ExtensionSettings, HearsayMachine } from "./hearsay-machine.ts";
import { KnownMembers } from "./known-members.ts";
import { addressOf, type Layer, memberPort } from "./pool.ts";
import { serfLayer } from "./serf-pool.ts";

/** Port of every member of the upper pool, as in Consul's WAN pool. */
const upperPort = 8302;
/** Delay between two attempts to join the upper pool: ms. */
const rejoinMs = 5000;
/** Age of a connected pool at its start, so that all bridges have taken up their work: ms. */
const connectedMs = 10_000;

type OpeningBridge = readonly [member: LevelsMember, request: UpperRequest];
type UsedLayer = Layer<HearsayMachine, ExtendedEvent, SerfOptions>;

export interface LevelsPoolOptions extends WorldOptions {
  readonly zones: number;
  /** Members of each zone. */
  readonly members: number;
  /** Settings of the zones' pools. Default: the LAN profile. */
  readonly config?: Partial<SwimConfig>;
  /** Other settings for the bridges of a zone, to compare them. Default: the settings of real bridges. */
  readonly bridgesOf?: (zone: number) => Partial<Pick<SerfOptions, "config">>;
  readonly levels?: Partial<Pick<LevelsOptions, "bridges">>;
  /** Settings of replicated state. Default: `stateDefaults`, with the interval and the fan-out of `config`. */
  readonly state?: ExtensionSettings["state"];
  /** Region of each zone. Default: none. */
  readonly regionOf?: (zone: number) => string | undefined;
  /**
   * Whether the bridges are in the upper pool from the start, and know each other. Default: they join it through seeds, as the bridges of
   * zones that start together do.
   */
  readonly isConnected?: boolean;
  /** Whether a member is a plain Serf agent, without extensions. Default: none is. */
  readonly isSerf?: (zone: number, index: number) => boolean;
}

/** One process: its node in the pool of its zone, and its node in the upper pool while it is a bridge. */
export class LevelsMember {
  readonly zone: number;
  readonly index: number;
  readonly node: ExtendedNode;
  /** Undefined for a Serf agent. A restart replaces it. */
  levels: Levels | undefined;
  /** The node at the upper port. It is kept when the member ceases to be a bridge. */
  upper: ExtendedNode | undefined;

  constructor(zone: number, index: number, node: ExtendedNode) {
    this.zone = zone;
    this.index = index;
    this.node = node;
  }
}

export class LevelsPool {
  readonly world: World<HearsayMachine, ExtendedEvent>;
  readonly config: SwimConfig;
  /** By zone, then by number. */
  readonly zones: readonly (readonly LevelsMember[])[];
  /** Called for each user event that a member gets in the pool of its zone. */
  onUserEvent: ((member: LevelsMember, event: SerfUserEvent, now: number) => void) | undefined;
  onLevels: ((member: LevelsMember, event: LevelsEvent, now: number) => void) | undefined;
  readonly #options: LevelsPoolOptions;
  readonly #rng: Rng;
  readonly #layers: readonly UsedLayer[];
  readonly #upperLayer: UsedLayer;
  /** Members of each pool that its machines share; the last entry is for the upper pool. */
  readonly #seen: readonly Map<string, Member>[];
  readonly #byNode: (LevelsMember | undefined)[] = [];
  /** When `handleTimeout` of each member is scheduled. */
  readonly #wakes = new Map<LevelsMember, number>();
  /** The bridges at the start of a connected pool. Undefined afterwards, and in other pools. */
  #firstBridges: OpeningBridge[] | undefined;
  #machines = 0;

  constructor(options: LevelsPoolOptions) {
    this.#options = options;
    this.world = new World(options);
    this.config = { ...lanConfig, ...options.config };
    this.#rng = new Rng(options.seed).fork("machines");
    const optionsOf = machineOptions();
    const settings: Partial<ExtensionSettings> = {
      hasLevels: true,
      state: { ...inheritedGossip(options.config), ...options.state },
    };
    const layer = (isSerf: (name: string) => boolean) =>
      serfLayer(
        (given: SerfOptions) => new HearsayMachine(optionsOf(given, isSerf(given.name) ? undefined : settings)),
        {},
        (name: string, tags: Tags) => (isSerf(name) ? tags : announcedTags(tags, settings)),
      );
    const places = Array.from({ length: options.zones }, (_, zone) => zone);
    this.#layers = places.map((zone) => layer((name) => this.#isSerf(zone, Number(name.slice(name.indexOf("-") + 1)))));
    // Bridges have all extensions of real ones, and the WAN pool ignores `config`.
    const whole = { ...settings, state: options.state ?? {}, isWhole: true };
    this.#upperLayer = serfLayer(
      (given: SerfOptions) => new HearsayMachine({ ...optionsOf(given, whole), flapDamping: {} }),
      {},
      (_name: string, tags: Tags) => announcedTags(tags, whole),
    );
    this.#seen = [...places, options.zones].map(() => new Map());
    this.world.onEvent = (node, event, now) => this.#onEvent(node, event, now);
    this.zones = places.map((zone) => this.#converge(zone));
    if (options.isConnected) this.#firstBridges = [];
    for (const member of this.members()) this.#startLevels(member);
    if (this.#firstBridges) this.#connect(this.#firstBridges);
  }

  *members(): Generator<LevelsMember, void, void> {
    for (const zone of this.zones) yield* zone;
  }

  /** Runs a command of a member's `Levels`. */
  act<T>(member: LevelsMember, command: (levels: Levels, now: number) => T): T {
    const result = command(member.levels!, this.world.now);
    this.#schedule(member);
    return result;
  }

  /** Ends the processes of these members, and their hosts. */
  crash(members: Iterable<LevelsMember>): void {
    for (const { node, upper } of members) {
      this.world.crash(node, { host: true });
      if (upper?.alive) this.world.crash(upper, { host: true });
    }
  }

  /** Living bridges of a zone. */
  bridges(zone: number): LevelsMember[] {
    return this.zones[zone]!.filter(({ node, levels }) => node.alive && levels?.isBridge === true);
  }

  /** The bridge that relays the events of a member to other zones. Undefined: its zone has none. */
  relayOf({ zone, levels }: LevelsMember): LevelsMember | undefined {
    const key = senderKeyOf(levels!.upperName);
    const bridges = this.bridges(zone);
    const names = bridges.map((bridge) => bridge.levels!.upperName);
    return bridges.find((bridge) => rankOf(bridge.levels!.upperName, names, key) === 0);
  }

  #isSerf(zone: number, index: number): boolean {
    return this.#options.isSerf?.(zone, index) ?? false;
  }

  /** Starts the members of a zone with the complete list of them. */
  #converge(zone: number): LevelsMember[] {
    const { members: count } = this.#options;
    const first = zone * count;
    const layer = this.#layers[zone]!;
    const all = Array.from({ length: count }, (_, i) => this.#machineOptions(zone, nameOf(i), first + i, memberPort));
    const known = this.#knowing(layer, all, first);
    const members = all.map((options, i) => {
      const start = (machine: HearsayMachine, now: number) => machine.start(now, known.store());
      const node = this.world.add(layer.make(options, first + i), known.list[i]!.endpoint, { zone, start });
      const member = new LevelsMember(zone, i, node);
      this.#byNode[node.index] = member;
      return member;
    });
    this.#introduceOwners(members.flatMap(({ zone, index, node }) => (this.#isSerf(zone, index) ? [] : [node])));
    return members;
  }

  /** The member list of a pool with these machines, which get the next numbers of the world. */
  #knowing(layer: UsedLayer, all: readonly SerfOptions[], first: number): KnownMembers {
    const members = all.map((options, i) => {
      const { name, addr, port } = options;
      const endpoint = new NodeEndpoint(addressText(addr), port, first + i);
      return { name, addr, port, endpoint, incarnation: 1, ...layer.announcementOf(options) };
    });
    return new KnownMembers(members, this.world.now);
  }

  /** Tells the members what they would fetch from each other within the first seconds: the keys of each one, and their generation. */
  #introduceOwners(nodes: readonly ExtendedNode[]): void {
    const states = nodes.map(({ machine }) => machine.scope.get(StateExtension).replica);
    const message = encodeOwners(
      states.map((one) => ({ owner: one.name, generation: one.generation, writes: one.entries() })),
    );
    for (const [i, node] of nodes.entries())
      this.world.act(node, (_, now) => states[i]!.preload(node.endpoint, message, now));
  }

  /** Starts the upper pool with the complete list of its members. */
  #connect(bridges: readonly OpeningBridge[]): void {
    this.#firstBridges = undefined;
    const { world } = this;
    const first = world.nodes.length;
    const all = bridges.map(([member, request]) => this.#upperOptions(member, request));
    const known = this.#knowing(this.#upperLayer, all, first);
    const start = (machine: HearsayMachine, now: number) => machine.start(now, known.store());
    const nodes = bridges.map(([member], i) => {
      // The bridge learns of the others by the events of the start.
      this.#byNode[first + i] = member;
      const machine = this.#upperLayer.make(all[i]!, member.node.index);
      member.upper = world.add(machine, known.list[i]!.endpoint, { zone: member.zone, start });
      return member.upper;
    });
    for (const [{ levels }] of bridges) {
      levels!.onUpperOpened(world.now - connectedMs);
      // The first bridge of each zone writes its summary.
      levels!.handleTimeout(world.now);
    }
    this.#introduceOwners(nodes);
    for (const [member] of bridges) this.#schedule(member);
  }

  #machineOptions(pool: number, name: string, host: number, port: number, tags: Tags = {}): SerfOptions {
    const layer = this.#layers[pool] ?? this.#upperLayer;
    return layer.optionsOf({
      name,
      tags,
      addr: addressOf(host),
      port,
      config: this.config,
      codec: this.world.fidelity.codec,
      rng: this.#rng.fork(`machine ${++this.#machines}`),
      seen: this.#seen[pool]!,
      // They take a third of a member's memory, and nothing here uses them.
      coordinates: false,
    });
  }

  #startLevels(member: LevelsMember): void {
    if (this.#isSerf(member.zone, member.index)) return;
    const { node } = member;
    const { world } = this;
    const options: LevelsOptions = {
      name: node.machine.name,
      zone: `zone-${member.zone}`,
      region: this.#options.regionOf?.(member.zone),
      reconnectTimeoutMs: this.config.reconnectTimeoutMs,
      ...this.#options.levels,
      host: {
        get lower() {
          return node.machine;
        },
        get upper() {
          return member.upper?.alive ? member.upper.machine : undefined;
        },
        run: (machine, command) => world.act(machine === node.machine ? node : member.upper!, (_, now) => command(now)),
        openUpper: (request) => {
          if (this.#firstBridges) this.#firstBridges.push([member, request]);
          else this.#openUpper(member, request);
        },
        closeUpper: () => {
          const { upper } = member;
          if (upper?.alive) world.act(upper, (machine, now) => machine.leave(now));
        },
        onEvent: (event) => this.onLevels?.(member, event, world.now),
      },
    };
    member.levels = new Levels(options, this.#rng.fork(`levels ${node.index}`));
    const startedAt = this.#firstBridges ? world.now - connectedMs : world.now;
    member.levels.start(startedAt);
    // The first member of each of the first zones: the other bridges join through them.
    if (member.index === 0 && member.zone < seeds) member.levels.setSeed(true, startedAt);
    if (this.#firstBridges)
      for (let at = member.levels.nextDeadline(); at <= world.now; at = member.levels.nextDeadline())
        member.levels.handleTimeout(at);
    this.#schedule(member);
  }

  #upperOptions({ node, zone }: LevelsMember, { name, tags }: UpperRequest): SerfOptions {
    return {
      ...this.#machineOptions(this.#options.zones, name, node.index, upperPort, tags),
      config: bridgeConfig(this.config),
      ...bridgeLinks,
      ...this.#options.bridgesOf?.(zone),
      // Coordinates are a large part of the bytes between zones.
      coordinates: true,
    };
  }

  #openUpper(member: LevelsMember, request: UpperRequest): void {
    const { world } = this;
    const { contacts, ignoreOldEvents } = request;
    const options = this.#upperOptions(member, request);
    const machine = this.#upperLayer.make(options, member.node.index);
    if (member.upper) world.restart(member.upper, machine);
    else {
      member.upper = world.add(machine, { address: addressText(options.addr), port: upperPort }, { zone: member.zone });
      this.#byNode[member.upper.index] = member;
    }
    const { upper } = member;
    const { generation } = upper;
    const join = () => {
      if (!upper.alive || upper.generation !== generation) return;
      // Behind a broken link, a bridge finds only the bridges of its own zone.
      const living = machine.serf.members().filter(({ status }) => status === "alive");
      if (living.some(({ name }) => zoneOf(name) !== zoneOf(request.name))) return;
      for (const to of [...contacts, ...this.#seeds()])
        if (!living.some(({ endpoint }) => endpoint.address === to.address))
          world.act(upper, (_, now) => machine.join(to, now, { ignoreOldEvents }));
      world.at(world.now + rejoinMs, join);
    };
    member.levels!.onUpperOpened(world.now);
    join();
  }

  *#seeds(): Generator<Endpoint, void, void> {
    const { zones, members } = this.#options;
    for (let zone = 0; zone < Math.min(seeds, zones); zone++)
      yield { address: addressText(addressOf(zone * members)), port: upperPort };
  }

  #onEvent(node: ExtendedNode, event: ExtendedEvent, now: number): void {
    // The most frequent event, which concerns no level.
    if (event.type === "ping-complete") return;
    const member = this.#byNode[node.index];
    if (member === undefined) return;
    if (event.type === "user-event" && node === member.node) this.onUserEvent?.(member, event, now);
    if (member.levels === undefined) return;
    if (node === member.node) member.levels.onLowerEvent(event, now);
    else if (event.type === "left-pool") this.world.crash(node);
    else {
      if (event.type === "join-result" && event.error === undefined)
        this.world.act(node, (machine, at) => machine.joined(at));
      member.levels.onUpperEvent(event, now);
    }
    this.#schedule(member);
  }

  #schedule(member: LevelsMember): void {
    const at = member.levels!.nextDeadline();
    if (at >= (this.#wakes.get(member) ?? Number.POSITIVE_INFINITY)) return;
    this.#wakes.set(member, at);
    this.world.at(at, () => {
      if (this.#wakes.get(member) !== at) return;
      this.#wakes.delete(member);
      if (!member.node.alive) return;
      if (member.levels!.nextDeadline() <= this.world.now) {
        member.levels!.handleTimeout(this.world.now);
        // A real node would call it again and again.
        if (member.levels!.nextDeadline() <= this.world.now)
          throw new Error("the node's timer deadline did not advance");
      }
      this.#schedule(member);
    });
  }
}

/** Number of seeds of the upper pool. */
const seeds = 3;

function nameOf(index: number): string {
  return `node-${String(index).padStart(3, "0")}`;
}
