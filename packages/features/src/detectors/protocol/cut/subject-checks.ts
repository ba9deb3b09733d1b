/**
 * The checks of this node as an observer: some pings to a member whose state is in question. Eight unanswered pings mean that this
 * node does not reach the member, unless three pings in a row are answered before. So single lost packets and short pauses have no
 * effect, and a member that loses most packets fails as surely as one that has crashed. A late answer counts while the check
 * runs, because a busy member answers several pings in each turn of its event loop.
 */
import { Lateness } from "@hearsay/core";

const failuresNeeded = 8;
const failuresForDoubt = 3;
/** Answers in a row that end a check. */
const answersNeeded = 3;
/** Most checks at the same time. A node observes few members; more are requested only while many others fail. */
const maxChecks = 256;
/** Time from an answer to the next ping, as a share of the time for an answer. Long checks ping less often after the start. */
const pauseShare = 0.25;

interface Ping {
  readonly seqNo: number;
  isAnswered: boolean;
}

interface Check {
  readonly answersNeeded: number;
  /** The pings that count, the oldest first. */
  readonly pings: Ping[];
  /** End of the time for the latest answer, or of the pause after it: ms. */
  dueAt: number;
}

interface CheckContext {
  ping(name: string, seqNo: number): void;
  /** The first three pings of a check were not answered. */
  onDoubt(name: string, now: number): void;
  onResult(name: string, isReached: boolean, now: number): void;
}

export class SubjectChecks {
  readonly #answerMs: number;
  readonly #lateness: Lateness;
  readonly #context: CheckContext;
  /** Key: name of the member. */
  readonly #checks = new Map<string, Check>();
  #lastSeqNo: number;
  #next = Number.POSITIVE_INFINITY;

  /**
   * @param answerMs time for the answer to a ping
   * @param firstSeqNo random, so that other programs cannot guess the numbers
   */
  constructor(answerMs: number, firstSeqNo: number, context: CheckContext, lateness = new Lateness()) {
    this.#lateness = lateness;
    this.#answerMs = answerMs;
    this.#lastSeqNo = firstSeqNo;
    this.#context = context;
  }

  /**
   * @param needed answers in a row after which the member counts as reached
   * @returns whether a check of this member runs now
   */
  start(name: string, now: number, needed = answersNeeded): boolean {
    if (this.#checks.has(name)) return true;
    if (this.#checks.size >= maxChecks) return false;
    const check: Check = { answersNeeded: needed, pings: [], dueAt: 0 };
    this.#checks.set(name, check);
    this.#ping(name, check, now);
    return true;
  }

  has(name: string): boolean {
    return this.#checks.has(name);
  }

  stop(name: string): void {
    this.#checks.delete(name);
  }

  onAck(name: string, seqNo: number, now: number): void {
    const check = this.#checks.get(name);
    const ping = check?.pings.find((one) => one.seqNo === seqNo);
    if (!check || !ping || ping.isAnswered) return;
    ping.isAnswered = true;
    const inRow = answersInRow(check.pings);
    if (inRow >= check.answersNeeded) this.#end(name, true, now);
    else if (ping === check.pings.at(-1))
      this.#setDue(check, now + this.#answerMs * (inRow < answersNeeded ? pauseShare : 1));
  }

  nextDeadline(): number {
    return this.#next;
  }

  handleTimeout(now: number): void {
    if (now < this.#next) return;
    this.#next = Number.POSITIVE_INFINITY;
    for (const [name, check] of this.#checks) {
      if (check.dueAt > now) this.#next = Math.min(this.#next, check.dueAt);
      else this.#onDue(name, check, now);
    }
  }

  #onDue(name: string, check: Check, now: number): void {
    // After a pause of this process the answer may be unread: the ping does not count.
    const wasPaused = this.#lateness.mayBeUnread(check.dueAt, now, this.#answerMs / 2);
    const { pings } = check;
    if (wasPaused && !pings.at(-1)!.isAnswered) pings.pop();
    const failures = pings.filter(({ isAnswered }) => !isAnswered).length;
    const hasAnswered = failures < pings.length;
    if (failures >= failuresNeeded) {
      this.#end(name, false, now);
      return;
    }
    this.#ping(name, check, now);
    if (failures === failuresForDoubt && !hasAnswered) this.#context.onDoubt(name, now);
  }

  #ping(name: string, check: Check, now: number): void {
    this.#lastSeqNo = (this.#lastSeqNo + 1) >>> 0;
    check.pings.push({ seqNo: this.#lastSeqNo, isAnswered: false });
    this.#setDue(check, now + this.#answerMs + this.#lateness.allowanceMs(now));
    this.#context.ping(name, this.#lastSeqNo);
  }

  #end(name: string, isReached: boolean, now: number): void {
    this.#checks.delete(name);
    this.#context.onResult(name, isReached, now);
  }

  #setDue(check: Check, at: number): void {
    check.dueAt = at;
    this.#next = Math.min(this.#next, at);
  }
}

/** The number of consecutive answered pings, up to the latest answered one. */
function answersInRow(pings: readonly Ping[]): number {
  const last = pings.findLastIndex(({ isAnswered }) => isAnswered);
  return last - pings.findLastIndex(({ isAnswered }, index) => index < last && !isAnswered);
}
