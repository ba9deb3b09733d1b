/**
 * Asks one member about writes until it has them. One question is under way at a time, and the next one takes the writes of all
 * callers since. Only a backlog of full questions is sent in parallel. A question is a request, so the recent writes travel ahead of it, and mostly the first answer confirms them.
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
/** Each full question that is answered within this time allows one more in parallel: ms. On a thin link, more would exceed their time limit. */
const QUICK_ANSWER_MS = FIRST_TIMEOUT_MS / 3;
/** Most questions under way. They hold half of the default limit of shared keys. */
const MAX_QUESTIONS = 32;

export interface AwaitedWrite {
  readonly id: WriteId;
  isWanted(): boolean;
  onConfirmed(): void;
}

interface InquiryHost {
  readonly time: TimeSource;
  /** Whether callers ask about the same writes again. The inquiry then remembers the confirmed ones. */
  readonly repeatsWrites: boolean;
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
  /** The ids of the confirmed writes, as JSON. Only with `repeatsWrites`. */
  readonly #confirmed: Set<string> | undefined;
  /** The number of questions under way, and its limit. */
  #asking = 0;
  #mostAsking = 1;
  #retryMs = SHORTEST_RETRY_MS;
  /** After each second failure, the questions take a relay, because only the direct path may be cut. */
  #failures = 0;

  constructor(host: InquiryHost) {
    this.#host = host;
    this.#retry = new Alarm(host.time);
    this.#confirmed = host.repeatsWrites ? new Set() : undefined;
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
    if (this.#asking > 0 && (this.#asking >= this.#mostAsking || this.#unasked.length < MAX_IDS)) return;
    this.#unasked = this.#unasked.filter((write) => write.isWanted());
    if (!this.#retry.isSet) this.#missing = this.#missing.filter((write) => write.isWanted());
    const writes = this.#unasked.splice(0, MAX_IDS);
    if (!this.#retry.isSet) writes.push(...this.#missing.splice(0, MAX_IDS - writes.length));
    if (writes.length > 0) {
      void this.#check(writes);
      this.#advance();
    } else if (this.#asking === 0 && !this.#retry.isSet) this.#host.onIdle();
  }

  async #check(writes: readonly AwaitedWrite[]): Promise<void> {
    this.#asking++;
    const missing = await this.#missingOf(writes.filter(({ id }) => !this.#confirmed?.has(JSON.stringify(id))));
    for (const write of writes) {
      if (!missing.has(write)) {
        this.#confirmed?.add(JSON.stringify(write.id));
        write.onConfirmed();
      } else if (write.isWanted()) this.#retryLater(write);
    }
    this.#asking--;
    this.#advance();
  }

  /** Asks the member. Without an answer, all writes count as missing. */
  async #missingOf(writes: readonly AwaitedWrite[]): Promise<ReadonlySet<AwaitedWrite | undefined>> {
    if (writes.length === 0) return new Set();
    const { time, ask, relayFor } = this.#host;
    const failures = this.#failures;
    const timeoutMs = Math.min(FIRST_TIMEOUT_MS * 2 ** failures, LONGEST_TIMEOUT_MS);
    const relay = failures % 2 === 1 ? relayFor((failures - 1) / 2) : undefined;
    const ids = writes.map(({ id }) => id);
    const askedAt = time.now();
    const reply = await ask(ids, timeoutMs, relay).catch(() => undefined);
    if (!Array.isArray(reply)) {
      this.#failures = Math.max(this.#failures, failures + 1);
      this.#mostAsking = 1;
      return new Set(writes);
    }
    // A member that lacks writes needs its link for their transfer.
    if (reply.length > 0 || time.now() > askedAt + QUICK_ANSWER_MS) this.#mostAsking = 1;
    else if (ids.length === MAX_IDS) this.#mostAsking = Math.min(this.#mostAsking + 1, MAX_QUESTIONS);
    return new Set(reply.map((index) => writes[index]));
  }

  #retryLater(write: AwaitedWrite): void {
    this.#missing.push(write);
    if (this.#retry.isSet) return;
    this.#retry.set(this.#retryMs, () => this.#advance());
    this.#retryMs = Math.min(Math.ceil(1.5 * this.#retryMs), LONGEST_RETRY_MS);
  }
}
