/**
 * The graceful shutdown of a node: its phases, their shared deadline, and the parts that take part. Not part of the public API.
 *
 *     finish      the program's running work ends; it may still write
 *     handOver    the data moves to other members, all kinds side by side
 *     (the port)  calls fail with LEFT; the last writes move, and the pool learns of the leave
 *
 * Running work always has a time limit: its share of the deadline, or else of the time that the process has for its stop.
 * One rule ends every transfer. With a deadline, it goes on until it is done, its receivers have failed, or the time is over.
 * Without one, it goes on while its data arrives. `leave-transfers.ts` of the mesh applies the rule to the protocol machines.
 */

import { stopSilenceTimeoutMs } from "@hearsay/mesh/peers/silences";
import { stalledMs } from "@hearsay/mesh/transfers/transfer-progress";
import { keyOfCopies } from "../api/version.ts";
import { pause } from "../time/pause.ts";
import type { NodePort } from "./node-port.ts";
import { defaultTimeoutMs } from "./stop-timeout.ts";

/**
 * Longest wait without `timeoutMs` for queued deliveries, open calls, and the first reply of a receiver: ms. Higher values let a silent
 * member delay each leave.
 */
export const STEP_TIMEOUT_MS = 500;
/** Longest wait without `timeoutMs` for a receiver that answers, but confirms no data: ms. */
export const STALLED_MS: number = stalledMs;
/**
 * Running work leaves a quarter of `timeoutMs` to the later steps, or this time if that is more, but at most half: ms. Higher values
 * favour the data over that work.
 */
const RESERVE_MS = 700;
/** The shares of that reserve that remain when the hand-overs end, and when the node announces that it has left. */
const AFTER_HAND_OVER = 0.35;
const AFTER_LAST_WRITES = 0.15;
/**
 * Intervals at which a wait checks its condition, and at which the node looks for silent members: ms. Lower values shorten a leave, at
 * the cost of more timers and pings.
 */
const POLL_MS = 5;
const ROLL_CALL_MS = 50;
/** A port that has nothing to wait for announces its leave within this time: ms. With lower values, each leave would also announce its stop. */
const PROMPT_LEAVE_MS = 100;

const reserveOf = (timeoutMs: number) => Math.min(timeoutMs / 2, Math.max(RESERVE_MS, timeoutMs / 4));

/** A hook returns undefined if it has nothing to wait for. A rejection counts as its end. */
export interface StopPart {
  /** Resolves when an adapter can serve. */
  ready?(): Promise<unknown>;
  finish?(phase: Phase): Promise<unknown> | undefined;
  handOver?(phase: Phase): Promise<unknown> | undefined;
  /** Read after both phases, for the leave's warning. Example: "3 sessions". */
  leftBehind?(): string | undefined;
}

export const stopMethod = keyOfCopies("stop");

/** Undefined if the object is no node of this version. */
export function stopOf(node: object): Stop | undefined {
  return (node as Record<symbol, (() => Stop) | undefined>)[stopMethod]?.();
}

export class Phase {
  readonly #over = new AbortController();
  /** Fires when the phase is over, or the node has closed. */
  readonly signal: AbortSignal = this.#over.signal;
  readonly #time: NodePort["scheduler"]["time"];
  #endsAt = Number.POSITIVE_INFINITY;
  /** Whether the leave has a deadline. */
  hasDeadline = false;
  /** Whether its time limit has ended the phase. */
  wasCut = false;

  constructor({ scheduler }: NodePort) {
    this.#time = scheduler.time;
  }

  /** Infinity without a time limit. */
  get leftMs(): number {
    return this.signal.aborted ? 0 : Math.max(0, this.#endsAt - this.#time.now());
  }

  /** As `poll`, but for at most `STEP_TIMEOUT_MS` in a leave without a deadline. For work that steady traffic or a silent member prolongs. */
  waitWhile(isBusy: () => boolean): Promise<void> | undefined {
    const end = this.#time.now() + STEP_TIMEOUT_MS;
    return this.poll(() => isBusy() && (this.hasDeadline || this.#time.now() < end));
  }

  /** Waits while the condition holds, and the phase is not over. */
  poll(isBusy: () => boolean): Promise<void> | undefined {
    const waits = () => !this.signal.aborted && isBusy();
    const wait = async () => {
      do await pause(this.#time, POLL_MS, this.signal);
      while (waits());
    };
    return waits() ? wait() : undefined;
  }

  limit(ms: number): void {
    this.#endsAt = Math.min(this.#endsAt, this.#time.now() + ms);
    void pause(this.#time, Math.floor(ms), this.signal).then(() => {
      this.wasCut ||= !this.signal.aborted;
      this.end();
    });
  }

  end(): void {
    this.#over.abort();
  }
}

export class Stop {
  readonly phases: { readonly finish: Phase; readonly handOver: Phase };
  /** True from `finish` or `leave` on. */
  hasBegun = false;
  /** True between `finish` and the leave. The node then serves its own requests, for the program's last hooks. */
  awaitsLeave = false;
  /** A member that owes an answer for this time is silent: ms. */
  replyTimeoutMs = stopSilenceTimeoutMs;
  readonly #port: NodePort;
  readonly #ended: AbortSignal;
  readonly #parts = new Set<StopPart>();
  #silent: readonly string[] = [];
  #rollCalledAt = Number.NEGATIVE_INFINITY;
  #endsAt = Number.POSITIVE_INFINITY;
  #abandonsWorkAt = Number.POSITIVE_INFINITY;

  /** @param ended fires when the node closes */
  constructor(port: NodePort, ended: AbortSignal) {
    this.#port = port;
    this.#ended = ended;
    this.phases = { finish: new Phase(port), handOver: new Phase(port) };
    for (const phase of Object.values(this.phases)) ended.addEventListener("abort", () => phase.end());
  }

  /** Returns a function that removes the part. */
  add(part: StopPart): () => void {
    this.#parts.add(part);
    return () => void this.#parts.delete(part);
  }

  /** Resolves when the adapters of the node can serve. */
  async ready(): Promise<void> {
    await Promise.all(Array.from(this.#parts, (part) => part.ready?.()));
  }

  /** The time until the deadline. Infinity without `timeoutMs`. */
  get leftMs(): number {
    return this.#endsAt - this.#port.scheduler.time.now();
  }

  get hasDeadline(): boolean {
    return Number.isFinite(this.#endsAt);
  }

  /** Whether a leave without a deadline has waited long enough for work that it has aborted. To be polled. */
  get abandonsWork(): boolean {
    return this.#port.scheduler.time.now() >= this.#abandonsWorkAt;
  }

  /**
   * Begins a transfer. Returns a function to be polled, which says whether the transfer goes on.
   * @param isStuck whether all receivers are silent
   */
  transfer(itemsLeft: () => number, isStuck = () => false): () => boolean {
    let [fewest, progressAt] = [Number.POSITIVE_INFINITY, 0];
    return () => {
      const [items, now] = [itemsLeft(), this.#port.scheduler.time.now()];
      if (items < fewest) [fewest, progressAt] = [items, now];
      if (items === 0 || this.#ended.aborted) return false;
      return this.hasDeadline ? now < this.#endsAt : !isStuck() && now < progressAt + STALLED_MS;
    };
  }

  /** Whether the stop has waited long enough for this member. To be polled; also works before the leave. */
  isSilent(member: string): boolean {
    this.#callRoll();
    return this.#silent.includes(member);
  }

  /** The result of the work, or undefined as soon as the condition holds or the node closes. */
  async unless<T>(condition: () => boolean, work: Promise<T>): Promise<T | undefined> {
    const wait = new Phase(this.#port);
    const givenUp = wait.poll(() => !this.#ended.aborted && !condition()) as Promise<undefined> | undefined;
    return Promise.race([work, givenUp]).finally(() => wait.end());
  }

  /** Sets the deadline. Of several deadlines, the earliest holds. */
  limit(timeoutMs: number): void {
    if (timeoutMs >= this.leftMs || this.#ended.aborted) return;
    this.#endsAt = this.#port.scheduler.time.now() + timeoutMs;
    const reserveMs = reserveOf(timeoutMs);
    this.replyTimeoutMs = Math.min(this.replyTimeoutMs, timeoutMs / 4);
    for (const phase of Object.values(this.phases)) phase.hasDeadline = true;
    this.phases.finish.limit(timeoutMs - reserveMs);
    this.phases.handOver.limit(timeoutMs - reserveMs * AFTER_HAND_OVER);
    this.#port.limitLeave(timeoutMs - reserveMs * AFTER_LAST_WRITES, timeoutMs);
  }

  /** Takes this node out of its peers' `alive()`, ahead of the leave. The node keeps serving. */
  announce(): void {
    this.#port.announceStop();
  }

  /** Ends the program's running work ahead of the leave. The phase stays open, and the leave calls its hooks again. */
  async finish(): Promise<void> {
    this.hasBegun = true;
    await Promise.allSettled(Array.from(this.#parts, (part) => part.finish?.(this.phases.finish)));
    this.awaitsLeave = true;
  }

  /** If no part has to wait, the port's leave begins during this call. */
  async leave(): Promise<void> {
    this.hasBegun = true;
    this.awaitsLeave = false;
    if (!this.hasDeadline) this.#limitWork(defaultTimeoutMs(process.env));
    for (const name of ["finish", "handOver"] as const) {
      const phase = this.phases[name];
      const waits = [...this.#parts].flatMap((part) => part[name]?.(phase) ?? []);
      if (waits.length > 0) {
        this.announce();
        if (name === "handOver") this.#port.handOff();
        await Promise.race([Promise.allSettled(waits), phase.poll(() => this.#callRoll() ?? true)]);
      }
      phase.end();
    }
    const leftBehind = [...this.#parts].flatMap((part) => part.leftBehind?.() ?? []);
    const left = this.#port.leave(leftBehind, this.phases.finish.wasCut || this.phases.handOver.wasCut);
    // Unwritten replies and the data of other zones can delay the announcement of the leave.
    void pause(this.#port.scheduler.time, PROMPT_LEAVE_MS, this.#ended).then(() => this.announce());
    // The pings distinguish a slow receiver of the last transfers from a silent one. Most transfers end before the first round.
    this.#rollCalledAt = this.#port.scheduler.time.now();
    await this.unless(() => this.#callRoll() ?? false, left);
    await left;
  }

  /** Limits running work, so that a leave with little data ends within this time. The transfers get no limit. */
  #limitWork(timeoutMs: number): void {
    const reserveMs = reserveOf(timeoutMs);
    this.phases.finish.limit(timeoutMs - reserveMs);
    this.#abandonsWorkAt = this.#port.scheduler.time.now() + timeoutMs - Math.min(reserveMs, RESERVE_MS);
  }

  #callRoll(): undefined {
    const now = this.#port.scheduler.time.now();
    if (now < this.#rollCalledAt + ROLL_CALL_MS) return;
    if (now > this.#rollCalledAt + stopSilenceTimeoutMs) this.#silent = [];
    this.#rollCalledAt = now;
    this.#port.callRoll(this.replyTimeoutMs).then(
      (silent) => (this.#silent = silent),
      () => {},
    );
  }
}
