/** Takes each operation to the owner of its key, and repeats it while the owner changes. All times are ms. */

import { NodeError, show } from "@hearsay/node/api/errors";
import { onAbort } from "@hearsay/node/api/on-abort";
import { pause } from "@hearsay/node/time/pause";
import type { TimeSource } from "@hearsay/node/time/scheduler";
import type { RingHost } from "../../ring/node/node-ring.ts";
import type { Clearing } from "./clearing.ts";
import { Lane, READ_MS } from "./lane.ts";
import type { LateDeletes } from "./late-deletes.ts";
import { type Operation, type Result, WRITE_MS } from "./messages.ts";
import type { Owners, Terms } from "./owners.ts";
import { PROMPT_MS, SetFence } from "./set-fence.ts";
import type { Shard } from "./shard.ts";
import { versionBefore } from "./table.ts";

/** The bounds of the exponential backoff. */
const FIRST_WAIT_MS = 5;
const LONGEST_WAIT_MS = 100;
/** Time in which members that create a cache together learn of each other. */
const START_MS = 2000;
/** Up to this size, the first attempt of a write shares a request with the reads. */
const QUICK_BYTES = 16 * 1024;

const noBacklog = () => {};

export interface Write {
  readonly operation: Operation;
  readonly beganAt: number;
  readonly terms: Terms;
}

export interface Written {
  /** The write that the owner has confirmed. */
  readonly write: Write;
  readonly hadValue: boolean;
  /** The table's version after the write, or 0 if another write may have come between its start and its end. */
  readonly version: number;
}

/** The neighbours of a write among this node's writes of its key. */
interface Neighbours {
  readonly previous?: Written | undefined;
  /** A later write, which replaces one that has to wait. */
  next?(): Write | undefined;
}

export class Router {
  readonly #host: RingHost;
  readonly #time: TimeSource;
  readonly #owners: Owners;
  /** Undefined: this node owns no keys. */
  readonly #shard: Shard | undefined;
  readonly #late: LateDeletes;
  readonly #startEndsAt: number;
  readonly #quick = new Map<string, Lane>();
  readonly #patient = new Map<string, Lane>();

  constructor(host: RingHost, owners: Owners, shard: Shard | undefined, late: LateDeletes) {
    this.#late = late;
    this.#host = host;
    this.#time = host.node.scheduler.time;
    this.#shard = shard;
    this.#owners = owners;
    this.#startEndsAt = this.#time.now() + START_MS;
    owners.ring.on("change", ({ removed }) => {
      for (const lanes of [this.#quick, this.#patient]) for (const name of removed) lanes.delete(name);
    });
    // A stopped node of a test pool gets no further turn.
    onAbort(host.ended, () => {
      for (const lane of [...this.#quick.values(), ...this.#patient.values()]) lane.abandon({ outcome: "again" });
    });
  }

  /** @param waitMs the longest wait for a hand-over. After it the outcome is `silent` */
  async read(operation: Operation, waitMs: number): Promise<Result> {
    let now = this.#time.now();
    const deadline = now + waitMs;
    this.#host.requests.requireOpen();
    for (let attempt = 0; now < deadline; now = this.#time.now()) {
      if (this.#host.awaitsJoin()) return { outcome: "miss" };
      const owner = this.#ownerOf(operation.key);
      if (owner === undefined || this.#late.has(operation.key)) break;
      const lane = this.#laneOf(this.#quick, owner, now);
      const result = lane ? await lane.ask(operation, deadline) : this.#shard!.run(operation, now);
      if (result.outcome !== "again") return result;
      await this.backOff(attempt++, deadline);
    }
    return { outcome: "silent" };
  }

  begin(operation: Operation): Write {
    return { operation, beganAt: this.#time.now(), terms: this.#owners.terms };
  }

  /** @throws NodeError TIMED_OUT, LEFT, CLOSED */
  async write(write: Write, deadline: number, { previous, next }: Neighbours = {}): Promise<Written> {
    const { name, requests } = this.#host;
    const { key } = write.operation;
    let attempt = 0;
    let wasSilent = false;
    let marginMs = 0;
    let now = this.#time.now();
    const hasWaited = () => attempt > 0 || now - write.beganAt > PROMPT_MS;
    const fence = new SetFence(hasWaited() ? (previous?.version ?? 0) : undefined);
    requests.requireOpen();
    for (; now < deadline; now = this.#time.now()) {
      if (hasWaited()) write = next?.() ?? write;
      const { operation, beganAt } = write;
      const owner = this.#ownerOf(key);
      if (owner === undefined) {
        if (this.#hasNoEntries) return { write, hadValue: false, version: 0 };
        // Writes leave no trace while no owner exists. This margin reaches beyond the versions of a table that is created later.
        if (now - beganAt > PROMPT_MS && this.#owners.areNone) marginMs = WRITE_MS - PROMPT_MS;
        await this.backOff(attempt++, deadline);
        continue;
      }
      const isQuick = attempt === 0 && deadline - now >= READ_MS && (operation.value?.length ?? 0) <= QUICK_BYTES;
      const lane = this.#laneOf(isQuick ? this.#quick : this.#patient, owner, now);
      const known = owner === name ? this.#shard!.table.version(now) : this.#owners.versionOf(owner, now);
      const sent = operation.verb === "set" ? fence.attempt(operation, attempt === 0 ? known : 0) : operation;
      const {
        outcome,
        token = 0,
        figure = this.#shard?.table.version(now) ?? 0,
      } = lane ? await lane.ask(sent, deadline) : this.#shard!.run(sent, now);
      now = this.#time.now();
      if (outcome === "hit" || outcome === "miss") {
        const wasUndisturbed = token > 0 && token <= versionBefore(figure, now - beganAt);
        return {
          write,
          hadValue: outcome === "hit",
          version: sent.verb === "set" ? token : wasUndisturbed ? figure : 0,
        };
      }
      wasSilent ||= outcome === "silent";
      if (outcome !== "conflict") {
        fence.onWait();
        await this.backOff(attempt++, deadline);
      } else if (hasWaited() && this.#owners.isSuccessor(owner, write.terms)) fence.giveUp();
      else if (this.#owners.hasClock(owner)) fence.onConflict(owner, token, hasWaited() ? now - beganAt + marginMs : 0);
      // An owner of 0.5.0 cannot tell when the key has changed.
      else if (wasSilent || (attempt > 0 && beganAt > this.#startEndsAt)) fence.giveUp();
      else fence.onConflict(owner, token, 0);
    }
    throw this.timedOut(key, WRITE_MS);
  }

  /** @throws NodeError TIMED_OUT, LEFT, CLOSED */
  async clear(clearing: Clearing, deadline: number): Promise<void> {
    this.#host.requests.requireOpen();
    for (let attempt = 0; this.#time.now() < deadline; await this.backOff(attempt++, deadline)) {
      if (this.#hasNoEntries) return;
      if (this.#host.awaitsJoin()) continue;
      if (await clearing.attempt(Math.max(1, deadline - this.#time.now()))) return;
    }
    throw this.#unconfirmed(clearing.waiting()[0], WRITE_MS);
  }

  /** @throws NodeError LEFT, CLOSED */
  async backOff(attempt: number, deadline = Number.POSITIVE_INFINITY): Promise<void> {
    const ms = Math.min(FIRST_WAIT_MS * 2 ** attempt, LONGEST_WAIT_MS, Math.ceil(deadline - this.#time.now()));
    if (ms > 0) await pause(this.#time, ms, this.#host.ended);
    this.#host.requests.requireOpen();
  }

  timedOut(key: string, ms: number): NodeError {
    return this.#unconfirmed(this.#ownerOf(key), ms);
  }

  #ownerOf(key: string): string | undefined {
    return this.#owners.ring.ownerOf(key) ?? (this.#shard && this.#host.name);
  }

  get #hasNoEntries(): boolean {
    return !this.#shard && this.#time.now() >= this.#startEndsAt && this.#owners.areNone;
  }

  /** Undefined: this node's shard answers at once. Beyond the turn's budget it has a lane too, so that a loop of calls yields. */
  #laneOf(lanes: Map<string, Lane>, owner: string, now: number): Lane | undefined {
    const { name, node } = this.#host;
    if (owner === name && node.scheduler.budget.admits(noBacklog, now)) return undefined;
    if (!lanes.has(owner)) lanes.set(owner, new Lane(this.#time, this.#owners.send, owner, lanes === this.#quick));
    return lanes.get(owner);
  }

  #unconfirmed(owner: string | undefined, ms: number): NodeError {
    const subject = owner === undefined ? "no owner has" : `member ${show(owner)} has not`;
    const cause = this.#shard?.majority?.isLacking ? ", and this node reaches no majority of its owners" : "";
    const problem = `${subject} confirmed a write to ${this.#owners.ring.label} within ${ms} ms${cause}`;
    return new NodeError(
      "TIMED_OUT",
      `${problem}; the write may have happened, and continues as a delete while this node runs`,
    );
  }
}
