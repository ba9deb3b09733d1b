/**
 * The interface between the public API of replicated state and the data: the protocol machine in this thread
 * (`state-calls.ts`), or the mirror of the worker's state (`isolate/mirrored-state.ts`). Values are bytes as stored. Values
 * that are read must not be changed or kept.
 */

import type { WideScope } from "@hearsay/mesh/scope-names";
import type { Scope } from "@hearsay/node/serf-api";
import type { AggregateReading } from "../../aggregates/node/aggregate-api.ts";

export interface StoredKey {
  readonly key: string;
  readonly value: Uint8Array;
}

export interface StoredShared extends StoredKey {
  readonly writer: string;
  /** Wall-clock ms of the write. */
  readonly ms: number;
}

/** A change of a member's key, as stored. */
export interface RawChange {
  readonly member: string;
  readonly key: string;
  readonly before: Uint8Array | undefined;
  readonly after: Uint8Array | undefined;
  readonly isLocal: boolean;
  readonly time: Date;
}

export interface RawSharedChange extends Omit<RawChange, "member"> {
  readonly writer: string;
}

/** Receives the changes of shared keys. */
export interface SharedListener {
  sharedChanged(change: RawSharedChange): void;
  /** Called when this number of changes was lost. */
  lost(count: number): void;
}

/** Read access to counters. */
export interface CounterReader {
  names(): readonly string[];
  value(counter: string): bigint;
  contribution(writer: string, counter: string): bigint;
}

/** The commands for keys and counters to which all members write. */
export type SharedCommands = Pick<StateCommands, "setShared" | "deleteShared" | "add" | "deleteCounter">;

/** The keys and counters to which all members of this pool, or of all zones, write. Values are bytes as stored. */
export interface SharedPort extends SharedCommands {
  /** The name under which this node writes. */
  readonly name: string;
  readonly counters: CounterReader;
  /** Largest size of a stored value: bytes. */
  readonly maxValueBytes: number;
  /** The present time. */
  date(): Date;
  getShared(key: string): StoredShared | undefined;
  sharedEntries(): Iterable<StoredShared>;
}

/** The checked settings of an aggregate. */
export interface AggregateTerms {
  readonly roundMs: number;
  readonly epochRounds: number;
  readonly least: number;
  readonly greatest: number;
  /** Whose members it covers. Default "zone". */
  readonly scope?: Scope;
}

/**
 * The calls that end later. They reject with CLOSED, LEFT, ABORTED and the codes of `NodeState`. The implementation may keep
 * `value`.
 */
export interface StateCommands {
  set(key: string, value: Uint8Array, ttl: number | undefined, signal: AbortSignal | undefined): Promise<void>;
  delete(key: string, signal: AbortSignal | undefined): Promise<boolean>;
  setShared(key: string, value: Uint8Array, ttl: number | undefined, signal: AbortSignal | undefined): Promise<void>;
  deleteShared(key: string, signal: AbortSignal | undefined): Promise<boolean>;
  add(counter: string, amount: number, ttl: number | undefined, signal: AbortSignal | undefined): Promise<void>;
  deleteCounter(counter: string, signal: AbortSignal | undefined): Promise<boolean>;
  saveState(signal: AbortSignal | undefined): Promise<void>;
}

export interface StatePort extends StateCommands, SharedPort {
  /** The shared data of all zones and of the region. Undefined without `levels`; without a region, that of the region is missing. */
  readonly wide: Readonly<Partial<Record<WideScope, SharedPort>>> | undefined;
  /** @throws NodeError CLOSED, LEFT */
  requireOpen(): void;

  get(owner: string, key: string): Uint8Array | undefined;
  entries(owner: string): Iterable<StoredKey>;
  /** Members whose keys are known. Some of them may have no keys. */
  owners(): Iterable<string>;
  /** Undefined until a heartbeat of the member has arrived. Members send heartbeats after `usePhi`. */
  phi(member: string): number | undefined;
  readonly usesPhi: boolean;
  /** Makes all members send heartbeats. Only the first call has an effect. */
  usePhi(): void;
  reading(aggregate: string): AggregateReading | undefined;

  /** `source` never throws and returns a finite number or undefined. An aggregate must not be opened twice. */
  openAggregate(name: string, source: () => number | undefined, terms: AggregateTerms): void;
  closeAggregate(name: string): void;
}
