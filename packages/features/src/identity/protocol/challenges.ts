/**
 * Challenges: questions to members whose claims lack a proof. A member answers with its present claim, signed together with the
 * nonce of the question, so that an old claim proves nothing. No clock is compared for that.
 *
 * A claim may name a false address. Its subject then gets no question, so each further address in a claim gets one, too.
 */
import { type Endpoint, Lateness } from "@hearsay/core";
import { TokenBucket } from "@hearsay/serf";
import type { ClaimAge } from "./signed-claim.ts";

/** Times of the questions after the first one: ms. */
const repeatAfterMs = [250, 1000, 3000] as const;
/** The member has not answered: ms after the first question. */
const giveUpAfterMs = 5000;
/** A timer that is later than this shows a pause of this process: ms. */
const pausedMs = 1000;
/**
 * Most names with an open challenge. A claim about another one is refused; later exchanges repeat it. The claims of one sender may
 * take as many places as are free: if it makes claims about invented names, half of the places are left for real ones.
 */
const maxOpen = 2048;
/** Addresses that are asked again. */
const maxAddresses = 4;
/** Limit for first questions, which any peer can cause: messages per second, and at once. */
const perSecond = 1000;

interface Challenge {
  /** Address of the sender of the claim. Undefined if this node has asked for it. */
  readonly source: string | undefined;
  readonly nonce: Uint8Array;
  /** The newest address last. */
  readonly to: Endpoint[];
  /** The claim to be proven. */
  wanted: Pick<ClaimAge, "kind" | "incarnation">;
  startedAt: number;
  asked: number;
  /** A process has answered, and was refused. */
  isRefused?: boolean;
  nextAt: number;
}

export class Challenges {
  readonly #open = new Map<string, Challenge>();
  readonly #lateness: Lateness;
  readonly #newNonce: () => Uint8Array;
  readonly #ask: (to: Endpoint, name: string, nonce: Uint8Array) => void;
  readonly #onSilent: (name: string, isRefused: boolean) => void;
  /** Number of open challenges by source. */
  readonly #bySource = new Map<string | undefined, number>();
  readonly #budget = new TokenBucket(perSecond, perSecond);
  /** No question is due earlier. */
  #nextAt = Number.POSITIVE_INFINITY;

  /** @param onSilent no answer has proven the claim */
  constructor(
    newNonce: () => Uint8Array,
    ask: (to: Endpoint, name: string, nonce: Uint8Array) => void,
    onSilent: (name: string, isRefused: boolean) => void,
    lateness = new Lateness(),
  ) {
    this.#lateness = lateness;
    this.#newNonce = newNonce;
    this.#ask = ask;
    this.#onSilent = onSilent;
  }

  /**
   * Asks a member, unless its proof arrives within `delayMs`.
   * @param wanted the claim that lacks a proof
   * @param source address of the sender of the claim. Undefined if this node has asked for it
   */
  start(
    name: string,
    to: Endpoint,
    wanted: Challenge["wanted"],
    delayMs: number,
    source: string | undefined,
    now: number,
  ): void {
    const known = this.#open.get(name);
    if (known === undefined) {
      const count = this.#bySource.get(source) ?? 0;
      const free = maxOpen - this.#open.size;
      if (free <= (source === undefined ? 0 : count)) return;
      this.#bySource.set(source, count + 1);
      const nextAt = now + delayMs;
      this.#nextAt = Math.min(this.#nextAt, nextAt);
      this.#open.set(name, { source, nonce: this.#newNonce(), to: [to], wanted, startedAt: nextAt, asked: 0, nextAt });
      return;
    }
    if (wanted.incarnation > known.wanted.incarnation) known.wanted = wanted;
    if (known.to.some(({ address, port }) => address === to.address && port === to.port)) return;
    known.to.push(to);
    if (known.to.length > maxAddresses) known.to.shift();
    if (known.asked > 0 && this.#budget.takeFor(source, now)) this.#ask(to, name, known.nonce);
  }

  /**
   * The claim to be proven by an answer with this nonce; undefined if there is none. The challenge goes on until `drop`: a
   * process that falsely claims the name gets the nonce, too, and may answer first.
   */
  wantedBy(name: string, nonce: Uint8Array): Challenge["wanted"] | undefined {
    const known = this.#open.get(name);
    return known?.nonce.every((byte, i) => byte === nonce[i]) ? known.wanted : undefined;
  }

  /** The member has proven a claim in another way: ends the challenge if no newer one lacks a proof. */
  onProven(name: string, { kind, incarnation }: ClaimAge): void {
    const wanted = this.#open.get(name)?.wanted;
    if (wanted?.kind === "alive" ? wanted.incarnation <= incarnation : kind === "left") this.drop(name);
  }

  /** A process has answered, and was refused. The challenge goes on. */
  onRefused(name: string): void {
    const known = this.#open.get(name);
    if (known) known.isRefused = true;
  }

  /** Ends a challenge. */
  drop(name: string): void {
    const known = this.#open.get(name);
    if (known === undefined) return;
    const { source } = known;
    this.#open.delete(name);
    const count = this.#bySource.get(source)! - 1;
    if (count > 0) this.#bySource.set(source, count);
    else this.#bySource.delete(source);
  }

  nextDeadline(): number {
    return this.#nextAt;
  }

  handleTimeout(now: number): void {
    if (now < this.#nextAt) return;
    for (const [name, challenge] of this.#open) {
      if (now < challenge.nextAt) continue;
      // An answer may be unread after a pause, so the questions begin anew.
      if (this.#lateness.isPause(challenge.nextAt, now, pausedMs)) [challenge.startedAt, challenge.asked] = [now, 0];
      const { to, nonce, startedAt, source } = challenge;
      if (now >= startedAt + giveUpAfterMs) {
        if (this.#lateness.hasUnread || now < startedAt + giveUpAfterMs + this.#lateness.allowanceMs(now)) {
          challenge.nextAt = now + pausedMs;
          continue;
        }
        this.drop(name);
        this.#onSilent(name, challenge.isRefused === true);
        continue;
      }
      for (const endpoint of to)
        if (challenge.asked > 0 || this.#budget.takeFor(source, now)) this.#ask(endpoint, name, nonce);
      challenge.nextAt = startedAt + (repeatAfterMs[challenge.asked] ?? giveUpAfterMs);
      challenge.asked++;
    }
    let next = Number.POSITIVE_INFINITY;
    for (const { nextAt } of this.#open.values()) if (nextAt < next) next = nextAt;
    this.#nextAt = next;
  }
}
