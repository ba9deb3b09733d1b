/**
 * Queue of the signals sent to an agent. While it exists, none of them ends the process by default. USR1 does not enter the
 * queue: it only prints the counters, each time at once.
 */

const WORDS = { SIGINT: "interrupt", SIGTERM: "terminated", SIGHUP: "hangup" } as const;
/** Windows has no USR1. */
const DUMP = process.platform === "win32" ? "SIGBREAK" : "SIGUSR1";
export type SignalWord = (typeof WORDS)[keyof typeof WORDS];

export class Signals implements Disposable {
  readonly #caught: SignalWord[] = [];
  #waiting: ((word: SignalWord) => void)[] = [];
  readonly #dump: (() => void) | undefined;
  readonly #listeners = Object.entries(WORDS).map(([signal, word]) => {
    const listener = () => this.#take(word);
    process.on(signal, listener);
    return () => process.off(signal, listener);
  });

  /** @param dump prints the counters on USR1, as Serf's agents do. Without a listener, Node.js would start its debugger. */
  constructor(dump?: () => void) {
    this.#dump = dump && (() => dump());
    if (this.#dump !== undefined) process.on(DUMP, this.#dump);
  }

  /** The next signal that no caller has received yet. All callers that are waiting receive the same signal. */
  next(): Promise<SignalWord> {
    const caught = this.#caught.shift();
    if (caught !== undefined) return Promise.resolve(caught);
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  #take(word: SignalWord): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    if (waiting.length === 0) this.#caught.push(word);
    for (const resolve of waiting) resolve(word);
  }

  [Symbol.dispose](): void {
    for (const end of this.#listeners) end();
    if (this.#dump !== undefined) process.off(DUMP, this.#dump);
  }
}
