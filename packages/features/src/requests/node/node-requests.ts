/** Requests in the main thread: the promises of calls, and the handlers. The commands of one task go to the machine together. */

import { emptyBytes } from "@hearsay/core";
import { withoutContext } from "@hearsay/node/api/async-context";
import { abortedError, NodeError, optionError, show, throwIfAborted } from "@hearsay/node/api/errors";
import { onAbort, type StopListening } from "@hearsay/node/api/on-abort";
import { callOptions } from "@hearsay/node/options/call-options";
import { checkSetting } from "@hearsay/node/options/option-checks";
import type { NodePort } from "@hearsay/node/port/node-port";
import { type Phase, STEP_TIMEOUT_MS, type Stop } from "@hearsay/node/port/stop";
import { MAX_DELAY_MS } from "@hearsay/node/time/scheduler";
import type { Command, Notice } from "../protocol/requests.ts";
import { HandlerQueue, isOver, type Queued, type Refusal } from "./handler-queue.ts";
import { durationLimits, type HandlerTime, HandlerTimes } from "./handler-times.ts";
import { decodeHeaders, encodeHeaders, type Headers } from "./headers.ts";
import type { HandlerRegistration, RequestContext, RequestHandler, RequestOptions } from "./request-api.ts";
import { checkHandlerName, describeThrown, encodeLimited, failureOf, REQUEST_USAGE } from "./request-errors.ts";
import type { RequestPort } from "./request-service.ts";
import { decodeValue } from "./value-codec.ts";

/** Time limit of a request: ms. Higher values allow slower handlers, but keep the caller of a frozen member waiting. */
const DEFAULT_TIMEOUT_MS = 10_000;
/** Begins the names of the handlers of features. */
const RESERVED_PREFIX = "hearsay:";
const optionNames = ["timeoutMs", "signal", "headers"];
const stopCodes = { aborted: "ABORTED", "timed-out": "TIMED_OUT", lost: "REPLY_LOST" } as const;

interface Call {
  readonly to: string;
  readonly name: string;
  /** Monotonic ms. */
  readonly at: number;
  readonly stopListening: StopListening | undefined;
  resolve(reply: unknown): void;
  reject(error: unknown): void;
}

/** A request that this node handles. */
interface Run extends Queued {
  readonly key: string;
  readonly name: string;
  readonly job: Job;
  /** Arrives as a view of a much larger buffer, which a waiting or running request must not keep. */
  value: Uint8Array;
  timedName: string;
  isWanted: boolean;
  isPending: boolean;
  /** Set when the handler has returned. */
  time: HandlerTime | undefined;
  startedAt: number;
}

/** Most handlers never read `signal`, and creating one takes longer than a request. */
class Job implements RequestContext {
  readonly from: string;
  readonly headers: Headers;
  declare readonly signal: AbortSignal;
  #controller: AbortController | undefined;
  #reason: unknown;

  /** An own property, so that `{ ...context }` keeps the signal. */
  static readonly #signal = {
    enumerable: true,
    get(this: Job): AbortSignal {
      this.#controller ??= new AbortController();
      if (this.#reason) this.#controller.abort(this.#reason);
      return this.#controller.signal;
    },
  };

  constructor(from: string, headers: string) {
    this.from = from;
    this.headers = decodeHeaders(headers);
    Object.defineProperty(this, "signal", Job.#signal);
  }

  static stop(run: Run | undefined, reason: unknown): void {
    if (!run) return;
    run.isWanted = false;
    run.job.#reason ??= reason;
    run.job.#controller?.abort(reason);
  }
}

/** @throws NodeError BAD_OPTION */
export function requestOptions(method: string, options: RequestOptions | undefined) {
  const { timeoutMs = DEFAULT_TIMEOUT_MS, signal, headers } = callOptions(method, options, optionNames);
  const wholeMs = Math.ceil(Number(checkSetting("timeoutMs", timeoutMs, [1, MAX_DELAY_MS])));
  return { timeoutMs: wholeMs, signal, headers: encodeHeaders(headers) };
}

export const isThenable = (value: unknown): value is PromiseLike<unknown> =>
  typeof (value as PromiseLike<unknown> | undefined)?.then === "function";

/** Groups open requests, and returns the number and the greatest age of each group. */
function oldestOf<T, Key>(requests: Iterable<T>, describe: (request: T) => [key: Key, ageMs: number]) {
  const groups = new Map<Key, { open: number; oldestMs: number }>();
  for (const request of requests) {
    const [key, ageMs] = describe(request);
    const { open = 0, oldestMs = 0 } = groups.get(key) ?? {};
    groups.set(key, { open: open + 1, oldestMs: Math.max(oldestMs, ageMs) });
  }
  return groups;
}

export class NodeRequests {
  readonly handlers = new Map<string, RequestHandler>();
  /** The reserved handlers that pass their requests to a handler of the program. Each function reads that handler's name from a value. */
  readonly delegates = new Map<string, (value: unknown) => string>();
  /** The reserved handlers with a format of their own. Their values and replies are bytes, which pass without the codec and its copies. */
  readonly binary = new Set<string>();
  /** The reserved handlers that only observe the pool. This node's calls to them count neither as replies nor as errors. */
  readonly uncounted = new Set<string>();
  /** The reserved handlers whose requests and replies have nothing to do with replicated data. No recent writes precede them. */
  readonly unordered = new Set<string>();
  /** The name under which the current call of a handler is timed. A handler that delegates the request sets the other handler's name. */
  timedName = "";
  /** Whether the program's handlers serve this caller after `finish`. */
  isStillServed = (_caller: string) => false;
  readonly #calls = new Map<number, Call>();
  readonly #jobs = new Map<string, Run>();
  readonly #counts = { replies: 0, handled: 0, errors: {} as Record<string, number> };
  readonly #node: NodePort;
  readonly #port: RequestPort | undefined;
  #commands: Command[] = [];
  #lastCall = 0;
  #leaveCalledAt: number | undefined;
  /** The time of the first call among `#commands`. The others share it, which saves readings of the clock. */
  #calledAt: number | undefined;
  /** The asynchronous handlers whose answers are among `#commands`. `#flush` reads the clock once for all of them. */
  readonly #answered: Run[] = [];
  readonly #times = new HandlerTimes();
  readonly #queue: HandlerQueue<Run>;
  /** The requests that wait for the program to add its handlers. Undefined after `open`. */
  #early: Run[] | undefined = [];

  /** @param port undefined if the node has no extensions */
  constructor(node: NodePort, port: RequestPort | undefined) {
    this.#node = node;
    this.#port = port;
    this.#queue = new HandlerQueue(node.scheduler, {
      start: (run, now) => this.#start(run, now),
      refuse: (run, outcome) => this.#refuse(run, outcome),
      keep: (run) => this.#keep(run),
      onServed: () => this.#flushSoon(),
      lateMs: (now) => port!.lateMs(now),
    });
    if (port) port.onNotices = (notices) => this.#onNotices(notices);
  }

  get isUsed(): boolean {
    return this.#lastCall > 0 || this.#counts.handled > 0;
  }

  numbers() {
    const measures = { open: this.#calls.size, running: this.#jobs.size - this.#queue.size };
    return { stats: this.#counts, measures, times: this.#times.byName };
  }

  /** The program's handlers with their durations, and the members whose replies this node awaits. */
  activity() {
    const now = this.#now();
    const runs = oldestOf(this.#jobs.values(), ({ time, startedAt }) => [time, now - startedAt]);
    const counted = [...this.#calls.values()].filter(({ name }) => !this.uncounted.has(name));
    const calls = oldestOf(counted, ({ to, at }) => [to, now - at]);
    const ofProgram = [...this.#times.byName].filter(([name]) => !name.startsWith(RESERVED_PREFIX));
    const handlers = ofProgram.map(([name, time]) => {
      const { durations, slow } = time;
      const recent = slow && { slow: { ms: slow.ms, agoMs: now - slow.at } };
      return { name, ...durations, ...(runs.get(time) ?? { open: 0, oldestMs: 0 }), ...recent };
    });
    const awaited = Array.from(calls, ([member, waiting]) => ({ member, ...waiting }));
    return { ...this.#counts, limitsMs: durationLimits, handlers, awaited };
  }

  requireOpen(): void {
    if (!this.#port) throw new NodeError("UNSUPPORTED", "requests are disabled because the state option is false");
    this.#node.requireOpen();
  }

  handle(name: string, handler: RequestHandler): HandlerRegistration {
    const hint = "use node.handle(name, (value) => reply)";
    checkHandlerName(name, hint);
    if (typeof handler !== "function") throw optionError("handler", handler, "must be a function", { hint });
    this.requireOpen();
    if (this.handlers.has(name))
      throw new NodeError("ALREADY_OPEN", `this node already has a handler named ${show(name)}; close it first`);
    this.handlers.set(name, handler);
    let isOpen = true;
    const close = () => {
      if (isOpen) this.handlers.delete(name);
      isOpen = false;
    };
    return { close, [Symbol.dispose]: close };
  }

  request(to: string, name: string, value: unknown, options?: RequestOptions): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const { timeoutMs, signal, headers } = requestOptions("request", options);
      if (typeof to !== "string") throw optionError("member", to, "must be a member name", { hint: REQUEST_USAGE });
      checkHandlerName(name, REQUEST_USAGE);
      const bytes = this.#encode(name, value);
      this.requireOpen();
      throwIfAborted(signal, "the request");
      const number = ++this.#lastCall;
      const stopListening = signal && onAbort(signal, () => this.#abort(number, signal));
      this.#calls.set(number, { to, name, at: (this.#calledAt ??= this.#now()), stopListening, resolve, reject });
      this.#submit(["call", number, bytes, to, name, timeoutMs, headers, !this.unordered.has(name)]);
    });
  }

  /** Passes requests to the program's handlers from now on. */
  open(): void {
    const early = this.#early!;
    this.#early = undefined;
    for (const run of early) this.#enqueue(run);
    if (early.length > 0) void this.#queue.serve();
  }

  /** Refuses new requests for the program's handlers, and waits for the running ones. Features still get their requests. */
  finish(phase: Phase): Promise<void> | undefined {
    this.#leaveCalledAt = this.#now();
    this.#queue.leave();
    return phase.poll(() => this.#programRuns > 0);
  }

  /** Open calls have been under way during the first phase, so that time counts. */
  awaitCalls(phase: Phase, stop: Stop): Promise<void> | undefined {
    const isCalling = () => [...this.#calls.values()].some(({ to }) => !stop.isSilent(to));
    return phase.poll(
      () => this.#now() < this.#leaveCalledAt! + STEP_TIMEOUT_MS && (this.#jobs.size > 0 || isCalling()),
    );
  }

  leftBehind(): string | undefined {
    return this.#programRuns > 0 ? `${this.#programRuns} running request handlers` : undefined;
  }

  get #programRuns(): number {
    return [...this.#jobs.values()].filter((run) => !this.#isOfFeature(run)).length;
  }

  #isOfFeature({ name }: Pick<Run, "name">): boolean {
    return name.startsWith(RESERVED_PREFIX) && !this.delegates.has(name);
  }

  /** The messages of features are plain JSON. */
  #encode(name: string, value: unknown): Uint8Array {
    if (this.binary.has(name) && Buffer.isBuffer(value)) return encodeLimited(value, "binary");
    return encodeLimited(value, this.#isOfFeature({ name }) ? "json" : "instances");
  }

  end(): void {
    try {
      this.#node.requireOpen();
    } catch (error) {
      for (const number of this.#calls.keys()) this.#reject(this.#take(number)!, error as NodeError);
      for (const run of this.#jobs.values()) Job.stop(run, error);
    }
    this.handlers.clear();
  }

  #abort(number: number, signal: AbortSignal): void {
    this.#reject(this.#take(number)!, abortedError(signal, "the request"));
    this.#submit(["abort", number]);
  }

  #take(number: number): Call | undefined {
    const call = this.#calls.get(number);
    this.#calls.delete(number);
    call?.stopListening?.();
    return call;
  }

  #reject(call: Call, error: NodeError): void {
    if (!this.uncounted.has(call.name)) this.#counts.errors[error.code] = (this.#counts.errors[error.code] ?? 0) + 1;
    call.reject(error);
  }

  #submit(command: Command): void {
    if (this.#commands.push(command) === 1) this.#flushSoon();
  }

  /** The handlers of one time slice share a flush. */
  #flushSoon(): void {
    if (this.#commands.length > 0 && !this.#queue.isServing) void Promise.resolve().then(this.#flush);
  }

  readonly #flush = (): void => {
    const commands = this.#commands;
    this.#commands = [];
    this.#calledAt = undefined;
    if (this.#answered.length > 0) {
      const now = this.#now();
      for (const { time, startedAt } of this.#answered.splice(0)) time?.observe(startedAt, now);
    }
    this.#port!.submit(commands);
  };

  #onNotices(notices: readonly Notice[]): void {
    /** The requests of features are cheap, and do not wait for the program's handlers. */
    const urgent: Run[] = [];
    for (const notice of notices) {
      if (notice[0] === "end") this.#settle(notice);
      else if (notice[0] === "run") {
        const run = this.#accept(notice);
        if (this.#isOfFeature(run) || this.isStillServed(run.job.from)) urgent.push(run);
        else if (this.#early) this.#hold(this.#early, run);
        else this.#enqueue(run);
      } else
        Job.stop(
          this.#jobs.get(notice[1]),
          new NodeError(stopCodes[notice[3]], "the caller is no longer waiting for the reply"),
        );
    }
    // A request that arrives together with its cancellation, as after a pause, runs no handler.
    for (const run of urgent) {
      const now = this.#now();
      if (isOver(run, now)) this.#refuse(run, "timed-out");
      else this.#start(run, now);
    }
    void this.#queue.serve();
  }

  #hold(early: Run[], run: Run): void {
    this.#keep(run);
    early.push(run);
  }

  #enqueue(run: Run): void {
    if (this.#leaveCalledAt !== undefined) this.#refuse(run, "leaving");
    else this.#queue.add(run);
  }

  #accept([, key, value, from, name, headers, arrivedAt, timeoutMs]: Notice & { 0: "run" }): Run {
    const run = {
      key,
      name,
      value,
      timeoutMs,
      arrivedAt: arrivedAt + this.#port!.clockOffsetMs,
      job: new Job(from, headers),
      timedName: name,
      isWanted: true,
      isPending: false,
      time: undefined,
      startedAt: 0,
    };
    this.#jobs.set(key, run);
    return run;
  }

  #keep(run: Run): void {
    if (run.value.buffer.byteLength > 2 * run.value.length) run.value = new Uint8Array(run.value);
    try {
      run.timedName = this.delegates.get(run.name)?.(decodeValue(run.value)) ?? run.name;
    } catch {
      // A malformed value fails when its handler starts.
    }
  }

  #refuse({ key }: Run, outcome: Refusal | "no-handler"): void {
    this.#jobs.delete(key);
    this.#submit(["answer", key, emptyBytes, outcome]);
  }

  #settle([, number, value, outcome]: Notice & { 0: "end" }): void {
    const call = this.#take(number);
    if (!call) return;
    try {
      if (outcome !== "replied") throw failureOf(outcome, call.to, call.name, decodeValue(value));
      call.resolve(this.binary.has(call.name) ? value : decodeValue(value));
      if (!this.uncounted.has(call.name)) this.#counts.replies++;
    } catch (error) {
      // BAD_VALUE would tell the program that nothing was sent.
      const isMalformed = (error as NodeError).code === "BAD_VALUE";
      this.#reject(
        call,
        isMalformed ? failureOf("threw", call.to, call.name, ["malformed reply"]) : (error as NodeError),
      );
    }
  }

  #start(run: Run, now: number): number {
    return withoutContext(() => this.#run(run, now));
  }

  /** Calls a handler, and returns the time after the call. */
  #run(run: Run, startedAt: number): number {
    const { key, name, value, job } = run;
    const handler = this.handlers.get(name);
    run.value = emptyBytes;
    if (!handler) {
      this.#refuse(run, "no-handler");
      return startedAt;
    }
    this.#counts.handled++;
    this.timedName = name;
    let reply: unknown;
    try {
      reply = handler(this.binary.has(name) ? value : decodeValue(value), job);
      run.isPending = isThenable(reply);
    } catch (error) {
      reply = Promise.reject(error);
    }
    const now = this.#now();
    run.timedName = this.timedName;
    run.time = this.#times.of(this.timedName);
    run.startedAt = startedAt;
    // A synchronous handler has ended: the later handlers of this task do not add to its duration.
    if (!run.isPending) run.time.observe(startedAt, now);
    void this.#reply(key, reply, run);
    return now;
  }

  async #reply(key: string, reply: unknown, run: Run): Promise<void> {
    const followsWrites = !this.unordered.has(run.name);
    try {
      this.#submit(["answer", key, this.#encode(run.name, await reply), "replied", followsWrites]);
    } catch (error) {
      this.#submit(["answer", key, encodeLimited(describeThrown(error)), "threw", followsWrites]);
    } finally {
      this.#jobs.delete(key);
      if (run.isPending) this.#answered.push(run);
      run.isPending = false;
    }
  }

  #now(): number {
    return this.#node.scheduler.time.now();
  }
}
