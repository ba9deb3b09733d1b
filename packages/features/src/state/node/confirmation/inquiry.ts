/**
 * Asks one member about writes until it has them. One question is under way at a time, and the next one takes the writes of all
 * callers since. A question is a request, so the recent writes travel ahead of it, and mostly the first answer confirms them.
 */

import { Alarm } from "@hearsay/node/time/alarm";
import type { TimeSource } from "@hearsay/node/time/scheduler";
import { MAX_IDS, type WriteId } from "./question.ts";

/**
 * The wait before a question is repeated grows by half each time, within these bounds: ms. The first is about one pull on a LAN, and the
 * last limits a lagging member to four questions a second.
 */
const SHORTEST_RETRY_MS = 2;
const LONGEST_RETRY_MS = 250;
/**
 * The time limit of a question doubles with each failure, within these bounds: ms. The first leaves time for relays within the default wait
 * of 5 s. The last suits a busy member.
 */
const FIRST_TIMEOUT_MS = 1000;
const LONGEST_TIMEOUT_MS = 8000;

export interface AwaitedWrite {
  readonly id: WriteId;
  isWanted(): boolean;
  onConfirmed(): void;
}

interface InquiryHost {
  readonly time: TimeSource;
  /** Sends a question, and resolves to the reply. */
  ask(ids: readonly WriteId[], timeoutMs: number, relay: string | undefined): Promise<unknown>;
  /** A third member. Each attempt gets another one. */
  relayFor(attempt: number): string | undefined;
  /** No write is awaited any more. */
  onIdle(): void;
}

export class Inquiry {
  readonly #host: InquiryHost;
  readonly #retry: Alarm;
  #unasked: AwaitedWrite[] = [];
  /** The writes that the member has lacked. They delay no later write. */
  #missing: AwaitedWrite[] = [];
  #isAsking = false;
  #retryMs = SHORTEST_RETRY_MS;
  /** After each second failure, the questions take a relay, because only the direct path may be cut. */
  #failures = 0;

  constructor(host: InquiryHost) {
    this.#host = host;
    this.#retry = new Alarm(host.time);
  }

  add(writes: readonly AwaitedWrite[]): void {
    for (const write of writes) this.#unasked.push(write);
    this.#advance();
  }

  /** Leaves no timer. */
  end(): void {
    this.#unasked = [];
    this.#missing = [];
    this.#retry.clear();
  }

  #advance(): void {
    if (this.#isAsking) return;
    this.#unasked = this.#unasked.filter((write) => write.isWanted());
    if (!this.#retry.isSet) this.#missing = this.#missing.filter((write) => write.isWanted());
    const writes = this.#unasked.splice(0, MAX_IDS);
    if (!this.#retry.isSet) writes.push(...this.#missing.splice(0, MAX_IDS - writes.length));
    if (writes.length > 0) void this.#ask(writes);
    else if (!this.#retry.isSet) this.#host.onIdle();
  }

  async #ask(writes: readonly AwaitedWrite[]): Promise<void> {
    const failures = this.#failures;
    const timeoutMs = Math.min(FIRST_TIMEOUT_MS * 2 ** failures, LONGEST_TIMEOUT_MS);
    const relay = failures % 2 === 1 ? this.#host.relayFor((failures - 1) / 2) : undefined;
    const ids = writes.map(({ id }) => id);
    this.#isAsking = true;
    const reply = await this.#host.ask(ids, timeoutMs, relay).catch(() => undefined);
    if (!Array.isArray(reply)) this.#failures++;
    const missing = new Set(Array.isArray(reply) ? reply : writes.keys());
    for (const [index, write] of writes.entries()) {
      if (!missing.has(index)) write.onConfirmed();
      else if (write.isWanted()) this.#retryLater(write);
    }
    this.#isAsking = false;
    this.#advance();
  }

  #retryLater(write: AwaitedWrite): void {
    this.#missing.push(write);
    if (this.#retry.isSet) return;
    this.#retry.set(this.#retryMs, () => this.#advance());
    this.#retryMs = Math.min(Math.ceil(1.5 * this.#retryMs), LONGEST_RETRY_MS);
  }
}
