/**
 * The old owner's side of a hand-over: waits for the running work of released keys, then calls the listener. Calls do not overlap.
 * Each next owner begins when it has confirmed the old owner's writes.
 */

import { withoutContext } from "@hearsay/node/api/async-context";
import { closedError, NodeError, show } from "@hearsay/node/api/errors";
import { onAbort } from "@hearsay/node/api/on-abort";
import { STEP_TIMEOUT_MS } from "@hearsay/node/port/stop";
import { pause } from "@hearsay/node/time/pause";
import { isThenable } from "../../requests/node/node-requests.ts";
import { describeThrown } from "../../requests/node/request-errors.ts";
import { type Confirmation, replicates } from "../../state/node/confirmation/confirmations.ts";
import type { Cause } from "../protocol/contract.ts";
import type { Batch, ReleaseQueue } from "../protocol/release-queue.ts";
import { type HandOverHost, type Holder, type RingView, RUNNING_WORK_MS } from "./hand-over-contract.ts";

/** The time limit of one call of the listener, together with the confirmation of its writes: ms. The next owner's requests wait for as long. */
const LISTENER_MS = 10_000;
/** Interval at which a release checks the running work: ms. A release can begin this much late. */
const POLL_MS = 10;
/** In a leave, running work leaves the listener this much of its phase, or half of the phase: ms. */
const RESERVE_MS = 1000;

export class Releases {
  /** Resolves when the present releases have ended, to their first failure. */
  ended: Promise<NodeError | undefined> = Promise.resolve(undefined);
  readonly #host: HandOverHost;
  readonly #ring: RingView;
  readonly #holder: Holder;
  readonly #onProgress: () => void;
  readonly #running = new Set<{ readonly key: string }>();
  readonly #queue: ReleaseQueue;
  #isReleasing = false;
  #isLeaving = false;
  /** End of the next batch's wait for running work: monotonic ms. */
  #dueAt = Number.POSITIVE_INFINITY;

  constructor(host: HandOverHost, ring: RingView, holder: Holder, queue: ReleaseQueue, onProgress: () => void) {
    this.#host = host;
    this.#ring = ring;
    this.#holder = holder;
    this.#queue = queue;
    this.#onProgress = onProgress;
  }

  /** Counts a promise as running work. It rejects if its key was released before its end, because its changes were not saved. */
  track<T>(key: string, result: T): T | Promise<Awaited<T>> {
    if (!isThenable(result)) return result;
    const work = { key };
    this.#running.add(work);
    return Promise.resolve(result).finally(() => {
      if (!this.#running.delete(work))
        throw new NodeError("TIMED_OUT", "the key was released while the handler was running");
    });
  }

  /** Releases the keys that the queue has gained. */
  start(cause: Cause): void {
    const { node, stop } = this.#host;
    const { leftMs } = stop.phases.finish;
    this.#isLeaving ||= cause === "leave";
    // Without a deadline, the end of the phase does not cut the listener, so a short phase is not halved.
    const leastMs = stop.hasDeadline ? 0 : STEP_TIMEOUT_MS;
    const workTimeoutMs =
      cause === "leave" && Number.isFinite(leftMs) && !this.#holder.movesData
        ? Math.max(leastMs, leftMs - Math.min(RESERVE_MS, leftMs / 2))
        : (this.#holder.workTimeoutMs?.[cause] ?? RUNNING_WORK_MS);
    this.#dueAt = Math.min(this.#dueAt, node.scheduler.time.now() + workTimeoutMs);
    if (!this.#isReleasing) this.ended = withoutContext(() => Promise.resolve().then(() => this.#releaseAll()));
    this.#isReleasing = true;
  }

  async #releaseAll(): Promise<NodeError | undefined> {
    const { node, ended, stop } = this.#host;
    const { time } = node.scheduler;
    const isAwaited = ({ key }: { key: string }) => this.#queue.isIn(this.#queue.next, key);
    const hasTime = () => time.now() < this.#dueAt && stop.phases.finish.leftMs > 0;
    let failure: NodeError | undefined;
    const fail = (code: "TIMED_OUT" | "HANDLER_FAILED", problem: string, cause?: unknown) => {
      const message = `failed to release keys of ${this.#ring.label}, so unsaved changes may be lost: ${problem}`;
      failure ??= new NodeError(code, message, { cause });
      this.#host.warn("release-failed", "HEARSAY_RELEASE_FAILED", message, cause);
    };
    const confirmed: Promise<void>[] = [];
    while (this.#queue.next) {
      while (hasTime() && [...this.#running].some(isAwaited)) await pause(time, POLL_MS, ended);
      if (ended.aborted) return closedError();
      const overdue = [...this.#running].filter(isAwaited);
      for (const work of overdue) this.#running.delete(work);
      if (overdue.length > 0 && !this.#holder.workTimeoutMs) fail("TIMED_OUT", "a handler did not finish in time");
      this.#dueAt = Number.POSITIVE_INFINITY;
      const batch = this.#queue.begin();
      const endsAt = time.now() + LISTENER_MS;
      try {
        const isInTime = await this.#call(batch);
        if (!isInTime && ended.aborted) return closedError();
        // The leave has its own warning for data that has not moved.
        const isCut = this.#holder.movesData && stop.phases.handOver.signal.aborted;
        if (!isInTime && !isCut) fail("TIMED_OUT", "the listener did not finish in time");
      } catch (error) {
        fail("HANDLER_FAILED", `the listener threw: ${describeThrown(error)[0]}`, error);
      }
      // After a loss, the next owners have begun already.
      const needsWrites = !batch.isLost && time.now() < endsAt && this.#holder.savesWrites?.();
      const writes = needsWrites && (await this.#host.confirmations.ofHandOver().catch(() => undefined));
      const onLate = (member: string) => fail("TIMED_OUT", `member ${show(member)} did not confirm the writes in time`);
      if (writes) confirmed.push(this.#confirm(batch, writes, endsAt, onLate));
      this.#queue.end();
      this.#onProgress();
    }
    this.#isReleasing = false;
    if (confirmed.length > 0) await Promise.all(confirmed);
    return failure;
  }

  /** Holds back each next owner of a batch until it has the writes. Neither the other owners nor later batches wait for it. */
  async #confirm(batch: Batch, writes: Confirmation, endsAt: number, onLate: (member: string) => void): Promise<void> {
    const { node, stop, ended } = this.#host;
    const { note } = this.#holder;
    const isAwaited = (member: string) => this.#isNextOwner(batch, member) && !writes.isConfirmedBy(member);
    const isLate = (member: string) =>
      node.scheduler.time.now() >= endsAt ||
      stop.phases.handOver.signal.aborted ||
      (this.#isLeaving && stop.isSilent(member));
    let awaited: string[] = [];
    this.#queue.unconfirmed.add(isAwaited);
    await writes.until(() => {
      const before = awaited.length;
      awaited = (note ? this.#ring.candidates.rank(note.key, 2) : this.#ring.names).filter(isAwaited);
      if (awaited.length !== before) this.#onProgress();
      return awaited.every(isLate);
    });
    this.#queue.unconfirmed.delete(isAwaited);
    this.#onProgress();
    if (awaited.length > 0 && !ended.aborted) onLate(awaited[0]!);
  }

  /** Only members that can confirm writes. A newcomer counts without a mark, too, because its mark may follow its entry. */
  #isNextOwner({ rivals, gainers }: Batch, member: string): boolean {
    const { name, living } = this.#host;
    if (member === name || !this.#ring.has(member) || (rivals && !gainers.has(member))) return false;
    const { note } = this.#holder;
    if (note && this.#ring.candidates.rank(note.key, 2).find((other) => other !== name) !== member) return false;
    return replicates(living.member(member));
  }

  /** Resolves to false if the listener's time is over. */
  async #call(batch: Batch): Promise<boolean> {
    const { node, stop } = this.#host;
    const [late, done] = [new AbortController(), new AbortController()];
    const stopListening = onAbort(stop.phases.handOver.signal, () => done.abort());
    if (stop.phases.handOver.signal.aborted) done.abort();
    try {
      const isReleased = (key: string) => this.#queue.isIn(batch, key);
      const result = this.#holder.release({ isReleased, reason: batch.isLost ? "lost" : "moved", signal: late.signal });
      const expired = pause(node.scheduler.time, LISTENER_MS, done.signal).then(() => false);
      const isInTime = await Promise.race([Promise.resolve(result).then(() => true), expired]);
      if (!isInTime) late.abort(new NodeError("TIMED_OUT", "the release timed out"));
      return isInTime;
    } finally {
      stopListening();
      done.abort();
    }
  }
}
