/**
 * Queue of heartbeats to forward. There is one FIFO line for each number of transmissions; the least sent heartbeats
 * are sent first, and within a line the longest waiting. A new heartbeat of a generation that is still waiting unsent
 * keeps its place, so that no member is starved when there are more heartbeats than packets can carry. The current
 * value is read at the time of sending.
 */
import type { ProcessGeneration } from "../maps/process-generations.ts";

export class HeartbeatQueue {
  /** Index: number of times sent. */
  readonly #lines: Set<ProcessGeneration>[] = [new Set()];

  get length(): number {
    return this.#lines.reduce((sum, line) => sum + line.size, 0);
  }

  get isEmpty(): boolean {
    return this.#lines.every((line) => line.size === 0);
  }

  /** Queues a generation whose heartbeat has advanced. */
  add(processGeneration: ProcessGeneration): void {
    const [first] = this.#lines;
    if (processGeneration.line !== first) this.#move(processGeneration, first);
  }

  /**
   * Offers waiting heartbeats in order until one is not taken, and counts each that is taken as sent once more.
   * @param limit transmissions after which a heartbeat leaves the queue: at least 1
   */
  take(limit: number, isTaken: (processGeneration: ProcessGeneration) => boolean): void {
    this.#cut(limit);
    const taken: ProcessGeneration[] = [];
    /** Number of heartbeats taken up to the end of each line. */
    const ends: number[] = [];
    offer: for (const line of this.#lines) {
      for (const processGeneration of line) {
        if (!isTaken(processGeneration)) break offer;
        taken.push(processGeneration);
      }
      ends.push(taken.length);
    }
    // Move them only now, or they would be offered again from the next line. If all were taken, as is usual at rest,
    // all lines move up at once.
    if (ends.length < this.#lines.length) this.#advance(taken, ends);
    else if (taken.length > 0) this.#lines.unshift(new Set());
    this.#cut(limit);
  }

  /** Moves heartbeats one by one, because only some of them were taken. */
  #advance(taken: readonly ProcessGeneration[], ends: readonly number[]): void {
    let sent = 0;
    for (const [i, processGeneration] of taken.entries()) {
      while (i >= ends[sent]!) sent++;
      this.#move(processGeneration, this.#line(sent + 1));
    }
  }

  /** Removes heartbeats that were sent `limit` times. */
  #cut(limit: number): void {
    while (this.#lines.length > limit)
      for (const processGeneration of this.#lines.pop()!) processGeneration.line = undefined;
  }

  #line(sent: number): Set<ProcessGeneration> {
    const line = this.#lines[sent] ?? new Set();
    this.#lines[sent] = line;
    return line;
  }

  #move(processGeneration: ProcessGeneration, line: Set<ProcessGeneration> | undefined): void {
    processGeneration.line?.delete(processGeneration);
    processGeneration.line = line?.add(processGeneration);
  }
}
