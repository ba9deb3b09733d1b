/**
 * Limits how long new subscriptions wait for each member: less than a second in any minute, for all of them together. A member that
 * has used up its time names its starts after `ready`. All times are monotonic ms.
 */
import type { Silences } from "@hearsay/mesh/peers/silences";

const windowMs = 60_000;
/** A member's time in one window. It covers two repeated questions. */
const budgetMs = 700;
/** Up to this total, a member whose last answer was prompt still gets the time for a prompt answer. */
const limitMs = 900;
/** An answer is prompt, and costs its member no time, within this time plus two of the pool's shortest round trips. */
const promptMs = 50;
const maxRoundTripMs = 150;
/** Shortest time between two checks of a wait. A wait does not advance while input is unread. */
const checkMs = 10;

class Account {
  /** The time of the first question since the member's last answer. */
  askedAt: number | undefined;
  /** Set from the moment at which a subscription first waits for that answer. */
  wait: { readonly since: number; readonly limitMs: number } | undefined;
  wasPrompt = true;
  spent: { readonly at: number; readonly ms: number }[] = [];
}

export class Delays {
  readonly #silences: Silences;
  readonly #accounts = new Map<string, Account>();
  #roundTripMs = maxRoundTripMs;

  constructor(silences: Silences) {
    this.#silences = silences;
  }

  get #promptMs(): number {
    return promptMs + 2 * this.#roundTripMs;
  }

  onQuestion(name: string, now: number): void {
    this.#account(name).askedAt ??= now;
    this.#silences.expect(name, now);
  }

  onAnswer(name: string, now: number): void {
    const account = this.#accounts.get(name);
    if (account?.askedAt !== undefined) {
      this.#roundTripMs = Math.min(this.#roundTripMs, now - account.askedAt);
      account.wasPrompt = this.#silences.waitedMs(account.askedAt, now) <= this.#promptMs;
    }
    this.endWait(name, now);
  }

  /** The member has answered or failed. */
  endWait(name: string, now: number): void {
    this.#silences.end(name);
    const account = this.#accounts.get(name);
    if (!account) return;
    const { wait } = account;
    account.askedAt = undefined;
    account.wait = undefined;
    if (!wait?.limitMs) return;
    const waitedMs = this.#silences.waitedMs(wait.since, now);
    const ms = Math.min(waitedMs, wait.limitMs);
    if (waitedMs > this.#promptMs) account.spent.push({ at: wait.since + ms, ms });
  }

  /** The member's process has ended. */
  forget(name: string): void {
    this.#accounts.delete(name);
    this.#silences.end(name);
  }

  /** A subscription lacks the member's answer. Returns the time of the next check; undefined if the member has no time left. */
  waitFor(name: string, now: number): number | undefined {
    const account = this.#account(name);
    account.wait ??= { since: now, limitMs: this.#limitOf(name, account, now) };
    const leftMs = account.wait.limitMs - this.#silences.waitedMs(account.wait.since, now);
    return leftMs >= 1 ? now + Math.max(checkMs, leftMs) : undefined;
  }

  #limitOf(name: string, account: Account, now: number): number {
    account.spent = account.spent.filter(({ at }) => at > now - windowMs);
    const spentMs = account.spent.reduce((sum, { ms }) => sum + ms, 0);
    const mayBePrompt = account.wasPrompt && spentMs + this.#promptMs <= limitMs;
    return Math.max(budgetMs - spentMs - this.#silences.silentMs(name, now), mayBePrompt ? this.#promptMs : 0);
  }

  #account(name: string): Account {
    if (!this.#accounts.has(name)) this.#accounts.set(name, new Account());
    return this.#accounts.get(name)!;
  }
}
