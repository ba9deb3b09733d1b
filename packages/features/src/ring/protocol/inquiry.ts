/**
 * The retries of the questions to one member. After a failure a third member relays them, which gets around a cut pair.
 * All times are monotonic ms.
 */

import type { Ask, Shared } from "./contract.ts";
import {
  DISAGREEMENT_MS,
  FIRST_TIMEOUT_MS,
  GOSSIP_MS,
  LONGEST_RETRY_MS,
  LONGEST_TIMEOUT_MS,
  SHORTEST_RETRY_MS,
  SILENCE_MS,
} from "./limits.ts";
import { type Answer, isPassing, type Question } from "./messages.ts";

/** A member's term, even if the member has failed or left. */
export const termOf = ({ view }: Shared, name: string): string | undefined =>
  view.holders.terms.get(name) ?? view.member(name)?.term;

/** Whether a peer lists a holder that gossip has not brought to this node. */
export const lacksAny = (shared: Shared, holders: Answer["holders"]): boolean =>
  holders.some(([name]) => termOf(shared, name) === undefined);

export class Inquiry {
  /** The question that is under way. */
  pending: Ask | undefined;
  /** The answer to the last question that has ended. */
  answer: Answer | undefined;
  readonly #s: Shared;
  readonly #member: string;
  readonly #beganAt: number;
  #agreedAt: number;
  #endsAt: number;
  #retryAt: number;
  #failures = 0;
  #relay: string | undefined;

  constructor(shared: Shared, member: string) {
    this.#s = shared;
    this.#member = member;
    this.#beganAt = this.#agreedAt = this.#retryAt = shared.now;
    this.#endsAt = shared.now + SILENCE_MS;
  }

  /** The time of the next question. */
  get dueAt(): number {
    return this.pending ? Number.POSITIVE_INFINITY : this.#retryAt;
  }

  /** Whether the member has been silent, or has disagreed, for too long. */
  get isOver(): boolean {
    return this.#endsAt - this.#s.now < 1;
  }

  /** Makes the next question due as soon as none is under way. */
  wake(): void {
    this.#retryAt = this.#s.now;
  }

  ask(question: Question, returnsFrom: string | undefined): void {
    const backoffMs = FIRST_TIMEOUT_MS * (1 + (this.#failures >> 1));
    const timeoutMs = Math.min(backoffMs, LONGEST_TIMEOUT_MS, this.#endsAt - this.#s.now);
    this.pending = { type: "ask", question, via: this.#relay ?? this.#member, timeoutMs, returnsFrom };
    this.#retryAt = Number.POSITIVE_INFINITY;
    this.#s.emit(this.pending);
  }

  /** @param answer undefined after a failure */
  onEnd(answer: Answer | undefined): void {
    const { now } = this.#s;
    this.pending = undefined;
    this.answer = answer;
    if (answer) this.#onAnswer(answer);
    else this.#onFailure();
    const backoffMs = Math.min(Math.max(SHORTEST_RETRY_MS, (now - this.#beganAt) / 10), LONGEST_RETRY_MS);
    const waitMs = answer && this.#expectsNews(answer) ? LONGEST_RETRY_MS : Math.ceil(backoffMs);
    this.#retryAt = Math.min(this.#retryAt, now + waitMs);
  }

  #onAnswer({ incarnation, standing }: Answer): void {
    const { now, view, name } = this.#s;
    if (now > this.#beganAt + GOSSIP_MS && incarnation < view.member(name)!.incarnation)
      this.#s.emit({ type: "tell", member: this.#member });
    if (standing?.state === "releasing") this.#agreedAt = now;
    this.#endsAt = Math.min(now + SILENCE_MS, this.#agreedAt + DISAGREEMENT_MS);
  }

  #onFailure(): void {
    const { view, name } = this.#s;
    const relays = ++this.#failures % 2 === 0 ? [] : view.arbitersOf(`${name} ${this.#failures}`);
    this.#relay = relays.find((relay) => relay !== name && relay !== this.#member);
  }

  /** Whether this node learns of the next change without asking: by the member's notice, or by gossip. */
  #expectsNews({ isSeen, standing, holders }: Answer): boolean {
    // No notice reports that the member has seen this node's mark or refutation.
    if (!isSeen && standing?.state !== "unaware") return false;
    if (!standing || !isPassing(standing.state)) return lacksAny(this.#s, holders);
    return this.#relay === undefined;
  }
}
