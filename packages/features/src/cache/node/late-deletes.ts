/**
 * Repeats rejected writes as deletes, until an owner confirms them. A silent owner can return with the old value, because its verdict
 * may come late or never. After a verdict the next owner confirms, which outdates the failed owner's entries. All times are monotonic ms.
 */

import { onAbort } from "@hearsay/node/api/on-abort";
import { pause } from "@hearsay/node/time/pause";
import type { TimeSource } from "@hearsay/node/time/scheduler";
import { Clearing } from "./clearing.ts";
import { BATCH_BYTES, BATCH_ITEMS, type Operation, WRITE_MS } from "./messages.ts";
import type { Owners } from "./owners.ts";
import { sizeOf } from "./table.ts";
import { PROMPT_MS } from "./write-attempts.ts";

/** Most bytes of the waiting keys and prefixes. Beyond this, one `clear` of their owners replaces them. */
const MAX_BYTES = 4 * 1024 * 1024;
/** The bounds of the exponential backoff after attempts without progress. */
const FIRST_WAIT_MS = 20;
const LONGEST_WAIT_MS = 1000;

/** The start of the latest rejected write of each key. */
type PendingDeletes = Map<string, number>;

const longer = (waitMs: number) => Math.min(Math.max(FIRST_WAIT_MS, 2 * waitMs), LONGEST_WAIT_MS);
const bytesOf = (key: string) => sizeOf({ key, content: "" });

export class LateDeletes {
  readonly #time: TimeSource;
  readonly #owners: Owners;
  /** By owner, so that a silent owner delays no other. Undefined: the ring was empty. */
  readonly #backlogs = new Map<string | undefined, PendingDeletes>();
  /** By prefix. */
  readonly #clears = new Map<string, { clearing: Clearing; beganAt: number }>();
  #bytes = 0;
  /** Ends the present attempts and waits when the ring changes, or the node leaves. */
  #round = new AbortController();

  constructor(time: TimeSource, owners: Owners) {
    this.#time = time;
    this.#owners = owners;
    owners.ring.on("change", () => {
      this.#round.abort();
      this.#round = new AbortController();
    });
    onAbort(owners.leaving, () => this.#round.abort());
  }

  has(key: string): boolean {
    for (const backlog of this.#backlogs.values()) if (backlog.has(key)) return true;
    return false;
  }

  /** Call when an owner has confirmed a later write of the key. */
  cancel(key: string): void {
    for (const backlog of this.#backlogs.values()) if (backlog.delete(key)) this.#bytes -= bytesOf(key);
  }

  get size(): number {
    return [...this.#backlogs.values()].reduce((sum, { size }) => sum + size, this.#clears.size);
  }

  add(key: string, beganAt: number): void {
    const owner = this.#owners.ring.ownerOf(key);
    const backlog: PendingDeletes = this.#backlogs.get(owner) ?? new Map();
    if (!backlog.has(key)) this.#bytes += bytesOf(key);
    backlog.set(key, Math.max(beganAt, backlog.get(key) ?? beganAt));
    if (!this.#backlogs.has(owner)) {
      this.#backlogs.set(owner, backlog);
      void this.#deliver(owner, backlog);
    }
    this.#limitMemory();
  }

  addClear(clearing: Clearing, beganAt: number): void {
    const { prefix } = clearing;
    const earlier = this.#clears.get(prefix);
    if (earlier) {
      earlier.clearing = new Clearing(this.#owners, prefix, [...earlier.clearing.waiting(), ...clearing.waiting()]);
      earlier.beganAt = Math.max(earlier.beganAt, beganAt);
      return;
    }
    this.#clears.set(prefix, { clearing, beganAt });
    this.#bytes += bytesOf(prefix);
    void this.#deliverClear(prefix);
    this.#limitMemory();
  }

  #limitMemory(): void {
    if (this.#bytes <= MAX_BYTES) return;
    const keys = [...this.#backlogs.values()].flatMap((backlog) => [...backlog.keys()]);
    const ofKeys = keys.flatMap((key) => this.#owners.ring.ownerOf(key) ?? []);
    const ofClears = [...this.#clears.values()].flatMap(({ clearing }) => clearing.waiting());
    for (const backlog of this.#backlogs.values()) backlog.clear();
    this.#clears.clear();
    this.#bytes = 0;
    this.addClear(new Clearing(this.#owners, "", [...ofKeys, ...ofClears]), this.#time.now());
  }

  async #deliver(owner: string | undefined, backlog: PendingDeletes): Promise<void> {
    const { leaving, ring } = this.#owners;
    for (let waitMs = 1, { signal } = this.#round; backlog.size > 0; ) {
      await pause(this.#time, waitMs, signal);
      if (leaving.aborted) return;
      if (signal.aborted) [waitMs, signal] = [1, this.#round.signal];
      const batch = firstBatch(backlog);
      const moved = batch.filter(([key]) => ring.ownerOf(key) !== owner);
      if (batch.length === 0) break;
      const done = moved.length > 0 ? moved : await this.#send(owner, batch, signal);
      for (const [key, beganAt] of done) {
        if (backlog.get(key) !== beganAt) continue;
        backlog.delete(key);
        this.#bytes -= bytesOf(key);
      }
      for (const [key, beganAt] of moved) this.add(key, beganAt);
      waitMs = done.length > 0 ? 1 : longer(waitMs);
    }
    this.#backlogs.delete(owner);
  }

  /** Resolves to the confirmed part of the batch. The request stays open, so a paused owner reads it as soon as it resumes. */
  async #send(owner: string | undefined, batch: [string, number][], signal: AbortSignal): Promise<[string, number][]> {
    if (owner === undefined) return this.#owners.areNone ? batch : [];
    const deletes = batch.map(
      ([key, beganAt]): Operation => ({ verb: "delete", key, sparedMs: this.#sparedMs(beganAt) }),
    );
    return this.#owners.send(owner, { kind: "run", operations: deletes }, WRITE_MS, signal).then(
      ({ results }) => batch.filter((_, i) => results[i]?.outcome === "hit" || results[i]?.outcome === "miss"),
      () => [],
    );
  }

  async #deliverClear(prefix: string): Promise<void> {
    const { leaving } = this.#owners;
    const late = this.#clears.get(prefix)!;
    for (let waitMs = 1; !leaving.aborted && this.#clears.get(prefix) === late; waitMs = longer(waitMs)) {
      const { signal } = this.#round;
      const { clearing, beganAt } = late;
      const isDone = this.#owners.areNone || (await clearing.attempt(WRITE_MS, this.#sparedMs(beganAt), signal));
      if (isDone && this.#clears.get(prefix)?.clearing === clearing) {
        this.#clears.delete(prefix);
        this.#bytes -= bytesOf(prefix);
      } else await pause(this.#time, waitMs, signal);
    }
  }

  /** A prompt `set` can name a version from `PROMPT_MS` after its start. Time in transit only makes the owner spare less. */
  #sparedMs(beganAt: number): number {
    return Math.max(0, Math.floor(this.#time.now() - beganAt - PROMPT_MS));
  }
}

function firstBatch(backlog: PendingDeletes): [string, number][] {
  const batch: [string, number][] = [];
  let bytes = 0;
  for (const [key, beganAt] of backlog) {
    bytes += key.length;
    if (batch.push([key, beganAt]) >= BATCH_ITEMS || bytes >= BATCH_BYTES) break;
  }
  return batch;
}
