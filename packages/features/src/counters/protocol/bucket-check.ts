/** Tracks which buckets a fetch or a handoff has still to copy. A bucket with the same checksum on both sides is complete. */
import type { CounterMessage } from "./table/counter-codec.ts";
import type { CounterTable } from "./table/counter-table.ts";

export abstract class BucketCheck {
  abstract readonly direction: "pull" | "push";
  readonly peer: string;
  readonly open: Set<number>;
  /** Buckets whose bulk transfer has failed. Its repetition adds no steps. */
  readonly failed = new Set<number>();
  /** Bucket checksums of the peer, once received. */
  sums: Uint32Array | undefined;
  /** Grows as the check comes closer to its end. */
  steps = 0;
  protected readonly table: CounterTable;

  constructor(peer: string, table: CounterTable) {
    this.peer = peer;
    this.table = table;
    this.open = new Set(table.checksums().keys());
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
    const ours = this.table.checksums();
    for (const bucket of this.open) if (ours[bucket] === this.sums?.[bucket]) this.close(bucket);
  }

  /** For a peer without bulk transfers: deliberately wrong checksums make it list its generations in the open buckets. */
  question(): CounterMessage {
    const sums = this.sums!;
    // A leaving peer takes its own checksums in a question for a confirmation.
    const others = this.direction === "pull" ? this.table.checksums() : sums;
    return { type: "buckets", checksums: others.map((sum, bucket) => (this.open.has(bucket) ? ~sums[bucket]! : sum)) };
  }
}
