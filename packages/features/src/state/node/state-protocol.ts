/** The messages between the main thread and the worker about replicated state. All data can be cloned. */

import type { AggregateReading } from "../../aggregates/node/aggregate-api.ts";
import type { GenerationDelta } from "../../counters/protocol/counter-generation.ts";
import type { AggregateTerms } from "./state-port.ts";

/** The calls to the worker without an answer, with their arguments. */
export interface StateCallArgs {
  openAggregate: [name: string, terms: AggregateTerms, value: number | undefined];
  /** The present value of the source. */
  aggregateValue: [name: string, value: number | undefined];
  closeAggregate: [name: string];
  usePhi: [];
}

export interface SharedUpdate {
  readonly key: string;
  /** Undefined: deleted. */
  readonly value: Uint8Array | undefined;
  readonly writer: string;
  /** Wall-clock ms of the write; 0 for a deletion. */
  readonly ms: number;
}

/** The changes since the last batch. Each key has its latest value only. */
export interface StateBatch {
  /** Whether the batch contains all keys: others have been deleted. */
  readonly isWhole: boolean;
  /** Undefined: deleted. */
  readonly keys: readonly (readonly [owner: string, key: string, value: Uint8Array | undefined])[];
  readonly shared: readonly SharedUpdate[];
  readonly generations: readonly GenerationDelta[];
  /** The phi of all members that have one. Undefined: unchanged. */
  readonly phis: readonly (readonly [member: string, phi: number])[] | undefined;
  readonly readings: readonly PlainReading[];
}

export interface PlainReading {
  readonly name: string;
  readonly reading: AggregateReading;
  /** Time to which `reading.age` refers: ms of `sharedNow`. */
  readonly at: number;
}

/** Monotonic ms with the same zero in the main thread and the worker. */
export function sharedNow(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}
