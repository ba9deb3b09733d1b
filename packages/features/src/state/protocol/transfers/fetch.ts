/**
 * A newcomer's fetch of all keys that a peer holds, as two repairs (`repair.ts`). The first repair samples one child of the hash
 * trees' roots, and the second covers the roots.
 */
import type { Endpoint } from "@hearsay/core";
import { firstChild } from "../codec/hash-tree.ts";
import { treeIds } from "../codec/messages.ts";
import { PartSizes } from "../streams/part-sizes.ts";
import { maxStreams, Repair, type RepairParts, type Step } from "./repair.ts";

/** Maximum number of steps within messages that count as progress: 64 MiB. A peer may fail in each message. */
const maxSteps = 4096;
/**
 * Maximum number of steps of cancelled fetches that count as progress. Their streams still bring keys, and leave little of a thin link to
 * the next fetch. Higher values let a source in a crash loop delay the start for longer.
 */
const maxLateSteps = 2;
const root = 0;
const sample = firstChild(root);

export class StateFetch {
  readonly #parts: RepairParts;
  readonly #to: Endpoint;
  readonly #sizes: PartSizes;
  readonly #onEnd: (isComplete: boolean) => void;
  /** The previous fetch got no answer, so TCP may be blocked. */
  readonly #isInDoubt: boolean = false;
  /** Undefined after the end. */
  #repair: Repair | undefined;
  #answers = 0;
  /** The most answers that this fetch or an earlier one has had. */
  #mostAnswers = 0;
  /** Number of full parts with new writes, in this fetch and the earlier ones. */
  #newParts = 0;
  /** Number of steps within long messages, likewise. */
  #steps = 0;
  /** Number of steps that the earlier fetches have made after their cancellation. All fetches share the count. */
  readonly #lateSteps = { count: 0 };

  /**
   * Starts the fetch, and cancels the earlier one.
   * @param onEnd called once, with false if the peer has not answered
   */
  constructor(
    parts: RepairParts,
    to: Endpoint,
    earlier: StateFetch | undefined,
    now: number,
    onEnd: (isComplete: boolean) => void,
  ) {
    this.#parts = parts;
    this.#to = to;
    this.#sizes = new PartSizes(parts.config.streamTimeoutMs);
    this.#onEnd = onEnd;
    if (earlier) {
      this.#isInDoubt = earlier.#answers === 0;
      this.#mostAnswers = earlier.#mostAnswers;
      this.#newParts = earlier.#newParts;
      this.#steps = earlier.#steps;
      this.#lateSteps = earlier.#lateSteps;
      if (earlier.#repair) earlier.#repair.isCancelled = true;
    }
    this.#ask(sample, now);
  }

  /** Whether the keys are expected by this fetch. An anti-entropy round would make each peer send them again. */
  get replacesRounds(): boolean {
    return this.#repair !== undefined && (this.#answers > 0 || !this.#isInDoubt);
  }

  get slowBytesPerMs(): number | undefined {
    return this.#repair?.sizes.slowBytesPerMs;
  }

  /** See `HeldData.progress`. A fetch that only repeats an earlier one makes no progress. */
  get progress(): number {
    const steps = Math.min(this.#steps, maxSteps) + Math.min(this.#lateSteps.count, maxLateSteps);
    return this.#mostAnswers + Math.min(this.#newParts, maxStreams) + steps;
  }

  #ask(node: number, now: number): void {
    const places = treeIds.map((tree) => ({ tree, node }));
    this.#repair = new Repair(this.#parts, places, now, {
      to: this.#to,
      purpose: "fetch",
      sizes: this.#sizes,
      isSample: node === sample,
      onStep: (step) => this.#onStep(step),
      onProgress: () => {
        // The host of a frozen peer accepts a long request, too.
        if (this.#answers === 0) return;
        if (this.#repair?.isCancelled) this.#lateSteps.count++;
        else this.#steps++;
      },
      onEnd: (completedAt) => this.#onRepairEnd(node, completedAt),
    });
  }

  #onStep({ answer, hadNews }: Step): void {
    this.#mostAnswers = Math.max(this.#mostAnswers, ++this.#answers);
    if (hadNews && answer.hasMore) this.#newParts++;
  }

  #onRepairEnd(node: number, completedAt: number | undefined): void {
    this.#repair = undefined;
    if (completedAt === undefined) this.#onEnd(false);
    else if (node === sample) this.#ask(root, completedAt);
    else {
      this.#parts.lineage.onFetched(this.#to, this.#parts.wallAt(completedAt));
      this.#onEnd(true);
    }
  }
}
