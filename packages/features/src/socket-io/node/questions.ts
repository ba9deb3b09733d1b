/** The calls of this server that wait for the answers of other servers (scatter-gather). */

import { NodeError } from "@hearsay/node/api/errors";
import type { Control } from "./messages.ts";
import type { Peer, Peers } from "./peers.ts";

/** Socket.IO's time limit for a question to all servers: ms. */
export const TIMEOUT_MS = 5000;

interface Question {
  /** By member: the number of items that have arrived. Infinity: the answer is complete. */
  readonly arrived: Map<string, number>;
  readonly awaited: Set<string>;
  /** Set while the node waits for its join, so that the servers are not known. */
  awaitsJoin: boolean;
  onItem(item: unknown): void;
  end(error?: Error): void;
}

export interface Asking {
  readonly timeoutMs: number;
  onItem(item: unknown): void;
}

export function timeoutError(nsp: string, silent: Iterable<string> | undefined, timeoutMs: number): NodeError {
  const problem = silent ? `${[...silent].join(", ")} did not answer` : "the node has not joined its pool";
  return new NodeError("TIMED_OUT", `Socket.IO namespace ${nsp}: ${problem} within ${timeoutMs} ms`);
}

export class Questions {
  /** By the number of the call. */
  readonly open = new Map<number, Question>();
  readonly #peers: Peers;
  readonly #awaitsJoin: () => boolean;

  constructor(peers: Peers, awaitsJoin: () => boolean) {
    this.#peers = peers;
    this.#awaitsJoin = awaitsJoin;
  }

  /** Resolves when each living one of the asked servers has answered in full. */
  wait(seq: number, nsp: string, asked: Iterable<Peer>, { timeoutMs, onItem }: Asking): Promise<void> {
    return new Promise((resolve, reject) => {
      const cancel = this.#peers.limit(timeoutMs, () =>
        question.end(timeoutError(nsp, question.awaitsJoin ? undefined : question.awaited, timeoutMs)),
      );
      const question: Question = {
        arrived: new Map(),
        awaited: new Set(),
        awaitsJoin: this.#awaitsJoin(),
        onItem,
        end: (error) => {
          cancel();
          this.open.delete(seq);
          if (error) reject(error);
          else resolve();
        },
      };
      this.open.set(seq, question);
      awaitLiving(question, asked);
    });
  }

  onAnswer({ name }: Peer, { seq, items, total }: Control & { is: "answer" }): void {
    const question = this.open.get(seq);
    const before = question?.arrived.get(name) ?? 0;
    if (!question || before === Number.POSITIVE_INFINITY) return;
    const isComplete = before + items.length >= total;
    question.arrived.set(name, isComplete ? Number.POSITIVE_INFINITY : before + items.length);
    for (const item of items) question.onItem(item);
    if (isComplete) question.awaited.delete(name);
    else question.awaited.add(name);
    endIfAnswered(question);
  }

  onGone({ name }: Peer): void {
    for (const question of this.open.values()) if (question.awaited.delete(name)) endIfAnswered(question);
  }

  /** Ends the wait for the join. Called at intervals. */
  review(): void {
    for (const question of this.open.values()) {
      if (!question.awaitsJoin || this.#awaitsJoin()) continue;
      question.awaitsJoin = false;
      awaitLiving(question, this.#peers.all.values());
    }
  }

  close(error: Error): void {
    for (const question of this.open.values()) question.end(error);
  }
}

function awaitLiving(question: Question, peers: Iterable<Peer>): void {
  for (const { name, status } of peers) {
    if (status === "alive" && !question.arrived.has(name)) question.awaited.add(name);
  }
  endIfAnswered(question);
}

function endIfAnswered(question: Question): void {
  if (question.awaited.size === 0 && !question.awaitsJoin) question.end();
}
