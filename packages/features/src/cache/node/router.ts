/** Takes each operation to the owner of its key, and repeats it while the owner changes. All times are ms. */

import { NodeError, show } from "@hearsay/node/api/errors";
import { onAbort } from "@hearsay/node/api/on-abort";
import { pause } from "@hearsay/node/time/pause";
import type { TimeSource } from "@hearsay/node/time/scheduler";
import type { RingHost } from "../../ring/node/node-ring.ts";
import { Lane, READ_MS } from "./lane.ts";
import type { Operation, Result } from "./messages.ts";
import type { Shard } from "./shard.ts";

/** Time after which a write rejects. */
export const WRITE_MS = 10_000;
/** The bounds of the exponential backoff. */
const FIRST_WAIT_MS = 5;
const LONGEST_WAIT_MS = 100;
/** A `set` that other writes have overtaken this often deletes the key instead, which needs no version. */
const MAX_CONFLICTS = 12;
/** Up to this size, the first attempt of a write shares a request with the reads. */
const QUICK_BYTES = 16 * 1024;

const noBacklog = () => {};

export class Router {
  readonly #host: RingHost;
  readonly #time: TimeSource;
  readonly #shard: Shard;
  readonly #quick = new Map<string, Lane>();
  readonly #patient = new Map<string, Lane>();

  constructor(host: RingHost, shard: Shard) {
    this.#host = host;
    this.#time = host.node.scheduler.time;
    this.#shard = shard;
    shard.handOver.ring.on("change", ({ removed }) => {
      for (const lanes of [this.#quick, this.#patient]) for (const name of removed) lanes.delete(name);
    });
    // A stopped node of a test pool gets no further turn.
    onAbort(host.ended, () => {
      for (const lane of [...this.#quick.values(), ...this.#patient.values()]) lane.abandon(["again"]);
    });
  }

  /** @param waitMs the longest wait for a hand-over */
  async read(operation: Operation, waitMs: number): Promise<Result> {
    let now = this.#time.now();
    const deadline = now + waitMs;
    this.#host.requests.requireOpen();
    for (let attempt = 0; now < deadline && !this.#host.awaitsJoin(); now = this.#time.now()) {
      const lane = this.#laneOf(this.#quick, operation[1], now);
      const result = lane ? await lane.ask(operation, deadline) : this.#shard.run(operation, now);
      if (result[0] !== "again") return result;
      await this.backOff(attempt++, deadline);
    }
    return ["miss"];
  }

  /**
   * Resolves to whether the key had a value.
   * @throws NodeError TIMED_OUT, LEFT, CLOSED
   */
  async write(operation: Operation, deadline: number): Promise<boolean> {
    const [verb, key, , ttl, value] = operation;
    let conflicts = 0;
    let version: number | undefined;
    this.#host.requests.requireOpen();
    for (let attempt = 0, now: number; (now = this.#time.now()) < deadline; ) {
      const isQuick = attempt === 0 && deadline - now >= READ_MS && (value?.length ?? 0) <= QUICK_BYTES;
      const lane = this.#laneOf(isQuick ? this.#quick : this.#patient, key, now);
      version ??= (lane ?? this.#shard.table).version;
      let sent = operation;
      if (verb === "set") sent = conflicts < MAX_CONFLICTS ? [verb, key, version, ttl!, value] : ["delete", key];
      const [outcome, token] = lane ? await lane.ask(sent, deadline) : this.#shard.run(sent, now);
      if (outcome === "hit" || outcome === "miss") return outcome === "hit";
      version = token;
      if (outcome === "conflict") conflicts++;
      else await this.backOff(attempt++, deadline);
    }
    throw this.#timedOut(this.#shard.handOver.ring.ownerOf(key));
  }

  /**
   * Drops the keys with a prefix. All members must confirm that in the same ring, because a change moves entries between them.
   * @throws NodeError TIMED_OUT, LEFT, CLOSED
   */
  async clear(prefix: string): Promise<void> {
    const deadline = this.#time.now() + WRITE_MS;
    let view = "";
    let waiting = new Set<string>();
    this.#host.requests.requireOpen();
    for (let attempt = 0; this.#time.now() < deadline; await this.backOff(attempt++, deadline)) {
      if (view !== this.#shard.view) [view, waiting] = [this.#shard.view, new Set(this.#shard.handOver.ring.names)];
      if (waiting.size === 0 || this.#host.awaitsJoin()) continue;
      const timeoutMs = Math.max(1, deadline - this.#time.now());
      const ask = async (name: string) => {
        const [, [result]] = await this.#shard.send(name, ["clear", [], prefix, view], timeoutMs);
        if (result?.[0] === "hit") waiting.delete(name);
      };
      await Promise.allSettled(Array.from(waiting, ask));
      if (waiting.size === 0) return;
    }
    throw this.#timedOut([...waiting][0]);
  }

  /** @throws NodeError LEFT, CLOSED */
  async backOff(attempt: number, deadline = Number.POSITIVE_INFINITY): Promise<void> {
    const ms = Math.min(FIRST_WAIT_MS * 2 ** attempt, LONGEST_WAIT_MS, Math.ceil(deadline - this.#time.now()));
    if (ms > 0) await pause(this.#time, ms, this.#host.ended);
    this.#host.requests.requireOpen();
  }

  /** Undefined: this node's shard answers at once. Beyond the turn's budget it has a lane too, so that a loop of calls yields. */
  #laneOf(lanes: Map<string, Lane>, key: string, now: number): Lane | undefined {
    const { name, node } = this.#host;
    const owner = this.#shard.handOver.ring.ownerOf(key) ?? name;
    if (owner === name && node.scheduler.budget.admits(noBacklog, now)) return undefined;
    if (!lanes.has(owner)) lanes.set(owner, new Lane(this.#time, this.#shard.send, owner, lanes === this.#quick));
    return lanes.get(owner);
  }

  #timedOut(owner = this.#host.name): NodeError {
    const problem = `member ${show(owner)} has not confirmed a write to ${this.#shard.handOver.ring.label} within ${WRITE_MS} ms`;
    return new NodeError("TIMED_OUT", `${problem}; the write may have happened, and can be repeated`);
  }
}
