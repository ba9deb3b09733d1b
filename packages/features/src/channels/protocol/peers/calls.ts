/** Idempotent calls to other members. Each member has a window of open calls, which are repeated with exponential backoff. */
import type { Silences } from "@hearsay/mesh/peers/silences";
import type { Call, CallMessage, Reply } from "./call-messages.ts";
import type { Transport } from "./transport.ts";

/** Open calls to a member without and with a connection. A repetition has the smaller number. */
const packetWindow = 16;
const frameWindow = 256;
/** Most calls that wait for the window of one member. Further calls fail. */
const maxWaiting = 65_536;
/** Shortest and longest time without a reply before calls are repeated: ms. */
const firstRetryMs = 200;
const lastRetryMs = 5000;
/** Longest wait of a call with `silenceTimeoutMs` for a member that sends other bytes, but no reply: ms. */
const limitMs = 30_000;

interface Task {
  /** The call fails when the member has been silent for this time: ms. Default: only when the member fails. */
  readonly silenceTimeoutMs?: number | undefined;
  make(now: number): Call;
  /** @param reply undefined if the call has failed */
  done?(reply: Reply | undefined, now: number): void;
}

interface Line {
  /** By id, in order. */
  readonly waiting: Map<number, Task>;
  readonly open: Map<number, Task>;
  /** The time of the last reply, or of the first call: ms. */
  repliedAt: number;
  retryAt: number;
}

export class Calls {
  nextDeadline = Number.POSITIVE_INFINITY;
  readonly #transport: Transport;
  readonly #silences: Silences;
  readonly #generation: number;
  readonly #lines = new Map<string, Line>();
  readonly #takesCalls: (name: string) => boolean;
  #lastId = 0;

  constructor(transport: Transport, silences: Silences, generation: number, takesCalls: (name: string) => boolean) {
    this.#takesCalls = takesCalls;
    this.#transport = transport;
    this.#silences = silences;
    this.#generation = generation;
  }

  add(to: string, task: Task, now: number): void {
    const retryAt = now + firstRetryMs;
    const line = this.#lines.get(to) ?? { waiting: new Map(), open: new Map(), repliedAt: now, retryAt };
    this.#lines.set(to, line);
    if (line.waiting.size < maxWaiting) line.waiting.set(++this.#lastId, task);
    else task.done?.(undefined, now);
    this.#fill(to, line, now);
  }

  onReply(from: string, reply: CallMessage & Reply, now: number): void {
    const [id, generation] = reply.head;
    const line = this.#lines.get(from);
    const task = line?.open.get(id);
    if (!line || !task || generation !== this.#generation) return;
    line.open.delete(id);
    line.repliedAt = now;
    line.retryAt = now + firstRetryMs;
    task.done?.(reply, now);
    this.#fill(from, line, now);
  }

  onPeerGone(name: string, now: number): void {
    const line = this.#lines.get(name);
    this.#lines.delete(name);
    for (const [, task] of line ? [...line.open, ...line.waiting] : []) task.done?.(undefined, now);
  }

  handleTimeout(now: number): void {
    this.nextDeadline = Number.POSITIVE_INFINITY;
    for (const [name, line] of this.#lines) {
      // The member may have failed before a call was added.
      if (!this.#takesCalls(name)) {
        this.onPeerGone(name, now);
        continue;
      }
      if (now >= line.retryAt) this.#retry(name, line, now);
      this.#fill(name, line, now);
    }
  }

  #retry(name: string, line: Line, now: number): void {
    const waitedMs = this.#silences.waitedMs(line.repliedAt, now);
    const silentMs = waitedMs >= limitMs ? waitedMs : this.#silences.silentMs(name, now);
    line.retryAt = now + Math.min(lastRetryMs, firstRetryMs + waitedMs);
    for (const tasks of [line.waiting, line.open])
      for (const [id, { silenceTimeoutMs, done }] of [...tasks])
        if (silenceTimeoutMs !== undefined && silentMs >= silenceTimeoutMs && tasks.delete(id)) done?.(undefined, now);
    for (const [id, task] of [...line.open].slice(0, packetWindow)) this.#send(name, id, task, false, now);
  }

  #fill(to: string, { waiting, open, retryAt }: Line, now: number): void {
    const window = this.#transport.isOpen(to) ? frameWindow : packetWindow;
    for (const [id, task] of waiting) {
      if (open.size >= window) break;
      waiting.delete(id);
      open.set(id, task);
      this.#send(to, id, task, true, now);
    }
    if (open.size === 0) this.#lines.delete(to);
    else this.nextDeadline = Math.min(this.nextDeadline, retryAt);
  }

  #send(to: string, id: number, task: Task, isFirst: boolean, now: number): void {
    const call = task.make(now);
    // A failed connection causes comparisons, so these open none.
    const connects = isFirst && call.type !== "compare" && this.#transport.reaches(to);
    if (task.silenceTimeoutMs !== undefined) this.#silences.expect(to, now);
    this.#transport.send(to, { head: [id, this.#generation, Math.max(0, Math.ceil(now))], ...call }, connects);
  }
}
