/**
 * Implements the calls of a node to replicated state: writing keys, adding to counters, opening aggregates. Passes commands to
 * the protocol machine, and the machine's changes to the listener. With a state file, an addition to a counter is written there
 * before the call resolves.
 */

import { abortable, optionError, throwIfAborted } from "@hearsay/node/errors";
import type { TimeSource } from "@hearsay/node/scheduler";
import type { CommandRunner } from "@hearsay/node/serf-calls";
import type { Facade } from "@hearsay/sim/facade";
import type { ExtendedEvent } from "@hearsay/sim/pools/hearsay-machine";
import type { AggregateReading } from "../../aggregates/node/aggregate-api.ts";
import { readingFor, wideReading } from "../../aggregates/node/aggregate-reading.ts";
import type { CounterInstances } from "../../counters/protocol/counter-instances.ts";
import type { NodeLevels } from "../../levels/node/node-levels.ts";
import { isWide } from "../../levels/node/scope.ts";
import { ClockChangeMonitor } from "./clock-change-monitor.ts";
import { withStateErrors } from "./state-errors.ts";
import type { AggregateTerms, RawChange, SharedListener, StatePort, StoredKey, StoredShared } from "./state-port.ts";
import type { StateStore } from "./state-store.ts";

/** The functions of the protocol machine that this file uses. */
export type StateVerbs = Pick<
  Facade,
  | "name"
  | "state"
  | "counterInstances"
  | "setState"
  | "deleteState"
  | "setShared"
  | "deleteShared"
  | "addTo"
  | "deleteCounter"
  | "openAggregate"
  | "closeAggregate"
  | "estimate"
  | "phi"
  | "usePhi"
  | "extensionDrops"
  | "setWallClock"
>;

/** Receives the changes of replicated state. */
export interface StateListener extends SharedListener {
  changed(change: RawChange): void;
}

export interface StateCallsOptions {
  readonly machine: StateVerbs;
  readonly commands: CommandRunner;
  /** Its monotonic clock is that of the machine. */
  readonly time: TimeSource;
  readonly listener: StateListener;
  readonly store: StateStore | undefined;
  /** Undefined: there are no other zones. */
  readonly levels?: Pick<NodeLevels, "openAggregate" | "closeAggregate" | "estimate" | "shared" | "save"> | undefined;
}

export class StateCalls implements StatePort {
  readonly name: string;
  readonly #machine: StateVerbs;
  readonly #commands: CommandRunner;
  readonly #time: TimeSource;
  readonly #listener: StateListener;
  readonly #store: StateStore | undefined;
  readonly #wall: ClockChangeMonitor;
  readonly #levels: StateCallsOptions["levels"];
  /** Names of the aggregates over several zones. */
  readonly #wide = new Set<string>();
  #usesPhi = false;

  constructor({ machine, commands, time, listener, store, levels }: StateCallsOptions) {
    this.name = machine.name;
    this.#machine = machine;
    this.#commands = commands;
    this.#time = time;
    this.#listener = listener;
    this.#store = store;
    this.#levels = levels;
    this.#wall = new ClockChangeMonitor(time.wallNow() - time.now(), () => time.wallNow());
  }

  get counters(): CounterInstances {
    return this.#machine.counterInstances;
  }

  get wide(): NodeLevels["shared"] | undefined {
    return this.#levels?.shared;
  }

  get maxValueBytes(): number {
    return this.#machine.state.config.maxValueBytes;
  }

  requireOpen(): void {
    this.#commands.requireOpen();
  }

  date(): Date {
    return new Date(this.#time.wallNow());
  }

  get(owner: string, key: string): Uint8Array | undefined {
    return this.#machine.state.getOf(owner, key);
  }

  entries(owner: string): readonly StoredKey[] {
    return this.#machine.state.entries(owner);
  }

  owners(): readonly string[] {
    return this.#machine.state.owners();
  }

  getShared(key: string): StoredShared | undefined {
    const shared = this.#machine.state.getShared(key);
    return shared && { key, value: shared.value, writer: shared.writer, ms: shared.stamp.ms };
  }

  sharedEntries(): readonly StoredShared[] {
    const entries = this.#machine.state.sharedEntries();
    return entries.map(({ key, value, writer, stamp }) => ({ key, value, writer, ms: stamp.ms }));
  }

  phi(member: string): number | undefined {
    return member === this.name ? 0 : this.#machine.phi(member, this.#time.now())?.phi;
  }

  get usesPhi(): boolean {
    return this.#usesPhi;
  }

  usePhi(): void {
    if (this.#usesPhi) return;
    this.#usesPhi = true;
    // Deferred, because the machine may be running: it calls the sources of aggregates, which may read phi.
    queueMicrotask(() => {
      if (!this.#commands.closed) this.#commands.run((now) => this.#machine.usePhi(now));
    });
  }

  reading(aggregate: string): AggregateReading | undefined {
    const estimate = this.#machine.estimate(aggregate, this.#time.now());
    const reading = estimate && readingFor(estimate);
    return this.#wide.has(aggregate) ? wideReading(reading, this.#levels?.estimate(aggregate)) : reading;
  }

  async set(key: string, value: Uint8Array, ttl: number | undefined, signal: AbortSignal | undefined): Promise<void> {
    this.#command("the write", signal, (now) => this.#machine.setState(key, value, now, ttl));
  }

  async delete(key: string, signal: AbortSignal | undefined): Promise<boolean> {
    return this.#command("the deletion", signal, (now) => this.#machine.deleteState(key, now));
  }

  async setShared(key: string, value: Uint8Array, ttl: number | undefined, signal?: AbortSignal): Promise<void> {
    this.#command("the write", signal, (now) => this.#machine.setShared(key, value, now, ttl));
  }

  async deleteShared(key: string, signal: AbortSignal | undefined): Promise<boolean> {
    return this.#command("the deletion", signal, (now) => this.#machine.deleteShared(key, now));
  }

  async add(counter: string, amount: number, ttl: number | undefined, signal?: AbortSignal): Promise<void> {
    // Adding 0 does not create a counter.
    this.#command("counting", signal, (now) => amount !== 0 && this.#machine.addTo(counter, amount, now, ttl));
    if (this.#store) await abortable(this.#store.counted(), signal, "counting");
  }

  async deleteCounter(counter: string, signal: AbortSignal | undefined): Promise<boolean> {
    return this.#command("the deletion", signal, (now) => this.#machine.deleteCounter(counter, now));
  }

  openAggregate(name: string, source: () => number | undefined, { scope, ...terms }: AggregateTerms): void {
    if (isWide(scope) && this.#levels) {
      this.#levels.openAggregate(name, source, terms, scope);
      this.#wide.add(name);
    } else this.#commands.run((now) => this.#machine.openAggregate(name, source, now, terms));
  }

  closeAggregate(name: string): void {
    if (this.#wide.delete(name)) this.#levels?.closeAggregate(name);
    else this.#machine.closeAggregate(name);
  }

  async saveState(signal: AbortSignal | undefined): Promise<void> {
    throwIfAborted(signal, "saving");
    this.#commands.requireOpen();
    if (!this.#store) throw optionError("stateFile", undefined, "was not given; there is nowhere to save to");
    await abortable(Promise.all([this.#store.save(), this.#levels?.save()]), signal, "saving");
  }

  /** Called whenever the protocol machine was drained: checks whether the system's clock was changed. */
  drained(): void {
    const wallMs = this.#wall.look(this.#time.now());
    if (wallMs !== undefined) this.#commands.run((now) => this.#machine.setWallClock(wallMs, now));
  }

  /** Number of dropped messages by reason, in addition to the counts of the memberlist layer. */
  drops(): Record<string, number> {
    return this.#machine.extensionDrops();
  }

  /** Passes the protocol machine's changes of replicated state to the listener. Other events are ignored. */
  onEvent(event: ExtendedEvent): void {
    switch (event.type) {
      case "node-change": {
        const { owner: member, key, before, after, isLocal } = event;
        this.#listener.changed({
          member,
          key,
          before: before ?? undefined,
          after: after ?? undefined,
          isLocal,
          time: this.date(),
        });
        break;
      }
      case "shared-change": {
        const { key, before, after, writer, isLocal } = event;
        this.#listener.sharedChanged({
          key,
          before: before ?? undefined,
          after: after ?? undefined,
          writer,
          isLocal,
          time: this.date(),
        });
        break;
      }
      case "state-overflow":
        this.#listener.lost(event.lost);
        break;
      default:
    }
  }

  #command<T>(what: string, signal: AbortSignal | undefined, command: (now: number) => T): T {
    throwIfAborted(signal, what);
    this.#commands.requireOpen();
    return withStateErrors(() => this.#commands.run(command));
  }
}
