/**
 * The aggregates (cluster-wide sums, averages and so on) for which this agent has a value set over the RPC. A value stays
 * until it is set again or removed, or the node stops.
 */
import type { Scope } from "@hearsay/node/api/serf-api";
import type { Aggregate, AggregateApi, AggregateOptions, AggregateReading } from "../node/aggregate-api.ts";

/** The settings that were given: see `AggregateOptions`. */
type AggregateParams = Pick<AggregateOptions, "roundMs" | "epochRounds">;

/** One aggregate as the RPC reports it. */
interface AggregateView {
  readonly name: string;
  /** This agent's value. Undefined if it only reads. */
  readonly value: number | undefined;
  /** Undefined while there is no recent result. */
  readonly reading: AggregateReading | undefined;
}

interface Taken {
  value: number;
  readonly params: AggregateParams;
  readonly aggregate: Aggregate;
}

export class AgentAggregates {
  readonly #node: AggregateApi;
  readonly #taken = new Map<string, Taken>();

  constructor(node: AggregateApi) {
    this.#node = node;
  }

  /**
   * Sets this agent's value, which counts from the next epoch. Changed settings restart the aggregate.
   * @throws NodeError as `AggregateApi.aggregate` does; an earlier value and its settings are then kept
   */
  set(name: string, value: number, params: AggregateParams): void {
    const known = this.#taken.get(name);
    if (known !== undefined && isSame(known.params, params)) {
      known.value = value;
      return;
    }
    this.unset(name);
    try {
      this.#open(name, value, { ...known?.params, ...params });
    } catch (error) {
      if (known !== undefined) this.#open(name, known.value, known.params);
      throw error;
    }
  }

  #open(name: string, value: number, params: AggregateParams): void {
    const aggregate = this.#node.aggregate(name, () => this.#taken.get(name)?.value, params);
    this.#taken.set(name, { value, params, aggregate });
  }

  /** Returns false if the aggregate had no value of this agent. */
  unset(name: string): boolean {
    this.#taken.get(name)?.aggregate.close();
    return this.#taken.delete(name);
  }

  /**
   * Undefined if this agent has neither a value nor a reading. Its own values belong to the scope "zone".
   * @throws NodeError as `AggregateApi.readAggregate` does
   */
  get(name: string, scope: Scope = "zone"): AggregateView | undefined {
    const taken = scope === "zone" ? this.#taken.get(name) : undefined;
    if (taken) return { name, value: taken.value, reading: taken.aggregate.read() };
    const reading = this.#node.readAggregate(name, { scope });
    return reading && { name, value: undefined, reading };
  }

  /** In name order. */
  list(): readonly AggregateView[] {
    return [...this.#taken.keys()].sort().map((name) => this.get(name)!);
  }
}

/** Settings that are not given count as unchanged. */
function isSame(before: AggregateParams, params: AggregateParams): boolean {
  return (
    (params.roundMs === undefined || params.roundMs === before.roundMs) &&
    (params.epochRounds === undefined || params.epochRounds === before.epochRounds)
  );
}
