/** Requests in the main thread: the promises of calls, and the handlers. The commands of one task go to the machine together. */

import { emptyBytes } from "@hearsay/core";
import { withoutContext } from "@hearsay/node/api/async-context";
import { abortedError, NodeError, optionError, show, throwIfAborted } from "@hearsay/node/api/errors";
import { onAbort, type StopListening } from "@hearsay/node/api/on-abort";
import type { NodePort } from "@hearsay/node/node-port";
import { callOptions } from "@hearsay/node/options/call-options";
import { checkSetting } from "@hearsay/node/options/option-checks";
import { MAX_DELAY_MS } from "@hearsay/node/time/scheduler";
import type { Command, Notice } from "../protocol/requests.ts";
import { durationLimits, type HandlerTime, HandlerTimes } from "./handler-times.ts";
import { decodeHeaders, encodeHeaders, type Headers } from "./headers.ts";
import type { HandlerRegistration, RequestContext, RequestHandler, RequestOptions } from "./request-api.ts";
import { checkHandlerName, describeThrown, encodeLimited, failureOf } from "./request-errors.ts";
import type { RequestPort } from "./request-service.ts";
import { decodeValue } from "./value-codec.ts";

const DEFAULT_TIMEOUT_MS = 10_000;
const optionNames = ["timeoutMs", "signal", "headers"];
const stopCodes = { aborted: "ABORTED", "timed-out": "TIMED_OUT", lost: "REPLY_LOST" } as const;

interface Call {
  readonly to: string;
  readonly name: string;
  /** Monotonic ms. */
  readonly at: number;
  readonly signal: AbortSignal | undefined;
  resolve(reply: unknown): void;
  reject(error: unknown): void;
}

/** A request that this node handles. */
interface Run {
  readonly job: Job;
  /** Set when the handler has returned. */
  time: HandlerTime | undefined;
  startedAt: number;
}

/** Most handlers never read `signal`, and creating one takes longer than a request. */
class Job implements RequestContext {
  readonly from: string;
  readonly headers: Headers;
  #controller: AbortController | undefined;
  #reason: unknown;

  constructor(from: string, headers: string) {
    this.from = from;
    this.headers = decodeHeaders(headers);
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#reason) this.#controller.abort(this.#reason);
    return this.#controller.signal;
  }

  static stop(job: Job | undefined, reason: unknown): void {
    if (job) job.#reason ??= reason;
    if (job) job.#controller?.abort(reason);
  }

  static isStopped = (job: Job) => job.#reason !== undefined;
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
  /** The name under which the current call of a handler is timed. A handler that delegates the request sets the other handler's name. */
  timedName = "";
  readonly #calls = new Map<number, Call>();
  readonly #jobs = new Map<string, Run>();
  readonly #counts = { replies: 0, handled: 0, errors: {} as Record<string, number> };
  readonly #node: NodePort;
  readonly #port: RequestPort | undefined;
  /** The calls of each signal. They share one listener, because Node.js warns of more than ten. */
  readonly #bySignal = new Map<AbortSignal, { readonly calls: Set<number>; readonly stopListening: StopListening }>();
  #commands: Command[] = [];
  #lastCall = 0;
  /** The time of the first call among `#commands`. The others share it, which saves readings of the clock. */
  #calledAt: number | undefined;
  /** The asynchronous handlers whose answers are among `#commands`. `#flush` reads the clock once for all of them. */
  readonly #answered: Run[] = [];
  readonly #times = new HandlerTimes();

  /** @param port undefined if the node has no extensions */
  constructor(node: NodePort, port: RequestPort | undefined) {
    this.#node = node;
    this.#port = port;
    if (port) port.onNotices = (notices) => this.#onNotices(notices);
  }

  get isUsed(): boolean {
    return this.#lastCall > 0 || this.#counts.handled > 0;
  }

  numbers() {
    const measures = { open: this.#calls.size, running: this.#jobs.size };
    return { stats: this.#counts, measures, times: this.#times.byName };
  }

  /** The handlers with their durations, and the members whose replies this node awaits. */
  activity() {
    const now = this.#now();
    const runs = oldestOf(this.#jobs.values(), ({ time, startedAt }) => [time, now - startedAt]);
    const calls = oldestOf(this.#calls.values(), ({ to, at }) => [to, now - at]);
    const handlers = Array.from(this.#times.byName, ([name, time]) => {
      const { durations, slow } = time;
      const recent = slow && { slow: { ms: slow.ms, agoMs: now - slow.at } };
      return { name, ...durations, ...(runs.get(time) ?? { open: 0, oldestMs: 0 }), ...recent };
    });
    const awaited = Array.from(calls, ([member, waiting]) => ({ member, ...waiting }));
    return { ...this.#counts, limitsMs: durationLimits, handlers, awaited };
  }

  requireOpen(): void {
    if (!this.#port) throw new NodeError("UNSUPPORTED", "requests are off, because the option state is false");
    this.#node.requireOpen();
  }

  handle(name: string, handler: RequestHandler): HandlerRegistration {
    checkHandlerName(name);
    if (typeof handler !== "function") throw optionError("handler", handler, "is no function");
    this.requireOpen();
    if (this.handlers.has(name))
      throw new NodeError("ALREADY_OPEN", `this node has a handler ${show(name)} already; close that one first`);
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
      if (typeof to !== "string") throw optionError("member", to, "is no member's name");
      checkHandlerName(name);
      const bytes = encodeLimited(value);
      this.requireOpen();
      throwIfAborted(signal, "the request");
      const number = ++this.#lastCall;
      this.#calls.set(number, { to, name, at: (this.#calledAt ??= this.#now()), signal, resolve, reject });
      if (signal) this.#callsOf(signal).add(number);
      this.#submit(["call", number, bytes, to, name, timeoutMs, headers]);
    });
  }

  end(): void {
    try {
      this.#node.requireOpen();
    } catch (error) {
      for (const number of this.#calls.keys()) this.#reject(this.#take(number)!, error as NodeError);
      for (const { job } of this.#jobs.values()) Job.stop(job, error);
    }
    this.handlers.clear();
  }

  #callsOf(signal: AbortSignal): Set<number> {
    const known = this.#bySignal.get(signal);
    if (known) return known.calls;
    const calls = new Set<number>();
    const stopListening = onAbort(signal, () => {
      for (const number of calls) {
        this.#reject(this.#take(number)!, abortedError(signal, "the request"));
        this.#submit(["abort", number]);
      }
    });
    this.#bySignal.set(signal, { calls, stopListening });
    return calls;
  }

  #take(number: number): Call | undefined {
    const call = this.#calls.get(number);
    this.#calls.delete(number);
    const shared = call?.signal && this.#bySignal.get(call.signal);
    if (shared?.calls.delete(number) && shared.calls.size === 0) {
      shared.stopListening();
      this.#bySignal.delete(call!.signal!);
    }
    return call;
  }

  #reject(call: Call, error: NodeError): void {
    this.#counts.errors[error.code] = (this.#counts.errors[error.code] ?? 0) + 1;
    call.reject(error);
  }

  #submit(command: Command): void {
    if (this.#commands.push(command) === 1) void Promise.resolve().then(this.#flush);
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
    for (const notice of notices) {
      if (notice[0] === "end") this.#settle(notice);
      else if (notice[0] === "run")
        this.#jobs.set(notice[1], { job: new Job(notice[3], notice[5]), time: undefined, startedAt: 0 });
      else Job.stop(this.#jobs.get(notice[1])?.job, new NodeError(stopCodes[notice[3]], "the caller no longer waits"));
    }
    // The return of one handler is the start of the next, which saves readings of the clock.
    let now: number | undefined;
    // A request that arrives together with its cancellation, as after a pause, runs no handler.
    for (const notice of notices) {
      if (notice[0] === "run") now = withoutContext(() => this.#run(notice, now ?? this.#now()));
    }
  }

  #settle([, number, value, outcome]: Notice & { 0: "end" }): void {
    const call = this.#take(number);
    if (!call) return;
    try {
      if (outcome !== "replied") throw failureOf(outcome, call.to, call.name, decodeValue(value));
      call.resolve(decodeValue(value));
      this.#counts.replies++;
    } catch (error) {
      // BAD_VALUE would tell the program that nothing was sent.
      const isMalformed = (error as NodeError).code === "BAD_VALUE";
      this.#reject(
        call,
        isMalformed ? failureOf("threw", call.to, call.name, ["malformed reply"]) : (error as NodeError),
      );
    }
  }

  /**
   * Calls a handler, and returns the time after the call. The method is synchronous, because a suspended function would keep
   * `value`, which is a view of a much larger buffer.
   */
  #run([, key, value, , name]: Notice & { 0: "run" }, startedAt: number): number {
    const handler = this.handlers.get(name);
    const run = this.#jobs.get(key)!;
    const { job } = run;
    if (!handler || Job.isStopped(job)) {
      this.#jobs.delete(key);
      this.#submit(["answer", key, emptyBytes, "no-handler"]);
      return startedAt;
    }
    this.#counts.handled++;
    this.timedName = name;
    let reply: unknown;
    let isPending = false;
    try {
      reply = handler(decodeValue(value), job);
      isPending = isThenable(reply);
    } catch (error) {
      reply = Promise.reject(error);
    }
    const now = this.#now();
    run.time = this.#times.of(this.timedName);
    run.startedAt = startedAt;
    // A synchronous handler has ended: the later handlers of this task do not add to its duration.
    if (!isPending) run.time.observe(startedAt, now);
    void this.#reply(key, reply, isPending ? run : undefined);
    return now;
  }

  /** @param run set if the handler is still running */
  async #reply(key: string, reply: unknown, run: Run | undefined): Promise<void> {
    try {
      this.#submit(["answer", key, encodeLimited(await reply), "replied"]);
    } catch (error) {
      this.#submit(["answer", key, encodeLimited(describeThrown(error)), "threw"]);
    } finally {
      this.#jobs.delete(key);
      if (run) this.#answered.push(run);
    }
  }

  #now(): number {
    return this.#node.scheduler.time.now();
  }
}
