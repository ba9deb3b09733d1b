/**
 * The contributions of one writer process: the sums that it has added to and subtracted from each counter since its
 * start. Only that process changes them and they never fall, so copies are merged by taking the maximum for each
 * counter.
 *
 * A generation that has ended can be compacted: its writer's name and its proofs are dropped. This
 * does not change the contents, so members need not agree on it. Two members may compact the same
 * generation at the same time with different contents, and the generation may even resume: merging still takes the
 * maximum, and nothing is lost or counted twice. Storing only one total for all ended generations would not allow this:
 * if a generation resumed, its part of the total would be unknown.
 */
import { finish } from "@hearsay/mesh/peers/hash";
import { encodeUtf8, FixedWriter } from "@hearsay/wire";
import { Tallies, type Tally } from "./counter-tallies.ts";

/** Changes of one generation: all of its tallies with versions above `from` and up to `to`. */
export interface GenerationDelta {
  readonly id: string;
  /** Empty if the sender has compacted the generation. */
  readonly writer: string;
  readonly from: number;
  readonly to: number;
  readonly tallies: readonly { counter: string; plus: number; minus: number; version: number }[];
  /** The generation had other contents before, which are not valid any more. Only between the threads of a node. */
  readonly replaces?: boolean;
}

/** Changes of a generation as its writer has signed them. `from` is 0. */
export interface SignedDelta {
  readonly delta: GenerationDelta;
  readonly proof: Uint8Array;
  /** The receiver lacks earlier changes if it does not hold this version. */
  readonly above: number;
  /** The sender knows no later changes. */
  readonly isLast: boolean;
  /** Number from which the id follows, together with the writer: see `generationId`. Undefined: the writer has lost it. */
  readonly number: number | undefined;
}

/** The signed deltas of a generation that are stored. */
export interface StoredProofs {
  /** The key of the writer: see `Attestor.signerOf`. */
  readonly signer: string | undefined;
  readonly writer: string;
  /** See `SignedDelta.number`. */
  readonly number: number | undefined;
  /** In order of versions. Those whose tallies have all changed since are dropped, except the latest one. */
  deltas: readonly Pick<SignedDelta, "delta" | "proof">[];
  /** The deltas contain all changes up to this version. */
  version: number;
  /** The deltas prove all contents of the generation. */
  isWhole: boolean;
  /** `CounterTable.dropCount` when the deltas were last compared with the table. */
  comparedAt: number;
}

export class CounterGeneration {
  /** 16 hexadecimal digits: see `generationId`. */
  readonly id: string;
  /** Empty if this node, or the node that sent the generation, has compacted it. */
  writer: string;
  /** Highest version of its tallies. */
  version = 0;
  /**
   * Hash of all tallies. It is equal in all copies of the same version. A difference shows forged tallies, or two
   * processes that write under the same generation.
   */
  content = 0;
  /** See `SignedDelta.number`. Only for the generations of this process. */
  number: number | undefined;
  /** Undefined: no signed delta is known. */
  proofs: StoredProofs | undefined;
  /** How often the contents were replaced. */
  replacements = 0;
  /** Tallies by number of the counter. */
  readonly tallies = new Tallies();
  /** `CounterTable.changes` after its last change, and its neighbours in that order: see `GenerationBuckets`. */
  changedAt = 0;
  earlier: CounterGeneration | undefined;
  later: CounterGeneration | undefined;

  constructor(id: string, writer: string) {
    this.id = id;
    this.writer = writer;
  }

  get compacted(): boolean {
    return this.writer === "";
  }

  /**
   * Replaces a tally.
   * @param name `fnvText` of the counter's name
   */
  put(counter: number, name: number, tally: Tally): void {
    const before = this.tallies.get(counter);
    this.content = (this.content - tallyChecksum(name, before) + tallyChecksum(name, tally)) >>> 0;
    this.tallies.set(counter, tally);
  }

  /**
   * Removes tallies. Members that have removed the same ones have the same content hash.
   * @param names hashes by number of the counter
   */
  remove(counters: ReadonlySet<number>, names: readonly number[]): void {
    this.tallies.remove(counters, (tally) => {
      this.content = (this.content - tallyChecksum(names[tally.counter]!, tally)) >>> 0;
    });
  }

  compact(): void {
    this.writer = "";
    // The key of the writer is forgotten, too.
    this.proofs = undefined;
  }

  /** This generation's part of the checksum by which two members compare their tables. 0 if nothing is known of it. */
  checksum(): number {
    if (this.version === 0) return 0;
    const high = Number.parseInt(this.id.slice(0, 8), 16);
    const low = Number.parseInt(this.id.slice(8), 16);
    const top = Math.floor(this.version / 0x1_0000_0000);
    const version = finish(low ^ finish(this.version | 0));
    return finish(finish(finish(high ^ version) ^ top) ^ this.content);
  }
}

/**
 * 64-bit id of a writer's generation. Among 1,000,000 generations two have the same id with a probability of 3 in 10^8;
 * then the smaller contribution is hidden.
 */
export function generationId(writer: string, counterGeneration: number): string {
  const number = new FixedWriter().u32(Math.floor(counterGeneration / 0x1_0000_0000)).u32(counterGeneration);
  const bytes = number.bytes(encodeUtf8(writer)).finish();
  let a = 0xdeadbeef | 0;
  let b = 0x41c6ce57 | 0;
  for (const byte of bytes) {
    a = Math.imul(a ^ byte, 0x9e3779b1);
    b = Math.imul(b ^ byte, 0x5f356495);
    a ^= a >>> 15;
    b ^= b >>> 13;
  }
  return hex(finish(a ^ Math.imul(b, 0x85ebca6b))) + hex(finish(b ^ Math.imul(a, 0xc2b2ae35)));
}

function tallyChecksum(name: number, tally: Tally | undefined): number {
  if (!tally || (tally.plus === 0 && tally.minus === 0)) return 0;
  const plus = finish(name ^ finish((tally.plus | 0) ^ finish(Math.floor(tally.plus / 0x1_0000_0000))));
  return finish(plus ^ finish(~tally.minus ^ finish(Math.floor(tally.minus / 0x1_0000_0000))));
}

function hex(word: number): string {
  return word.toString(16).padStart(8, "0");
}
