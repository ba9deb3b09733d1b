/**
 * The delivery of this node's `OwnList` to one peer, by stop-and-wait: a batch is repeated until the peer answers it.
 *
 *     state     condition                                  next
 *     idle      no tries, and not `isBehind`               due: after a change of the list, `ask`, or a peer that lacks changes
 *     due       no tries, and `isBehind`                   waiting: `onSent`
 *     waiting   tries; the batch is repeated at `sendAt`   idle or due: `onAnswer`, `stop`, `onReturn`. late: `onLateAnswer`
 *     late      a `Margin`; the batch is repeated with it  idle or due: `onAnswer`, `onReturn`
 *
 * The directory also sends a batch in the state `idle`, to ask for a list that it lacks.
 */
import { answerMs, greetEveryMs, greetLaterMs, lateMs } from "./handshakes.ts";
import type { Listed } from "./list-messages.ts";
import { Margin } from "./margin.ts";

/** Time that a member gets for each member of the pool to answer a list, when all members begin to use channels together: ms. */
const crossingMs = 1;
/** Most processes of one member whose answers are remembered. */
const maxAnswers = 16;

/** A process that has answered the announcement of a subscription. */
export interface Answer {
  /** Generation of its first messages since then. */
  readonly generation: number;
  /** Since when this node knows the process: ms. */
  readonly knownAt: number;
  /** Whether it has answered soon after its name appeared, so that this node has not missed an earlier process of that name. */
  readonly isFirst: boolean;
}

export class ListDelivery {
  /** Up to which version the peer has this node's list. */
  cursor = 0;
  /** By process, the oldest first: up to which version the peer has answered. */
  #answers: (Answer & { readonly version: number })[] = [];
  /** Whether the peer has sent a list, and so keeps the lists of other members. */
  isUser = false;
  /** Whether the peer must answer even if it has all changes. */
  #isAsked = true;
  /** Batches sent since the last answer. */
  #tries = 0;
  /** When the next batch is due: ms. */
  sendAt = 0;
  /** Set while the answers are late. */
  #margin: Margin | undefined;

  /** The time that is added to the age of each announced subscription: ms. */
  get marginMs(): number {
    return this.#margin?.ms ?? 0;
  }

  /** Whether the unanswered batches span over `lateMs`. */
  get isOverdue(): boolean {
    return this.#tries * greetEveryMs > lateMs;
  }

  /** Whether the peer lacks changes or owes an answer. */
  isBehind(latest: number): boolean {
    return this.#isAsked || this.cursor < latest;
  }

  /** The first process of the peer that has answered this version. */
  answerOf(version: number): Answer | undefined {
    return this.#answers.find((answer) => answer.version >= version);
  }

  /** The round-trip time of a batch that is answered now, without the margin that the batch had: ms. */
  delayMs(sentAt: number, now: number): number {
    const margin = this.#margin;
    return now - sentAt - (margin && sentAt >= margin.since ? margin.ms : 0);
  }

  /** Demands an answer, even if the peer has all changes. */
  ask(): void {
    this.#isAsked = true;
  }

  /** Makes a batch due at once, unless one is under way. */
  start(now: number): void {
    if (this.#tries === 0) this.sendAt = now;
  }

  /** No answer is awaited any more. */
  stop(): void {
    this.#tries = 0;
  }

  onSent(now: number): void {
    this.sendAt = now + (++this.#tries * greetEveryMs <= answerMs ? greetEveryMs : greetLaterMs);
  }

  /** The peer is new, or alive again. */
  onReturn(): void {
    this.#margin = undefined;
    this.#tries = 0;
  }

  /** The peer's new process has nothing of this node's list. */
  onRestart(): void {
    this.cursor = 0;
    this.isUser = false;
  }

  /**
   * The peer has sent a batch of its own list.
   * @param has up to which version the peer says that it has this node's list
   * @param peers the number of members in the directory
   */
  onList(has: number, peers: number, now: number): void {
    // The peer has just begun to use channels, or can be reached again.
    if (!this.isUser || this.#tries > 2) this.sendAt = Math.max(now, this.#answerDueAt(peers));
    this.isUser = true;
    this.cursor = Math.min(this.cursor, has);
  }

  /** Returns whether an answer confirms the cursor or a later version. The refusal of the present batch rewinds the cursor. */
  admit({ base, upTo }: Listed, latest: number, now: number): boolean {
    if (base > this.cursor || upTo > latest) return false;
    if (upTo >= base) return upTo >= this.cursor;
    if (base === this.cursor) [this.cursor, this.sendAt] = [upTo, now];
    return false;
  }

  /** An admitted answer is too late to count. */
  onLateAnswer({ upTo, sentAt }: Listed, now: number): void {
    if (upTo === this.cursor && !this.#isAsked) return;
    this.#margin ??= new Margin();
    if (this.#margin.onLateAnswer(sentAt, now)) this.sendAt = this.#margin.since;
  }

  /** An admitted answer has come in time. Returns whether it ends the wait. */
  onAnswer(answer: Answer, upTo: number, latest: number, now: number): boolean {
    this.#remember(answer, upTo);
    // An answer to a repeated batch does not double the batches in flight.
    const endsWait = upTo > this.cursor || upTo === latest;
    if (endsWait) {
      this.#tries = 0;
      this.#margin = undefined;
    }
    if (this.#tries === 0) this.sendAt = now + (upTo < latest ? 0 : greetEveryMs);
    this.cursor = upTo;
    this.#isAsked = false;
    return endsWait;
  }

  #remember(answer: Answer, version: number): void {
    const answers = this.#answers;
    const last = answers.at(-1);
    if (version <= (last?.version ?? 0)) return;
    const earlier = last?.generation === answer.generation ? answers.slice(0, -1) : answers.slice(1 - maxAnswers);
    this.#answers = [...earlier, { ...answer, version }];
  }

  /** A peer's first batch may have crossed this node's first batch, which is not repeated while its answer may be under way. */
  #answerDueAt(peers: number): number {
    return this.#tries === 1
      ? Math.min(this.sendAt, this.sendAt - greetEveryMs + peers * crossingMs)
      : Number.NEGATIVE_INFINITY;
  }
}
