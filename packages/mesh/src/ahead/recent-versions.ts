/** The recent writes of data that each process numbers, such as its own keys or its counts. A range of versions stands for them. */
import { type Mark, recentMs } from "../model/ahead.ts";

/** The versions of one process above `from`, and up to `to`. */
export interface Versions<Id> {
  readonly id: Id;
  readonly from: number;
  readonly to: number;
}

export interface VersionMark<Id> extends Versions<Id>, Mark {
  /** Replaces `from` when it is no longer recent. So a range reaches back between one and two times `recentMs`. */
  readonly next: { readonly from: number; readonly at: number };
}

export class RecentVersions<Id> {
  readonly #byWriter = new Map<string, VersionMark<Id>>();

  latest(writer: string, now: number): VersionMark<Id> | undefined {
    const mark = this.#byWriter.get(writer);
    return mark && mark.at >= now - recentMs ? mark : undefined;
  }

  /** The versions that follow a mark. The writer must have a recent write. */
  after(writer: string, mark: VersionMark<Id> | undefined): Versions<Id> {
    const { id, from, to } = this.#byWriter.get(writer)!;
    return { id, from: mark?.id === id ? Math.max(from, mark.to) : from, to };
  }

  /** Runs for each write, so it avoids the spread syntax, which is slow on Node.js 20. */
  note(writer: string, { id, from, to }: Versions<Id>, at: number): void {
    const known = this.latest(writer, at);
    if (known?.id !== id) this.#byWriter.set(writer, { id, from, to, at, next: { from, at } });
    else if (to <= known.to) return;
    else if (known.next.at >= at - recentMs)
      this.#byWriter.set(writer, { id, from: known.from, to, at, next: known.next });
    else this.#byWriter.set(writer, { id, from: known.next.from, to, at, next: { from, at } });
  }

  sweep(now: number): void {
    for (const writer of this.#byWriter.keys()) if (!this.latest(writer, now)) this.#byWriter.delete(writer);
  }
}

/** How many of the last items fit into this many bytes. */
export function countLastFitting<T>(items: readonly T[], bytes: number, sizeOf: (item: T) => number): number {
  let count = 0;
  for (let left = bytes; count < items.length; count++) {
    left -= sizeOf(items[items.length - 1 - count]!);
    if (left < 0) break;
  }
  return count;
}
