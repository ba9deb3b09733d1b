/** A call of this server that waits for the answers of other servers (scatter-gather). */

import { NodeError } from "@hearsay/node/api/errors";
import type { Peer } from "./peer.ts";

/** Socket.IO's time limit for a question to all servers: ms. */
export const TIMEOUT_MS = 5000;

export interface Asking {
  readonly timeoutMs: number;
  onItem(item: unknown): void;
}

/** How much of one server's answer has arrived, in items. */
interface Progress {
  readonly arrived: number;
  /** Infinity until the server announces the number. */
  readonly total: number;
}

const NO_PROGRESS: Progress = { arrived: 0, total: Number.POSITIVE_INFINITY };

/** A question ends when each living one of the asked servers has answered in full. */
export class Question {
  /** Set while the node waits for its join, so that the servers are not known. */
  awaitsJoin = false;
  /** Settles the caller's promise. Only the first call has an effect. */
  readonly end: (error?: Error) => void;
  readonly #nsp: string;
  readonly #asking: Asking;
  readonly #progress = new Map<string, Progress>();
  readonly #awaited = new Set<string>();

  constructor(nsp: string, asking: Asking, end: Question["end"]) {
    this.#nsp = nsp;
    this.#asking = asking;
    this.end = end;
  }

  awaitPeers(peers: Iterable<Peer>): void {
    for (const { name, status } of peers) if (status === "alive" && !this.#hasAnswered(name)) this.#awaited.add(name);
    this.#endIfAnswered();
  }

  /** @param total the number of items in all parts of the answer */
  onAnswer(name: string, items: readonly unknown[], total: number): void {
    if (this.#hasAnswered(name)) return;
    const { arrived } = this.#progress.get(name) ?? NO_PROGRESS;
    this.#progress.set(name, { arrived: arrived + items.length, total });
    for (const item of items) this.#asking.onItem(item);
    if (this.#hasAnswered(name)) this.stopAwaiting(name);
    else this.#awaited.add(name);
  }

  stopAwaiting(name: string): void {
    if (this.#awaited.delete(name)) this.#endIfAnswered();
  }

  timeOut(): void {
    const silent = [...this.#awaited].join(", ") || "a member";
    const problem = this.awaitsJoin ? "the node did not join its pool" : `${silent} did not answer`;
    const { timeoutMs } = this.#asking;
    this.end(new NodeError("TIMED_OUT", `Socket.IO namespace ${this.#nsp}: ${problem} within ${timeoutMs} ms`));
  }

  #hasAnswered(name: string): boolean {
    const { arrived, total } = this.#progress.get(name) ?? NO_PROGRESS;
    return arrived >= total;
  }

  #endIfAnswered(): void {
    if (this.#awaited.size === 0 && !this.awaitsJoin) this.end();
  }
}
