/**
 * A newcomer's fetch of all keys that a peer holds, as a series of repairs (`repair.ts`). The first repair samples one child of the hash
 * trees' roots, and the second covers the roots. Members of 0.9.0 and earlier do not answer in parts. If their answer for the first
 * child is large, each further child gets a repair of its own.
 */
import type { Endpoint } from "@hearsay/core";
import { fanOut, firstChild } from "../codec/hash-tree.ts";
import { Tree, treeIds, updatesIn } from "../codec/messages.ts";
import type { Peers } from "../model/peers.ts";
import { PartSizes } from "../streams/part-sizes.ts";
import { maxStreams, Repair, type RepairParts, type Step } from "./repair.ts";

/** Maximum number of repairs of one fetch. */
const maxRepairs = 64;
/** A peer without parts is asked for all keys at once if they take at most this many bytes. */
const smallBytes = 256 * 1024;
/** Maximum number of steps within messages that count as progress: 64 MiB. A peer may fail in each message. */
const maxSteps = 4096;
const root = 0;
const sample = firstChild(root);
const lastChild = sample + fanOut - 1;

interface FetchParts extends RepairParts {
  readonly peers: Peers;
  readonly receiver: { readonly maxItems: number };
}

export class StateFetch {
  readonly #parts: FetchParts;
  readonly #to: Endpoint;
  readonly #sizes: PartSizes;
  readonly #onEnd: (isComplete: boolean) => void;
  /** The previous fetch got no answer, so TCP may be blocked. */
  readonly #isInDoubt: boolean = false;
  /** Undefined after the end. */
  #repair: Repair | undefined;
  #repairs = 0;
  #answers = 0;
  /** The most answers that this fetch or an earlier one has had. */
  #mostAnswers = 0;
  /** Number of full parts with new writes, in this fetch and the earlier ones. */
  #newParts = 0;
  /** Number of steps within long messages, likewise. */
  #steps = 0;
  #isLarge = false;
  #peerSendsParts = false;
  /** Whether an answer without parts may have left writes out, so that its tree node needs a further repair. */
  #wasFull = false;

  /**
   * Starts the fetch, and cancels the earlier one.
   * @param onEnd called once, with false if the peer has not answered
   */
  constructor(
    parts: FetchParts,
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
      // After a slow or large fetch, the sample has already arrived and shows no size.
      this.#isLarge = earlier.#isLarge || earlier.#repair !== undefined;
      this.#isInDoubt = earlier.#answers === 0;
      this.#mostAnswers = earlier.#mostAnswers;
      this.#newParts = earlier.#newParts;
      this.#steps = earlier.#steps;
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
    return this.#mostAnswers + Math.min(this.#newParts, maxStreams) + Math.min(this.#steps, maxSteps);
  }

  #ask(node: number, now: number): void {
    const trees = this.#parts.peers.isOlder(this.#to) ? [Tree.owners, Tree.keys] : treeIds;
    const places = trees.map((tree) => ({ tree, node }));
    this.#wasFull = false;
    this.#repair = new Repair(this.#parts, places, now, {
      to: this.#to,
      purpose: "fetch",
      sizes: this.#sizes,
      isSample: node === sample,
      onStep: (step) => this.#onStep(step),
      onProgress: () => {
        // The host of a frozen peer accepts a long request, too.
        if (this.#answers > 0) this.#steps++;
      },
      onEnd: (completedAt) => this.#onRepairEnd(node, completedAt),
    });
  }

  #onStep({ answer, answerBytes, hadNews }: Step): void {
    const { config, receiver } = this.#parts;
    this.#mostAnswers = Math.max(this.#mostAnswers, ++this.#answers);
    if (hadNews && answer.hasMore) this.#newParts++;
    this.#peerSendsParts = answer.partBytes !== undefined;
    if (this.#peerSendsParts) return;
    const fullBytes = Math.max(config.maxStreamBytes / 2 - config.maxValueBytes, 1024);
    // Small keys fill a message by their number before they fill its bytes.
    const writes = answer.deltas.reduce((sum, delta) => sum + delta.writes.length, updatesIn(answer));
    this.#wasFull ||= answerBytes >= fullBytes || writes >= receiver.maxItems / 4;
    this.#isLarge ||= answerBytes * fanOut > smallBytes;
  }

  #onRepairEnd(node: number, completedAt: number | undefined): void {
    this.#repair = undefined;
    if (completedAt === undefined || ++this.#repairs > maxRepairs) this.#onEnd(false);
    else if (this.#wasFull) this.#ask(node, completedAt);
    else if (node === root || node === lastChild) this.#onEnd(true);
    else this.#ask(this.#isLarge && !this.#peerSendsParts ? node + 1 : root, completedAt);
  }
}
