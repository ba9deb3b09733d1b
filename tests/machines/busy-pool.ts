/** A simulated pool in which applications use everything, packets are lost, and processes crash, restart and leave. */
import { addressBytes, Rng } from "@hearsay/core";
import type { SerfOptions } from "@hearsay/serf";
import type { ExtendedPoolOptions } from "@hearsay/sim/pools/extended-pool";
import type { ExtendedEvent } from "@hearsay/sim/pools/hearsay-machine";
import type { ExtendedSerf } from "../facade.ts";
import { type ExtendedNode, ExtendedPool } from "../facade.ts";

const bytes = (length: number) => Uint8Array.from({ length }, (_, i) => i * i);

/** Commands of an application. `i` is different for each call. */
const commands = {
  userEvent: (machine, now, i) => machine.userEvent(`event ${i}`, bytes(i % 400), i % 2 === 0, now),
  query: (machine, now, i) =>
    machine.query({ name: `query ${i}`, payload: bytes(3), requestAck: true, relayFactor: i % 3 }, now),
  setTags: (machine, now, i) => machine.setTags({ version: String(i) }, now),
  forceLeave: (machine, now, i, other) => machine.forceLeave(other, i % 2 === 0, now),
  keys: (machine, now) => machine.keys("list", undefined, now),
  setState: (machine, now, i) => machine.setState(`key ${i % 5}`, bytes(i), now, i % 2 === 0 ? 5000 : undefined),
  deleteState: (machine, now, i) => machine.deleteState(`key ${i % 5}`, now),
  setShared: (machine, now, i) => machine.setShared(`key ${i % 5}`, bytes(i * 20), now),
  deleteShared: (machine, now, i) => machine.deleteShared(`key ${i % 5}`, now),
  addTo: (machine, now, i) => machine.addTo(`counter ${i % 3}`, i, now),
  openAggregate: (machine, now) => machine.openAggregate("load", () => 5, now),
  subscribe: (machine, now) => machine.subscribe("news", new Map(), 0, now),
  publish: (machine, now, i) => machine.publish("news", bytes(i * 10), now),
  unsubscribe: (machine, now) => machine.unsubscribe("news", now),
  usePhi: (machine, now) => machine.usePhi(now),
  leave: (machine, now) => machine.leave(now),
} satisfies Record<string, (machine: ExtendedSerf, now: number, i: number, other: string) => unknown>;

/** Faults of the network, of clocks and of whole hosts. All but the last end with the next `heal`. */
const faults = {
  partition: (pool, node, other) => pool.world.partition([node, other]),
  "one-way cut": (pool, node, other) => pool.world.network.cut(node, other),
  "lossy host": (pool, node) => {
    node.ingressLoss = 0.7;
    pool.world.network.uneven();
  },
  "closed UDP port": (pool, node) => {
    node.ingressLoss = 1;
    pool.world.network.uneven();
  },
  "reset streams": (pool, node) => pool.world.resetStreams(node, "into"),
  heal: (pool) => pool.world.heal(),
  "clock ahead": (pool, node) => pool.world.shiftClock(node, 60_000),
  "clock behind": (pool, node) => pool.world.shiftClock(node, -5000),
  "crashed host": (pool, node) => pool.living().length > 4 && pool.world.crash(node, { host: true }),
} satisfies Record<string, (pool: BusyPool, node: ExtendedNode, other: ExtendedNode) => unknown>;

export interface BusyPoolOptions {
  readonly seed: number;
  /** Whether faults come between the commands. Default: only lost packets, crashes and pauses. */
  readonly hasFaults?: boolean;
  /** Settings of the pool and its machines. Default: as usual. */
  readonly settings?: Partial<ExtendedPoolOptions>;
  /** Replaces each machine. */
  readonly wrap?: (machine: ExtendedSerf, now: () => number) => ExtendedSerf;
  /** Called after each packet that is sent, and after each event. */
  onPacket(node: ExtendedNode, to: string, length: number): void;
  onEvent(node: ExtendedNode, event: ExtendedEvent): void;
  /** A command was given, or refused with this error. */
  onCommand?(node: ExtendedNode, name: string, error: unknown): void;
}

export class BusyPool extends ExtendedPool {
  readonly #options: BusyPoolOptions;

  constructor(options: BusyPoolOptions) {
    const network = { latency: { kind: "uniform", minMs: 1, maxMs: 20 }, loss: 0.02 } as const;
    super({ seed: options.seed, size: 10, network, ...options.settings });
    this.#options = options;
    const { world } = this;
    world.onPacket = (from, to, _packet, length) => options.onPacket(from, to.address, length);
    world.onEvent = (node, event, now) => {
      options.onEvent(node, event);
      if (event.type !== "query" || node.index % 2 !== 0) return;
      try {
        world.act(node, (machine) => machine.respond(event.lTime, event.id, bytes(3), now));
      } catch (error) {
        // The query was received after its deadline.
        options.onCommand?.(node, "respond", error);
      }
    };
  }

  protected override make(options: SerfOptions): ExtendedSerf {
    const machine = super.make(options);
    return this.#options.wrap?.(machine, () => this.world.now) ?? machine;
  }

  /** Starts eight nodes, and gives random commands to random ones. */
  run(count: number): void {
    const { world } = this;
    this.addConverged(8);
    const { seed, onCommand, hasFaults = false } = this.#options;
    const rng = new Rng(seed);
    const names = Object.keys(commands) as (keyof typeof commands)[];
    for (let i = 0; i < count; i++) {
      world.run(rng.float() * 800);
      const living = this.living();
      const node = living[rng.below(living.length)]!;
      if (hasFaults && i % 4 === 0) {
        const [name, cause] = Object.entries(faults)[rng.below(Object.keys(faults).length)]!;
        cause(this, node, living[rng.below(living.length)]!);
        onCommand?.(node, name, undefined);
        continue;
      }
      const choice = rng.below(names.length + 3);
      const name = names[choice];
      const other = this.nameOf(rng.below(8));
      if (choice === names.length) world.stall(node, 3000 * rng.float());
      else if (choice === names.length + 1) this.#move(node, i);
      else if (name === undefined) {
        if (living.length > 4) world.crash(node);
      } else {
        let problem: unknown;
        try {
          world.act(node, (machine, now) => commands[name](machine, now, i, other));
        } catch (error) {
          problem = error;
        }
        onCommand?.(node, name, problem);
      }
      for (const ended of this.nodes.filter(({ alive }) => !alive))
        if (rng.float() < 0.1) this.restart(ended, living[0]!);
    }
  }

  /** The host of the node gets another address, which the driver notices. */
  #move(node: ExtendedNode, i: number): void {
    const address = `10.9.0.${i}`;
    this.world.readdress(node, { address, port: node.endpoint.port });
    this.world.act(node, (machine, now) => machine.setAddress(addressBytes(address)!, now));
  }
}
