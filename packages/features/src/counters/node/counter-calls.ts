/** The counters of one scope in a node: passes commands to the protocol machine. */

import { abortable } from "@hearsay/node/api/errors";
import type { NodeScope } from "@hearsay/node/feature";
import type { StateCalls } from "../../state/node/state-calls.ts";
import type { CounterInstances } from "../protocol/counter-instances.ts";
import type { CounterTable } from "../protocol/counter-table.ts";
import { Counters } from "../protocol/extension.ts";

/** The counters in this thread, or their mirror. */
export type CounterPort = Pick<CounterCalls, "name" | "counters" | "add" | "delete">;

const noCounters: CounterCalls["counters"] = { names: () => [], value: () => 0n, contribution: () => 0n };

export class CounterCalls {
  /** The name under which this node counts. */
  readonly name: string;
  readonly #scope: NodeScope;
  readonly #state: StateCalls;

  /** @param state of the same scope */
  constructor(scope: NodeScope, state: StateCalls) {
    this.name = scope.name;
    this.#scope = scope;
    this.#state = state;
    state.savedTable = () => this.table ?? scope.run(Counters, ({ table }) => table);
  }

  get counters(): Pick<CounterInstances, "names" | "value" | "contribution"> {
    return this.#scope.find(Counters)?.instances ?? noCounters;
  }

  /** Beyond the zone it is undefined before the first use. */
  get table(): CounterTable | undefined {
    return this.#scope.find(Counters)?.table;
  }

  async add(counter: string, amount: number, ttl: number | undefined, signal?: AbortSignal): Promise<void> {
    // Adding 0 does not create a counter.
    this.#state.command("counting", signal, Counters, (counters) => amount !== 0 && counters.add(counter, amount, ttl));
    const logged = this.#state.logged();
    if (logged) await abortable(logged, signal, "counting");
  }

  async delete(counter: string, signal?: AbortSignal): Promise<boolean> {
    return this.#state.command("the deletion", signal, Counters, (counters) => counters.delete(counter));
  }
}
