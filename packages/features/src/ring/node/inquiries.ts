/** Sends the questions of a hand-over, and repeats them. After a failure a third member relays them, which gets around a cut pair. */

import { revisionOf } from "@hearsay/mesh/capabilities";
import { onAbort } from "@hearsay/node/api/on-abort";
import { pause } from "@hearsay/node/time/pause";
import { type HandOverHost, LIMIT_MS } from "./hand-over-contract.ts";
import {
  type Answer,
  checkAnswer,
  handOverHandler,
  isPassing,
  noticeRevision,
  type Question,
} from "./hand-over-messages.ts";

/** First and longest time limit of a question: ms. */
const FIRST_TIMEOUT_MS = 1000;
const LONGEST_TIMEOUT_MS = 4000;
/** The pause before the next question: ms. It is the longest if news is expected, and otherwise a tenth of the elapsed wait. */
const SHORTEST_PAUSE_MS = 20;
const LONGEST_PAUSE_MS = 500;
/** A member that lacks this node's latest mark after this time has missed its gossip: ms. */
const GOSSIP_MS = 1000;
/** The limit for a member that answers, but whose member list differs. It allows for two push/pulls: ms. */
const DISAGREEMENT_MS = 60_000;

/** Resolves to undefined after any failure. */
export function ask(host: HandOverHost, question: Question, timeoutMs: number, via = question.to) {
  const reply = host.requests.request(via, handOverHandler, question, { timeoutMs });
  return reply.then((value) => host.decode(() => checkAnswer(value))).catch(() => undefined);
}

interface Inquirer {
  isNeeded(): boolean;
  question(): Question;
  onAnswer(answer: Answer): void;
  /** Whether the answer lists a holder that this node does not know yet. */
  awaitsGossip(answer: Answer): boolean;
}

/** The questions to one member. */
export class Inquiry {
  /** The answer to the last question that has ended. */
  answer: Answer | undefined;
  readonly #host: HandOverHost;
  readonly #inquirer: Inquirer;
  #sleep = new AbortController();

  constructor(host: HandOverHost, inquirer: Inquirer) {
    this.#host = host;
    this.#inquirer = inquirer;
  }

  /** Ends the pause after the present question. */
  wake(): void {
    // The default reason is an error with a stack trace.
    this.#sleep.abort(null);
  }

  /** Asks while an answer is needed. Resolves to false if the member is silent for `LIMIT_MS`, or disagrees for too long. */
  async run(): Promise<boolean> {
    const { ended, node } = this.#host;
    const { time } = node.scheduler;
    const beganAt = time.now();
    let endsAt = beganAt + LIMIT_MS;
    let agreedAt = beganAt;
    let failures = 0;
    let relay: string | undefined;
    while (!ended.aborted && this.#inquirer.isNeeded()) {
      const timeoutMs = Math.min(FIRST_TIMEOUT_MS * (1 + (failures >> 1)), LONGEST_TIMEOUT_MS, endsAt - time.now());
      if (timeoutMs < 1) return false;
      const question = this.#inquirer.question();
      const { from, to } = question;
      this.#sleep = new AbortController();
      const answer = await ask(this.#host, question, timeoutMs, relay);
      this.answer = answer;
      if (answer) this.#inquirer.onAnswer(answer);
      else if (++failures % 2 === 0) relay = undefined;
      else relay = this.#host.arbitersOf(`${from} ${failures}`).find((name) => name !== from && name !== to);
      const isBehind = answer && !ended.aborted && (answer.incarnation ?? 0) < node.member(from)!.incarnation;
      if (isBehind && time.now() > beganAt + GOSSIP_MS) this.#host.announceTo(to);
      if (answer?.standing?.state === "releasing") agreedAt = time.now();
      if (answer) endsAt = Math.min(time.now() + LIMIT_MS, agreedAt + DISAGREEMENT_MS);
      if (ended.aborted || !this.#inquirer.isNeeded()) break;
      const backoffMs = Math.min(Math.max(SHORTEST_PAUSE_MS, (time.now() - beganAt) / 10), LONGEST_PAUSE_MS);
      const stopListening = onAbort(ended, () => this.wake());
      await pause(time, this.#expectsNews(to, relay) ? LONGEST_PAUSE_MS : Math.ceil(backoffMs), this.#sleep.signal);
      stopListening();
    }
    return true;
  }

  /** Whether this node learns of the next change without asking: by the member's notice, or by gossip. */
  #expectsNews(member: string, relay: string | undefined): boolean {
    if (!this.answer) return false;
    const { isSeen, standing } = this.answer;
    // No notice reports that the member has seen this node's mark or refutation.
    if (!isSeen && standing?.state !== "unaware") return false;
    if (!standing || !isPassing(standing.state)) return this.#inquirer.awaitsGossip(this.answer);
    return relay === undefined && revisionOf(this.#host.node.member(member)?.reservedTags ?? {}) >= noticeRevision;
  }
}
