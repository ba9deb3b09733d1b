/** Tracks which buckets a fetch or a handoff has still to copy. A bucket with the same checksum on both sides is complete. */
import type { CounterMessage } from "./table/counter-codec.ts";
import type { CounterTable } from "./table/counter-table.ts";

export class BucketCheck {
  /** "pull": a fetch. "push": a handoff, which omits the buckets without counts. */
  readonly direction: "pull" | "push";
  readonly peer: string;
  readonly open: Set<number>;
  /** Buckets whose bulk transfer has failed. Its repetition adds no steps. */
  readonly failed = new Set<number>();
  /** Bucket checksums of the peer, once received. */
  sums: Uint32Array | undefined;
  /** Grows as the check comes closer to its end. */
  steps = 0;
  readonly #table: CounterTable;

  constructor(direction: "pull" | "push", peer: string, table: CounterTable) {
    this.direction = direction;
    this.peer = peer;
    this.#table = table;
    const buckets = [...table.checksums().keys()];
    const hasCounts = (bucket: number) => table.idsOf(bucket).some((id) => table.versionOf(id) > 0);
    this.open = new Set(direction === "pull" ? buckets : buckets.filter(hasCounts));
  }

  get isDone(): boolean {
    return this.open.size === 0;
  }

  close(bucket: number): void {
    if (this.open.delete(bucket)) this.steps++;
  }

  /** Moves a bucket behind the others, after a failure. */
  postpone(bucket: number): void {
    this.failed.add(bucket);
    if (this.open.delete(bucket)) this.open.add(bucket);
  }

  /** Evaluates a message from the peer, after its changes were merged. */
  take(message: CounterMessage): void {
    if (message.type === "buckets") this.sums = message.checksums;
    const ours = this.#table.checksums();
    for (const bucket of this.open) if (ours[bucket] === this.sums?.[bucket]) this.close(bucket);
  }
}
