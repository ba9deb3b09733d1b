/**
 * A simulated pool of `ReplicatedState` machines that all hold each other's keys from the start. `Swim` determines the
 * members, or all nodes stay members forever. All messages are sent as real bytes.
 */
import { Rng, type SwimConfig, type SwimOptions } from "@hearsay/core";
import { inheritedGossip, type StateConfig, stateDefaults } from "@hearsay/features/state/protocol/config/config";
import type { StateEvent } from "@hearsay/features/state/protocol/model/types";
import type { ReplicatedState } from "@hearsay/features/state/protocol/replicated-state";
import type { SimNode } from "../world/sim-node.ts";
import type { World, WorldOptions } from "../world/world.ts";
import { endpointOf, Pool } from "./pool.ts";
import { StateMachine } from "./state-machine.ts";
import { type Contents, WarmStart } from "./state-warm.ts";
import { swimLayer } from "./swim-pool.ts";

export type StateNode = SimNode<StateMachine, StateEvent>;

export interface StatePoolOptions extends Omit<WorldOptions, "fidelity"> {
  readonly nodes: number;
  readonly config?: Partial<StateConfig>;
  /** Keys that every node holds at the start. */
  readonly contents: Contents;
  /** Settings of the `Swim` machines that determine the members. Default: no `Swim`; all nodes stay members forever. */
  readonly swim?: Partial<SwimConfig> | undefined;
}

/** Wall-clock time of all nodes at world time 0: ms since 1970. */
const wallStartMs = 1_800_000_000_000;

export class StatePool {
  readonly world: World<StateMachine, StateEvent>;
  readonly #pool: Pool<StateMachine, StateEvent, SwimOptions>;
  /** Size of one message with the complete state at the start of the pool: bytes. */
  readonly fullStateBytes: number;

  /** Yields 1 for each node. */
  static *create(options: StatePoolOptions): Generator<number, StatePool, void> {
    const { nodes, contents, swim } = options;
    const config = { ...stateDefaults, ...inheritedGossip(options.swim), ...options.config };
    const rng = new Rng(options.seed).fork("state-pool");
    let states: readonly ReplicatedState[] = [];
    const { optionsOf, announcementOf, make } = swimLayer(undefined, 0);
    const pool = new Pool<StateMachine, StateEvent, SwimOptions>(
      { ...options, fidelity: "bytes", size: nodes, config: swim ?? {} },
      {
        optionsOf,
        announcementOf,
        make: (machine, index) =>
          new StateMachine({
            codec: machine.codec,
            state: states[index]!,
            swim: swim && make({ ...machine, rng: rng.fork(`swim ${index}`) }, index),
            wallStartMs,
          }),
        detectorOf: (machine) => machine.swim!,
      },
    );
    const members = Array.from({ length: nodes }, (_, i) => ({ name: pool.nameOf(i), endpoint: endpointOf(i) }));
    const warm = yield* new WarmStart({ members, config, contents, wallStartMs, rng }).run();
    states = warm.states;
    pool.addConverged(nodes);
    return new StatePool(pool, warm.fullStateBytes);
  }

  private constructor(pool: Pool<StateMachine, StateEvent, SwimOptions>, fullStateBytes: number) {
    this.world = pool.world;
    this.#pool = pool;
    this.fullStateBytes = fullStateBytes;
  }

  get nodes(): readonly StateNode[] {
    return this.world.nodes;
  }

  nameOf(index: number): string {
    return this.#pool.nameOf(index);
  }

  stateOf(index: number): ReplicatedState {
    return this.world.nodes[index]!.machine.state;
  }

  /** Runs a command on one node's state. */
  act<T>(index: number, command: (state: ReplicatedState, now: number) => T): T {
    return this.world.act(this.world.nodes[index]!, ({ state }, now) => command(state, now));
  }

  /** Whether all nodes hold the same state, by their root hashes. */
  isEqual(): boolean {
    const [owners, keys] = this.stateOf(0).roots;
    return this.world.nodes.every(
      ({ machine }) => machine.state.roots[0] === owners && machine.state.roots[1] === keys,
    );
  }

  /** Packets and bytes that all states have sent, without the traffic of `Swim`. */
  sent(): { readonly packets: number; readonly bytes: number } {
    let packets = 0;
    let bytes = 0;
    for (const { machine } of this.world.nodes) {
      packets += machine.state.counters.packetsSent;
      bytes += machine.state.counters.bytesSent + machine.streamBytes;
    }
    return { packets, bytes };
  }
}
