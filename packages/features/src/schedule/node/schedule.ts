/** Scheduled jobs. A job is the only key of a ring of the members that have registered it, and the key's owner runs the ticks. */

import { withoutContext } from "@hearsay/node/api/async-context";
import { NodeError, optionError, show } from "@hearsay/node/api/errors";
import { onAbort } from "@hearsay/node/api/on-abort";
import { PATIENCE_MS } from "@hearsay/node/stop";
import { pause } from "@hearsay/node/time/pause";
import { describeThrown } from "../../requests/node/request-errors.ts";
import type { HandOver } from "../../ring/node/hand-over.ts";
import { LIMIT_MS } from "../../ring/node/hand-over-contract.ts";
import { NodeRing, type RingHost } from "../../ring/node/node-ring.ts";
import type { RingApi } from "../../ring/node/ring-api.ts";
import { stateFeature } from "../../state/node/feature.ts";
import { jobPrefix } from "../../state/node/reserved-keys.ts";
import { decodeValue, encodeValue } from "../../state/node/value-codec.ts";
import type { ScheduledJob, ScheduleOptions, Tick } from "./schedule-api.ts";
import { latestTick, type NextTick, ticksOf } from "./ticks.ts";

const MAX_NAME_BYTES = 200;
/** Longest time between two checks of the owner and of the wall clock, which may be set: ms. */
const CHECK_MS = 1000;
/** Interval at which a new node checks whether it has the shared keys: ms. */
const SYNC_POLL_MS = 50;
/** Time for the shared key to arrive, if the record has not come with the hand-over: ms. */
const GOSSIP_MS = 1000;
/** A record that lies further ahead comes from a wrong clock, and would stop the job until then: ms. */
const MAX_AHEAD_MS = 3_600_000;

/**
 * Runs each tick of a job on one of the members that have registered this name. A crash, a pause or a partition can repeat a tick.
 * @throws NodeError ALREADY_OPEN, BAD_KEY_NAME, BAD_OPTION, TAGS_TOO_LARGE, UNSUPPORTED, LEFT, CLOSED
 * @example
 * schedule(node, "report", { everyMs: 86_400_000 }, ({ time }) => console.log(`report of ${time.toISOString()}`));
 */
export function schedule(
  node: RingApi,
  name: string,
  options: ScheduleOptions,
  run: (tick: Tick) => unknown,
): ScheduledJob {
  if (typeof node?.ring !== "function") throw optionError("node", node, "is no node; await createNode first");
  if (typeof name !== "string" || name === "" || Buffer.byteLength(name) > MAX_NAME_BYTES)
    throw new NodeError("BAD_KEY_NAME", `job ${show(name)}: want a name of 1 to ${MAX_NAME_BYTES} bytes`);
  if (typeof run !== "function") throw optionError("run", run, "is no function");
  const job = new Job(NodeRing.hostOf(node.ring({})), name, ticksOf(options), run);
  const close = () => job.close();
  return { close, [Symbol.asyncDispose]: close };
}

class Job {
  readonly #host: RingHost;
  readonly #name: string;
  readonly #next: NextTick;
  readonly #run: (tick: Tick) => unknown;
  readonly #handOver: HandOver;
  readonly #registeredAt: number;
  readonly #counts = { runs: 0, failures: 0 };
  /** The latest record that this node has seen: no tick up to this time is due. */
  #record: number | undefined;
  #running: { readonly abort: AbortController; readonly ended: Promise<void> } | undefined;
  #sleep = new AbortController();
  /** Whether this node has had the job since its last release, so that no peer has a later record. */
  #isCurrent = false;
  /** Monotonic ms. */
  #notBefore = 0;
  #isClosed = false;

  constructor(host: RingHost, name: string, next: NextTick, run: (tick: Tick) => unknown) {
    const { time } = host.node.scheduler;
    this.#host = host;
    this.#name = name;
    this.#next = next;
    this.#run = run;
    this.#registeredAt = time.wallNow();
    // A wrong function throws to the caller. The second call detects one that ignores its argument, whose tick would never be due.
    const first = next(this.#registeredAt);
    if (Number.isFinite(first)) next(first);
    this.#handOver = host.handOvers.open(`job ${name}`, {
      patienceMs: { join: Number.POSITIVE_INFINITY, exit: LIMIT_MS, leave: PATIENCE_MS, lost: 0 },
      release: ({ isReleased }) => isReleased(name) && this.#abort(),
      note: {
        key: name,
        read: () => this.#merge(),
        take: (record) => this.#merge(record),
        onMissed: () => {
          if (!this.#isCurrent) this.#notBefore = time.now() + GOSSIP_MS;
        },
      },
    });
    this.#handOver.ring.on("change", () => this.#sleep.abort());
    void withoutContext(() => this.#loop());
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.#handOver.close();
  }

  #abort(): Promise<void> | undefined {
    this.#isCurrent = false;
    this.#sleep.abort();
    this.#running?.abort.abort(new NodeError("ABORTED", `the job ${show(this.#name)} passes to another member`));
    return this.#running?.ended;
  }

  async #loop(): Promise<void> {
    const { node, ended } = this.#host;
    const stopListening = onAbort(ended, () => this.#abort());
    const activity = () => {
      const owner = this.#handOver.ring.ownerOf(this.#name);
      return { kind: "job", name: this.#name, owner, isRunning: this.#running !== undefined, ...this.#counts };
    };
    this.#host.activities.add(activity);
    while (!this.#isClosed && !ended.aborted) {
      this.#sleep = new AbortController();
      // A run that has outlasted its release rejects.
      const stepped = this.#handOver.run(this.#name, () => this.#step(), this.#sleep);
      const waitMs = await Promise.resolve(stepped).catch(() => 1);
      await pause(node.scheduler.time, typeof waitMs === "number" ? waitMs : CHECK_MS, this.#sleep.signal);
    }
    stopListening();
    this.#host.activities.delete(activity);
  }

  /** Runs the latest due tick, if there is one. Resolves to the time until the next step: ms. */
  async #step(): Promise<number> {
    const { scheduler, isSyncing } = this.#host.node;
    if (isSyncing || scheduler.time.now() < this.#notBefore) return SYNC_POLL_MS;
    this.#isCurrent = true;
    try {
      const now = scheduler.time.wallNow();
      // With this first record, a later owner catches up on the first tick, too.
      if (this.#merge() === undefined) this.#save(Math.min(this.#registeredAt, now));
      const first = this.#next(this.#record!);
      if (first > now) return Math.min(first - now, CHECK_MS);
      const abort = new AbortController();
      this.#running = { abort, ended: this.#runTick(latestTick(this.#next, first, now), abort.signal) };
      await this.#running.ended;
      this.#running = undefined;
      return 1;
    } catch (error) {
      this.#report("to compute its next tick", error);
      return LIMIT_MS;
    }
  }

  async #runTick(tick: number, signal: AbortSignal): Promise<void> {
    this.#counts.runs++;
    try {
      await this.#run({ time: new Date(tick), signal });
    } catch (error) {
      if (!signal.aborted) this.#report(`in its tick of ${new Date(tick).toISOString()}`, error);
    }
    if (!signal.aborted) this.#save(tick);
  }

  /** Returns the latest of the known record, the shared key and the argument. */
  #merge(other?: number): number | undefined {
    const stored = this.#host.port(stateFeature)?.getShared(jobPrefix + this.#name);
    const limit = this.#host.node.scheduler.time.wallNow() + MAX_AHEAD_MS;
    const isPlausible = (one: unknown): one is number => Number.isSafeInteger(one) && Math.abs(Number(one)) <= limit;
    const records = [this.#record, other, stored && decodeValue(stored.value)].filter(isPlausible);
    this.#record = records.length > 0 ? Math.max(...records) : undefined;
    return this.#record;
  }

  #save(record: number): void {
    const state = this.#host.port(stateFeature)!;
    const value = encodeValue(this.#merge(record) ?? record, state.maxValueBytes);
    state.setShared(jobPrefix + this.#name, value, undefined, undefined).catch((error) => {
      if (!this.#host.ended.aborted) this.#report("to record its last tick", error);
    });
  }

  #report(where: string, error: unknown): void {
    this.#counts.failures++;
    const message = `the job ${show(this.#name)} has failed ${where}: ${describeThrown(error)[0]}`;
    this.#host.warn("job-failed", "HEARSAY_JOB_FAILED", message, error);
  }
}
