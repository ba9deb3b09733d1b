/**
 * Fetches all keys that a peer holds and this node lacks. A stream has a fixed time limit, so a large map travels on several streams,
 * one for each child of the hash trees' roots. The first child serves as a sample of the size.
 */
import { fanOut, firstChild } from "./codec/hash-tree.ts";
import type { StateConfig } from "./config/config.ts";

/** Maximum number of streams of one fetch. */
const maxStreams = 64;
/** Keys of up to this size travel on one stream: bytes. */
const smallBytes = 256 * 1024;
const root = 0;
const sample = firstChild(root);

export class StateFetch {
  /** False: the peer has not answered. Undefined while the fetch runs. */
  isComplete: boolean | undefined;
  /** The node of both trees that the next stream compares. */
  node = sample;
  answers = 0;
  /** An answer that has left out a key is full, except for less than the size of that key. */
  readonly #fullBytes: number;
  #isLarge: boolean;
  /** The previous fetch got no answer, so TCP may be blocked. */
  readonly #isInDoubt: boolean;

  /** @param earlier the previous fetch. If it was slow or large, the sample has already arrived and shows no size */
  constructor({ maxStreamBytes, maxValueBytes }: StateConfig, earlier: StateFetch | undefined) {
    this.#isLarge = earlier !== undefined && (earlier.#isLarge || earlier.isComplete === undefined);
    this.#isInDoubt = earlier?.answers === 0;
    this.#fullBytes = Math.max(maxStreamBytes / 2 - maxValueBytes, 1024);
  }

  /** Whether the keys are expected by this fetch. An anti-entropy round would make each peer send them again. */
  get replacesRounds(): boolean {
    return this.isComplete === undefined && (this.answers > 0 || !this.#isInDoubt);
  }

  /** @param bytes size of the answer; undefined if there is none */
  onAnswer(bytes: number | undefined): void {
    this.#isLarge ||= (bytes ?? 0) * fanOut > smallBytes;
    if (bytes === undefined || ++this.answers > maxStreams) this.isComplete = false;
    else if (bytes >= this.#fullBytes) return;
    else if (this.node === root || this.node === sample + fanOut - 1) this.isComplete = true;
    else if (this.#isLarge) this.node++;
    else this.node = root;
  }
}
