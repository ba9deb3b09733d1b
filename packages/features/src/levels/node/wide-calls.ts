/**
 * Implements the calls of a node to the shared keys and counters of all zones, or of its region. Their protocol machine starts with the first
 * write, here or in another zone. With a state file, it is saved in a file of its own, whose path ends in `.all` or `.region-NAME`.
 */

import type { WideScope } from "@hearsay/mesh/scope-names";
import type { Logger } from "@hearsay/node/api";
import type { Disk } from "@hearsay/node/disk/disk";
import { abortable, throwIfAborted } from "@hearsay/node/errors";
import type { TimeSource } from "@hearsay/node/scheduler";
import type { CounterTable } from "../../counters/protocol/counter-table.ts";
import { Counters } from "../../counters/protocol/extension.ts";
import { withStateErrors } from "../../state/node/state-errors.ts";
import type { StateSettings } from "../../state/node/state-options.ts";
import type { CounterReader, SharedListener, SharedPort, StoredShared } from "../../state/node/state-port.ts";
import { StateStore } from "../../state/node/state-store.ts";
import { StateExtension } from "../../state/protocol/extension.ts";
import type { StateEvent } from "../../state/protocol/types.ts";
import type { Levels } from "../protocol/levels.ts";
import type { Links } from "../protocol/links.ts";

/** Longest time that a leaving node takes to hand over its data, and time between two checks: ms. */
const HANDOVER_MS = 5000;
const HANDOVER_CHECK_MS = 50;

const noCounters: CounterReader = { names: () => [], value: () => 0n, contribution: () => 0n };

export interface WideCallsOptions {
  readonly levels: Levels;
  readonly scope: WideScope;
  readonly settings: StateSettings;
  readonly maxValueBytes: number;
  readonly time: TimeSource;
  readonly disk: Disk;
  readonly logger: Logger | undefined;
  readonly listener: SharedListener;
  /** @throws NodeError CLOSED, LEFT, REENTRANT */
  requireOpen(): void;
  /** To be called after each command, because it can change the deadline of `levels`. */
  onCommand(): void;
}

export class WideCalls implements SharedPort {
  readonly name: string;
  readonly maxValueBytes: number;
  readonly #options: WideCallsOptions;
  /** Undefined without a state file, and before the first use. */
  #store: Promise<StateStore | undefined> | undefined;
  #isClosed = false;

  constructor(options: WideCallsOptions) {
    this.name = options.levels.upperName;
    this.maxValueBytes = options.maxValueBytes;
    this.#options = options;
  }

  get counters(): CounterReader {
    return this.#links?.find(Counters)?.instances ?? noCounters;
  }

  /** Undefined before the first use. */
  get table(): CounterTable | undefined {
    return this.#links?.find(Counters)?.table;
  }

  date(): Date {
    return new Date(this.#options.time.wallNow());
  }

  getShared(key: string): StoredShared | undefined {
    const shared = this.#state?.replica.getShared(key);
    return shared && { key, value: shared.value, writer: shared.writer, ms: shared.stamp.ms };
  }

  sharedEntries(): readonly StoredShared[] {
    const entries = this.#state?.replica.sharedEntries() ?? [];
    return entries.map(({ key, value, writer, stamp }) => ({ key, value, writer, ms: stamp.ms }));
  }

  async setShared(key: string, value: Uint8Array, ttl: number | undefined, signal?: AbortSignal): Promise<void> {
    this.#command("the write", signal, (state, now) =>
      state.get(StateExtension).replica.setShared(key, value, now, ttl),
    );
  }

  async deleteShared(key: string, signal: AbortSignal | undefined): Promise<boolean> {
    return this.#command("the deletion", signal, (state, now) =>
      state.get(StateExtension).replica.deleteShared(key, now),
    );
  }

  async add(counter: string, amount: number, ttl: number | undefined, signal?: AbortSignal): Promise<void> {
    // Adding 0 does not create a counter.
    this.#command("counting", signal, (state) => {
      const counters = state.get(Counters);
      if (amount !== 0) counters.add(counter, amount, ttl);
    });
    if (this.#store) await abortable(this.#counted(this.#store), signal, "counting");
  }

  async deleteCounter(counter: string, signal: AbortSignal | undefined): Promise<boolean> {
    return this.#command("the deletion", signal, (state) => state.get(Counters).delete(counter));
  }

  /**
   * Restores the data of an earlier run, if there is a file. To be called before the node starts.
   * @throws NodeError STATE_FILE
   */
  async restore(): Promise<void> {
    const { file } = this.#options.settings;
    if (file === undefined || !this.#options.disk.sync.exists(this.#pathFor(file))) return;
    const links = this.#options.levels.useScope(this.#options.scope);
    links.run(this.#now, () => links.get(StateExtension));
    this.reviewStore();
    await this.#store;
  }

  /** Opens the file when the protocol machine has started. To be called after each call of `Levels`. */
  reviewStore(): void {
    const { settings, logger } = this.#options;
    if (this.#store || this.#isClosed || settings.file === undefined || !this.#state) return;
    this.#store = this.#openStore(settings.file);
    this.#store.catch((error: unknown) => logger?.error({ err: error }, String(error)));
  }

  /** Writes the file now. */
  async save(): Promise<void> {
    await (await this.#store)?.save();
  }

  onEvent(event: StateEvent): void {
    const { listener, logger } = this.#options;
    if (event.type === "shared-change") {
      const { key, before, after, writer, isLocal } = event;
      const values = { before: before ?? undefined, after: after ?? undefined };
      listener.sharedChanged({ key, ...values, writer, isLocal, time: this.date() });
    } else if (event.type === "state-overflow") listener.lost(event.lost);
    else if (event.type === "clock-ahead") {
      const { writer, aheadMs } = event;
      const text = `refused shared keys from ${writer}: its clock is ${Math.round(aheadMs / 1000)} s ahead of this node's`;
      logger?.warn({ member: writer }, text);
    } else if (event.type === "clock-behind") {
      const text = `shared keys from ${event.writer} expire before they arrive: its clock is behind this node's`;
      logger?.warn({ member: event.writer }, text);
    }
  }

  /** Hands over the data of this node, which leaves, to a member that stays. Resolves after some seconds at the latest. */
  async handOver(): Promise<void> {
    const { time, levels, onCommand, logger } = this.#options;
    const until = this.#now + HANDOVER_MS;
    this.#links?.handover.begin(this.#now);
    for (;;) {
      onCommand();
      const outcome = this.#links?.handover.outcome(this.#now) ?? "done";
      if (outcome !== "running" || this.#now >= until) {
        levels.refuseData();
        this.#links?.handover.end();
      }
      if (outcome === "done" || this.#isClosed) return;
      if (outcome === "lost" || this.#now >= until) break;
      await new Promise<void>((resolve) => void time.setTimer(resolve, HANDOVER_CHECK_MS, true));
    }
    const text =
      "left; shared keys and counters of several zones that only this node has may be lost, unless its state file has them: no other member confirmed that it holds them";
    logger?.warn({}, text);
  }

  /** Saves the data. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const store = await this.#store?.catch(() => undefined);
    await store?.close();
  }

  get #state(): StateExtension | undefined {
    return this.#links?.find(StateExtension);
  }

  get #links(): Links | undefined {
    return this.#options.levels.scope(this.#options.scope);
  }

  /** The data of a region have its name in the path, so that a node that moves to another one does not take them there. */
  #pathFor(file: string): string {
    const { scope, levels } = this.#options;
    return scope === "all" ? `${file}.all` : `${file}.region-${levels.region}`;
  }

  get #now(): number {
    return this.#options.time.now();
  }

  async #openStore(file: string): Promise<StateStore | undefined> {
    const { settings, logger } = this.#options;
    const store = await StateStore.open(
      { ...settings, file: this.#pathFor(file) },
      logger,
      this.#options.disk,
      this.#options.time,
    );
    await store?.begin({ state: this.#state!.replica, counters: this.table! }, this.#now);
    return store;
  }

  async #counted(opening: Promise<StateStore | undefined>): Promise<void> {
    await (await opening)?.counted();
  }

  #command<T>(what: string, signal: AbortSignal | undefined, command: (state: Links, now: number) => T): T {
    const { levels, requireOpen, onCommand } = this.#options;
    throwIfAborted(signal, what);
    requireOpen();
    const links = levels.useScope(this.#options.scope);
    const result = withStateErrors(() => links.run(this.#now, (now) => command(links, now)));
    onCommand();
    return result;
  }
}
