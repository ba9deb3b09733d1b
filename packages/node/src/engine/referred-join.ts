/**
 * While a seed keeps a join waiting, asks it for a referral (`mesh/src/referrals.ts`), and makes a whole join at that member. The seed
 * may read a question long after the join has timed out. So a question outlasts its join, and the next join uses the answer.
 */

import { randomInt } from "node:crypto";
import { setMaxListeners } from "node:events";
import { type Endpoint, formatEndpoint, type Swim } from "@hearsay/core";
import { decodeReferral, type Referral } from "@hearsay/mesh/referrals";
import { onAbort } from "../api/on-abort.ts";
import { pause } from "../time/pause.ts";
import type { JoinFailure } from "./join-failure.ts";
import type { ReturnPathHost } from "./return-path.ts";

/** Pause before a question: probe timeouts. It doubles with each unanswered one, because all joiners ask the same seed. */
const PAUSE = 2;
const MAX_DOUBLINGS = 5;
/** A busy process also waits this many of its own turns for an answer. A seed that is as busy reads 1,000 questions in that time. */
const TURNS = 32;
/** Most seeds with a question. DNS could return new addresses each time. */
const MAX_QUESTIONS = 64;
/** The address in an older referral may belong to another pool by now: ms. */
const KEPT_MS = 300_000;

export interface ReferralHost extends ReturnPathHost {
  readonly swim: Swim;
  /** A referral has arrived between two joins. */
  joinSoon(): void;
}

/** Resolves to the failure, or to undefined after a success. */
type Join = (to: Endpoint) => Promise<JoinFailure | undefined>;

interface Question {
  readonly seqNo: number;
  askedAt: number;
  unanswered: number;
  /** The seed's answer, until a join takes it. */
  referral?: (Referral & { readonly at: number }) | undefined;
  /** Tells the latest running join of an answer. */
  follow?: (() => void) | undefined;
}

export class ReferredJoins {
  readonly #host: ReferralHost;
  /** Key: address of the seed. */
  readonly #questions = new Map<string, Question>();
  #isFollowing = false;
  /** The seed of the latest referral, until this node has announced itself there. */
  #referrer: Endpoint | undefined;

  constructor(host: ReferralHost) {
    this.#host = host;
    setMaxListeners(0, host.signal);
  }

  /** Resolves to the result of the join at the seed, unless the join at another member succeeds first. */
  async join(seed: Endpoint, join: Join): Promise<JoinFailure | undefined> {
    const { swim, signal } = this.#host;
    if (swim.aliveCount > 1) return join(seed);
    const question = this.#questionTo(formatEndpoint(seed));
    const ended = new AbortController();
    const stopListening = onAbort(signal, () => ended.abort());
    let follow: Question["follow"];
    try {
      return await new Promise((resolve, reject) => {
        let followed = Promise.resolve();
        follow = question.follow = () => {
          if (this.#isWanted) followed = this.#follow(question, join, () => resolve(undefined)).catch(reject);
        };
        join(seed).then(
          (error) => (error === undefined ? resolve(error) : followed.then(() => resolve(error))),
          reject,
        );
        follow();
        this.#ask(seed, question, ended.signal).catch(reject);
      });
    } finally {
      ended.abort();
      stopListening();
      if (question.follow === follow) question.follow = undefined;
    }
  }

  /** Call for each new member. The seed learns of all nodes that it has referred, so that the others can pull one whole list. */
  onMember({ address, port }: Endpoint): void {
    const seed = this.#referrer;
    if (seed?.port !== port || seed.address !== address) return;
    this.#referrer = undefined;
    this.#host.run(() => this.#host.swim.sendAlive(seed));
  }

  get #isWanted(): boolean {
    return !this.#isFollowing && this.#host.swim.aliveCount <= 1;
  }

  #questionTo(seed: string): Question {
    const known = this.#questions.get(seed);
    if (known) return known;
    if (this.#questions.size === MAX_QUESTIONS) {
      for (const { seqNo } of this.#questions.values()) this.#host.swim.forgetPing(seqNo);
      this.#questions.clear();
    }
    const question = { seqNo: randomInt(2 ** 31, 2 ** 32), askedAt: Number.NEGATIVE_INFINITY, unanswered: 0 };
    this.#questions.set(seed, question);
    return question;
  }

  async #ask(seed: Endpoint, question: Question, ended: AbortSignal): Promise<void> {
    const { swim, time, probeTimeoutMs, run } = this.#host;
    const pauseMs = PAUSE * probeTimeoutMs;
    const onAck = (payload: Uint8Array | null) => this.#onAnswer(question, decodeReferral(payload));
    for (await pause(time, pauseMs, ended); !ended.aborted; await pause(time, pauseMs, ended)) {
      const { seqNo, askedAt, unanswered } = question;
      const waitMs = pauseMs * 2 ** Math.min(unanswered, MAX_DOUBLINGS) + TURNS * swim.lateness.ms(time.now());
      if (!this.#isWanted || (unanswered > 0 && time.now() < askedAt + waitMs)) continue;
      question.askedAt = time.now();
      question.unanswered++;
      run((now) => swim.pingFrom({ seqNo, addr: swim.local().addr, onAck }, seed, "", now));
    }
  }

  #onAnswer(question: Question, referral: Referral | undefined): void {
    if (question.unanswered === 0) return;
    question.unanswered = 0;
    if (!referral || !this.#isWanted) return;
    question.referral = { ...referral, at: this.#host.time.now() };
    // The protocol machine makes this call, and is not reentrant.
    queueMicrotask(() => (question.follow ?? this.#host.joinSoon)());
  }

  async #follow(question: Question, join: Join, onJoined: () => void): Promise<void> {
    const { referral } = question;
    if (!referral || this.#host.time.now() - referral.at > KEPT_MS) return;
    question.referral = undefined;
    this.#isFollowing = true;
    this.#referrer = referral.seed;
    try {
      // A member that has not received the seed's list yet would make the pool seem smaller, and without its data.
      if ((await join(referral.member)) === undefined && isListed(this.#host.swim, referral.seed)) onJoined();
    } finally {
      this.#isFollowing = false;
    }
  }
}

function isListed(swim: Swim, at: Endpoint): boolean {
  const text = formatEndpoint(at);
  return swim.members().some(({ endpoint }) => formatEndpoint(endpoint) === text);
}
