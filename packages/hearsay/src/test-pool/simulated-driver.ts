/** Runs the protocol machine of one node in a simulated world, with the interface of the driver for sockets. */

import { reentrantError } from "@hearsay/node/api/errors";
import type { DriverCounters, DriverOptions, MachineDriver } from "@hearsay/node/network/driver";
import { memberPort } from "@hearsay/sim/pools/pool";
import type { SimNode } from "@hearsay/sim/world/sim-node";
import type { World } from "@hearsay/sim/world/world";
import type { VirtualTime } from "./virtual-time.ts";

/** A protocol machine of any kind. */
type Machine = DriverOptions<unknown>["machine"];
export type SimulatedWorld = World<Machine, unknown>;

type Endpoint = SimulatedWorld["nodes"][number]["endpoint"];
type Options<E> = Pick<DriverOptions<E>, "machine" | "onEvent" | "onDrained">;

export class SimulatedDriver<E> implements MachineDriver<E> {
  readonly streamFailure = undefined;
  readonly watchers = 0;
  readonly #world: SimulatedWorld;
  readonly #time: VirtualTime;
  readonly #endpoint: Endpoint;
  readonly #options: Options<E>;
  readonly #events: E[] = [];
  #node: SimNode<Machine, unknown> | undefined;
  #isDelivering = false;
  #deliverAgain = false;
  #onlyFrames = true;
  #isClosed = false;

  constructor(world: SimulatedWorld, time: VirtualTime, endpoint: Endpoint, options: Options<E>) {
    this.#world = world;
    this.#time = time;
    this.#endpoint = endpoint;
    this.#options = options;
  }

  /** The traffic at this address, of earlier processes too. */
  get counters(): DriverCounters {
    const { traffic, exchanged } = this.#node!;
    return { ...traffic, ...exchanged, sendFailures: 0, streamsSent: traffic.streamsOpened, streamsReceived: 0 };
  }

  now(): number {
    return this.#world.now;
  }

  start(): void {
    const { machine } = this.#options;
    const endpoint = this.#endpoint;
    const start = (_: Machine, now: number) => {
      this.#node = this.#world.find(endpoint)!;
      // A bridge opens its second port later, maybe during a partition.
      this.#node.host = this.#world.find({ ...endpoint, port: memberPort })!;
      this.#node.partition = this.#node.host.partition;
      this.#node.onEvent = (event) => this.#events.push(event as E);
      this.#node.onDrained = (onlyFrames = false) => this.#time.callProgram(() => this.#deliver(onlyFrames));
      machine.start(now);
    };
    const earlier = this.#world.find(endpoint);
    this.#time.callMachines(() => {
      if (earlier) this.#world.restart(earlier, machine, start);
      else this.#world.add(machine, endpoint, { start });
    });
  }

  run<T>(command: (now: number) => T): T {
    if (this.#time.isInMachine) throw reentrantError();
    if (this.#isClosed) return command(this.now());
    return this.#time.callMachines(() => this.#world.act(this.#node!, (_, now) => command(now)));
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    // An abort signal can fire while the machine runs. The machine has returned when this function continues.
    if (this.#time.isInMachine) await undefined;
    if (this.#node) this.#world.stop(this.#node);
  }

  /** Passes on the machine's events. Those that a listener causes follow after it has returned, as with sockets. */
  #deliver(onlyFrames: boolean): void {
    this.#onlyFrames &&= onlyFrames;
    this.#deliverAgain = true;
    if (this.#isDelivering) return;
    this.#isDelivering = true;
    const { onEvent, onDrained } = this.#options;
    while (this.#deliverAgain && !this.#isClosed) {
      this.#deliverAgain = false;
      if (this.#events.length > 0) this.#time.requestTurn();
      for (let event: E | undefined; !this.#isClosed && (event = this.#events.shift()) !== undefined; ) onEvent(event);
      if (!this.#deliverAgain) onDrained?.(this.#onlyFrames);
    }
    this.#isDelivering = false;
    this.#onlyFrames = true;
  }
}
