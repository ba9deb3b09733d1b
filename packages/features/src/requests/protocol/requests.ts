/**
 * Request and reply between two members, with at-most-once semantics: a request is sent once, and never repeated. The machine keeps
 * the open requests of both sides, with their limits and deadlines. The program runs the handlers.
 */
import { emptyBytes, requestMessageType } from "@hearsay/core";
import type { CapablePeer } from "@hearsay/mesh/capable-peers";
import { type Disconnection, type Frame, smallFrameBytes } from "@hearsay/mesh/connections/contract";
import type { Extension, ZoneScope } from "@hearsay/mesh/extension";
import { headOf, type Message, type RemoteOutcome, readMessage, requestHead } from "./messages.ts";

/** Most open calls of a node, and most running handlers. As many refusals may wait for their connections. */
const MAX_OPEN = 16_384;
/** Most bytes of the requests whose handlers run and of the replies that wait for their connection, together. */
const MAX_HELD_BYTES = 64 * 1024 * 1024;
/** Shortest time between two searches for expired requests: ms. */
const SWEEP_MS = 10;

export type Outcome = RemoteOutcome | "unknown" | "gone" | "old" | "unreachable" | "full" | "lost" | "timed-out";

/** From the program. A call is a request of this node, and a job is one that it has received. */
export type Command =
  | readonly ["call", call: number, value: Uint8Array, to: string, name: string, timeoutMs: number]
  | readonly ["abort", call: number]
  | readonly ["answer", job: string, value: Uint8Array, outcome: RemoteOutcome];

/** To the program. Each `run` needs an `answer`, also after `stop`. */
export type Notice =
  | readonly ["end", call: number, value: Uint8Array, outcome: Outcome]
  | readonly ["run", job: string, value: Uint8Array, from: string, name: string]
  | readonly ["stop", job: string, value: Uint8Array, cause: "aborted" | "timed-out" | "lost"];

interface Call {
  readonly to: string;
  readonly deadline: number;
  readonly frame: Frame;
  readonly isLarge: boolean;
}

interface Job {
  readonly key: string;
  readonly from: string;
  readonly id: number;
  readonly deadline: number;
  bytes: number;
  /** Whether the caller still waits. */
  isWanted: boolean;
}

const ownFrame: Frame = { isSent: true, cancel() {} };

export class Requests implements Extension {
  readonly frameTypes = [requestMessageType];
  /** From now on the node takes no requests. */
  isLeaving = false;
  /** Set while a turn is due after notices. Commands that are added here need no drain of their own. */
  deferred: (readonly Command[])[] | undefined;
  readonly #scope: ZoneScope;
  /** A request's id is this plus its call's number. Random, so that a reply to an earlier process matches no call. */
  readonly #firstId: number;
  readonly #calls = new Map<number, Call>();
  /** Until the handler has ended and its reply is queued. */
  readonly #jobs = new Map<string, Job>();
  /** Replies that wait because their connection's queue is full. */
  readonly #replies = new Map<Job, readonly Uint8Array[]>();
  /** Number of calls and wanted jobs by member. */
  readonly #uses = new Map<string, number>();
  #toSelf: Message[] = [];
  #notices: Notice[] = [];
  #heldBytes = 0;
  #deadline = Number.POSITIVE_INFINITY;

  constructor(scope: ZoneScope) {
    this.#scope = scope;
    this.#firstId = Math.floor(scope.rng.fork("requests").float() * 2 ** 47);
  }

  get isBusy(): boolean {
    return this.#calls.size + this.#jobs.size + (this.deferred?.length ?? 0) > 0;
  }

  /** The new notices. The event `requests` announces them. */
  takeNotices(): Notice[] {
    const notices = this.#notices;
    this.#notices = [];
    return notices;
  }

  carryOut(command: Command, now: number): void {
    if (command[0] === "abort") this.#withdraw(command[1]);
    else if (command[0] === "answer") this.#answer(this.#jobs.get(command[1])!, command[3], command[2]);
    else this.#call(command, now);
  }

  onFrame(from: CapablePeer, body: Uint8Array, now: number): boolean {
    const message = readMessage(body);
    if (message) this.#receive(from.name, message, now);
    return message !== undefined;
  }

  onTurn(now: number): void {
    const { deferred = [] } = this;
    this.deferred = undefined;
    for (const commands of deferred) for (const command of commands) this.carryOut(command, now);
    for (const [job, parts] of this.#replies) if (this.#send(job.from, parts)) this.#release(job);
    if (this.#toSelf.length === 0) return;
    const messages = this.#toSelf;
    this.#toSelf = [];
    for (const message of messages) this.#receive(this.#scope.name, message, now);
  }

  onDisconnect(name: string, cause: Disconnection): void {
    for (const [number, { to, frame }] of this.#calls)
      if (to === name) this.#end(number, frame.isSent ? "lost" : cause === "gone" ? cause : "unreachable");
    for (const job of this.#jobs.values()) if (job.from === name) this.#stop(job, "lost");
  }

  usesConnection(name: string): boolean {
    return this.#uses.has(name);
  }

  nextDeadline(): number {
    return this.#deadline;
  }

  handleTimeout(now: number): void {
    if (now < this.#deadline) return;
    let next = Number.POSITIVE_INFINITY;
    for (const [number, { deadline }] of this.#calls) {
      if (deadline > now) next = Math.min(next, deadline);
      else this.#withdraw(number);
    }
    for (const job of this.#jobs.values()) {
      if (job.deadline > now) next = Math.min(next, job.deadline);
      else this.#stop(job, "timed-out");
    }
    this.#deadline = Math.max(next, now + SWEEP_MS);
  }

  #call([, number, value, to, name, timeoutMs]: Command & { 0: "call" }, now: number): void {
    const refusal = this.#refusal(to);
    const head = requestHead(this.#firstId + number, name, timeoutMs);
    const frame = refusal ? undefined : this.#send(to, [head, value]);
    if (frame) {
      const deadline = now + timeoutMs;
      this.#calls.set(number, { to, deadline, frame, isLarge: head.length + value.length > smallFrameBytes });
      this.#use(to, 1);
      this.#deadline = Math.min(this.#deadline, deadline);
    } else this.#end(number, refusal ?? "full");
  }

  #refusal(to: string): Outcome | undefined {
    const { name, connections, serf } = this.#scope;
    if (to === name || connections.supports(to)) return this.#calls.size < MAX_OPEN ? undefined : "full";
    const status = serf.member(to)?.status;
    if (status === undefined) return "unknown";
    return status === "alive" ? "old" : "gone";
  }

  /** Ends a call whose time is over, or that the program has aborted and forgotten. */
  #withdraw(number: number): void {
    const call = this.#calls.get(number);
    if (!call) return;
    call.frame.cancel();
    this.#end(number, "timed-out");
    // A large request may be partly written. Padding keeps the cancellation from overtaking it.
    const padding = call.isLarge && !call.frame.isSent ? new Uint8Array(smallFrameBytes) : emptyBytes;
    if (call.isLarge || call.frame.isSent) this.#send(call.to, [headOf("cancel", this.#firstId + number), padding]);
  }

  #end(number: number, outcome: Outcome, value: Uint8Array = emptyBytes): void {
    const call = this.#calls.get(number);
    if (call) this.#use(call.to, -1);
    this.#calls.delete(number);
    this.#notify(["end", number, value, outcome]);
  }

  #receive(from: string, message: Message, now: number): void {
    const { kind, id, value } = message;
    if (kind === "request") this.#accept(from, message, now);
    else if (kind === "cancel") this.#stop(this.#jobs.get(`${id} ${from}`), "aborted");
    else if (this.#calls.get(id - this.#firstId)?.to === from) this.#end(id - this.#firstId, kind, value);
  }

  #accept(from: string, { id, name, timeoutMs, value }: Message, now: number): void {
    const key = `${id} ${from}`;
    if (this.#jobs.has(key)) return;
    const isRefused = this.isLeaving || this.#jobs.size >= MAX_OPEN || this.#heldBytes + value.length > MAX_HELD_BYTES;
    const job = { key, from, id, deadline: now + timeoutMs, bytes: isRefused ? 0 : value.length, isWanted: true };
    this.#jobs.set(job.key, job);
    this.#use(from, 1);
    this.#heldBytes += job.bytes;
    this.#deadline = Math.min(this.#deadline, job.deadline);
    if (isRefused) this.#answer(job, this.isLeaving ? "leaving" : "overloaded", emptyBytes);
    else this.#notify(["run", job.key, value, from, name]);
    if (this.#jobs.size <= 2 * MAX_OPEN) return;
    this.#release(job);
    this.#scope.drop("queue-full", undefined);
  }

  #answer(job: Job, outcome: RemoteOutcome, value: Uint8Array): void {
    const parts = [headOf(outcome, job.id), value];
    if (!job.isWanted || this.#send(job.from, parts)) this.#release(job);
    else if (value.length > 0 && this.#heldBytes + value.length - job.bytes > MAX_HELD_BYTES)
      this.#answer(job, "reply-dropped", emptyBytes);
    else {
      this.#heldBytes += value.length - job.bytes;
      job.bytes = value.length;
      this.#replies.set(job, parts);
    }
  }

  /** The caller no longer waits. The job counts towards the limits until its handler has ended. */
  #stop(job: Job | undefined, cause: (Notice & { 0: "stop" })[3]): void {
    if (!job?.isWanted) return;
    job.isWanted = false;
    this.#use(job.from, -1);
    if (this.#replies.has(job)) this.#release(job);
    else this.#notify(["stop", job.key, emptyBytes, cause]);
  }

  #release(job: Job): void {
    if (job.isWanted) this.#use(job.from, -1);
    this.#jobs.delete(job.key);
    this.#replies.delete(job);
    this.#heldBytes -= job.bytes;
  }

  #use(name: string, change: 1 | -1): void {
    const count = (this.#uses.get(name) ?? 0) + change;
    if (count > 0) this.#uses.set(name, count);
    else this.#uses.delete(name);
  }

  /** A frame to this node waits for the end of the turn, so that a loop of such requests does not starve the event loop. */
  #send(to: string, parts: readonly Uint8Array[]): Frame | undefined {
    const { name, connections } = this.#scope;
    if (to !== name) return connections.send(to, parts);
    this.#toSelf.push({ ...readMessage(parts[0]!)!, value: parts[1]! });
    connections.requestTurn();
    return ownFrame;
  }

  #notify(notice: Notice): void {
    if (this.#notices.push(notice) > 1) return;
    this.#scope.emit({ type: "requests" });
    this.deferred ??= [];
    this.#scope.connections.requestTurn();
  }
}
