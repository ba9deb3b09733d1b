/** Binary heap of timers with keys, the earliest first. Equal deadlines are ordered by key. */

/** All keys of one heap have the same type. */
export type TimerKey = number | string;

interface Timer {
  readonly key: TimerKey;
  deadline: number;
  /** Index in the heap. */
  index: number;
}

export class TimerHeap {
  readonly #heap: Timer[] = [];
  readonly #byKey = new Map<TimerKey, Timer>();

  /** ms; Infinity when no timer is set. */
  get next(): number {
    return this.#heap[0]?.deadline ?? Number.POSITIVE_INFINITY;
  }

  /** Only when `next` is finite. */
  get firstKey(): TimerKey {
    return this.#heap[0]!.key;
  }

  get length(): number {
    return this.#heap.length;
  }

  get(key: TimerKey): number | undefined {
    return this.#byKey.get(key)?.deadline;
  }

  set(key: TimerKey, deadline: number): void {
    let timer = this.#byKey.get(key);
    if (timer === undefined) {
      timer = { key, deadline, index: this.#heap.length };
      this.#byKey.set(key, timer);
      this.#heap.push(timer);
    }
    timer.deadline = deadline;
    this.#move(timer);
  }

  clear(key: TimerKey): void {
    const timer = this.#byKey.get(key);
    if (timer === undefined) return;
    this.#byKey.delete(key);
    const last = this.#heap.pop()!;
    if (last === timer) return;
    this.#place(last, timer.index);
    this.#move(last);
  }

  /** Delays all timers by `ms`, which keeps their order. */
  postpone(ms: number): void {
    for (const timer of this.#heap) timer.deadline += ms;
  }

  /** Moves a timer up, then down, to its place in the heap. */
  #move(timer: Timer): void {
    const heap = this.#heap;
    while (timer.index > 0) {
      const parent = heap[(timer.index - 1) >> 1]!;
      if (isBefore(parent, timer)) break;
      this.#swap(timer, parent);
    }
    for (;;) {
      const left = heap[2 * timer.index + 1];
      const right = heap[2 * timer.index + 2];
      const child = left && right && isBefore(right, left) ? right : left;
      if (child === undefined || isBefore(timer, child)) return;
      this.#swap(timer, child);
    }
  }

  #swap(a: Timer, b: Timer): void {
    const { index } = a;
    this.#place(a, b.index);
    this.#place(b, index);
  }

  #place(timer: Timer, index: number): void {
    this.#heap[index] = timer;
    timer.index = index;
  }
}

function isBefore(a: Timer, b: Timer): boolean {
  return a.deadline < b.deadline || (a.deadline === b.deadline && (a.key as string) < (b.key as string));
}
