/**
 * The handshakes of a channel with members that the directory does not cover: this node greets each member with a hello, until the
 * member answers or fails.
 */

/** Longest time for which a channel waits for answers to its handshakes: ms. A broken link must not stop it. */
export const answerMs = 3000;
/** Time between two greetings of a member that has not answered, during that time and after it: ms. */
export const greetEveryMs = 300;
export const greetLaterMs = 5000;
/** A member that answers later than this was probably paused, and is asked again (`margin.ts`): ms. */
export const lateMs = 1000;
/** Time in which a further answer can correct a start: ms. */
export const lateWaitMs = 2000;

export class Handshakes {
  /** Made at the first use: most channels greet no member. */
  #unanswered: Set<string> | undefined;
  /** Members whose next greeting asks for the positions of all senders. */
  #asked: Set<string> | undefined;
  /** When the next greetings are due: ms. */
  nextDeadline = Number.POSITIVE_INFINITY;
  /** Until then the channel waits for members that have not answered. */
  #waitUntil = 0;

  /** Whether all members have answered or failed. */
  get isDone(): boolean {
    return (this.#unanswered?.size ?? 0) === 0;
  }

  get unanswered(): Iterable<string> {
    return this.#unanswered ?? [];
  }

  /** Whether the channel waits for a member that has not answered. */
  isWaiting(now: number): boolean {
    return !this.isDone && now < this.#waitUntil;
  }

  /** Whether this member has not answered yet. */
  has(name: string): boolean {
    return this.#unanswered?.has(name) === true;
  }

  /** Greets a member at this time, or earlier with others. */
  add(name: string, at: number): void {
    this.#unanswered ??= new Set();
    this.#unanswered.add(name);
    this.nextDeadline = Math.min(this.nextDeadline, at);
  }

  /** A member is new, or alive again: the channel waits for its answer. */
  onPeer(name: string, now: number): void {
    this.add(name, now);
    if (!this.isWaiting(now)) this.#waitUntil = now + answerMs;
  }

  /** Greets these members at once, and waits for their answers. */
  addAll(names: Iterable<string>, now: number): void {
    for (const name of names) this.add(name, now);
    this.#waitUntil = now + answerMs;
  }

  /** Like `addAll`, but if the channel waits for answers already, these members are greeted with the next handshakes. */
  addMore(names: Iterable<string>, now: number): void {
    const greetAt = this.isWaiting(now) ? this.nextDeadline : now;
    this.addAll(names, now);
    this.nextDeadline = greetAt;
  }

  /** Asks a member for the positions of all senders. A greeting returns only the positions of that member and of senders that are gone. */
  askForAll(name: string, now: number): void {
    this.#asked ??= new Set();
    this.#asked.add(name);
    this.add(name, now);
  }

  /** A member has answered completely. */
  onAnswer(name: string): void {
    // A member that is to be asked for more has answered an earlier greeting.
    if (!this.#asked?.has(name)) this.#unanswered?.delete(name);
  }

  remove(name: string): void {
    this.#unanswered?.delete(name);
    this.#asked?.delete(name);
  }

  /** The members that are greeted now. `all`: the greeting asks for the positions of all senders, which each call of `askForAll` does once. */
  take(isAlive: (name: string) => boolean, now: number): { readonly name: string; readonly all: boolean }[] {
    for (const name of this.#unanswered ?? []) if (!isAlive(name)) this.#unanswered!.delete(name);
    const names = [...(this.#unanswered ?? [])];
    const pauseMs = now < this.#waitUntil ? greetEveryMs : greetLaterMs;
    this.nextDeadline = names.length > 0 ? now + pauseMs : Number.POSITIVE_INFINITY;
    return names.map((name) => ({ name, all: this.#asked?.delete(name) === true }));
  }
}
