/**
 * Hands the deletions of absent keys (`absent-deletions.ts`) to an heir, which remembers them in turn. They are in no hash tree, so they travel as
 * writes in packets of their own. Each packet has a number in the field `partBytes`, which the heir's answer repeats.
 */
import { finish, hashNumber } from "@hearsay/mesh/peers/hash";
import { encodeSharedWrite, MessageBuilder } from "../codec/encode.ts";
import { compareStamps } from "../codec/hlc.ts";
import { type ExchangeStep, requestHead, Section, type SharedWrite } from "../codec/messages.ts";

/** An heir gets this many of the latest deletions, and all that are younger than `recentMs`. More would prolong each stop of a busy server. */
const leastHanded = 1024;
const recentMs = 5000;
/** Number of packets that are on their way together. More need fewer round trips, but packets have no congestion control. */
const batchSize = 4;
/** The unconfirmed packets of a batch are repeated with every so many questions. Earlier repetitions would add to the load of a thin link. */
const questionsPerRepetition = 4;

/** The deletions that a node hands over, latest first. */
export function handedDeletions(deletions: readonly SharedWrite[], wallMs: number): SharedWrite[] {
  const latestFirst = deletions.toSorted((a, b) => compareStamps(b, a));
  return latestFirst.filter(({ ms }, i) => i < leastHanded || ms > wallMs - recentMs);
}

export class DeletionHandoff {
  /** Number of batches that the heir has confirmed. */
  confirmed = 0;
  /** The packets that follow the present batch, latest deletions first. */
  readonly #rest: (readonly [number, MessageBuilder])[] = [];
  /** The unconfirmed packets of the present batch, by number. */
  #batch: Map<number, MessageBuilder>;
  #questions = 0;

  constructor(deletions: readonly SharedWrite[], maxPacketBytes: number, wallMs: number) {
    for (const deletion of handedDeletions(deletions, wallMs)) {
      const bytes = encodeSharedWrite(deletion);
      if (this.#rest.at(-1)?.[1].add(Section.writes, bytes)) continue;
      const builder = new MessageBuilder(maxPacketBytes);
      if (builder.add(Section.writes, bytes)) this.#rest.push([numberOf(deletion, this.#rest.length), builder]);
    }
    this.#batch = new Map(this.#rest.splice(0, batchSize));
  }

  get isDone(): boolean {
    return this.#batch.size === 0;
  }

  /**
   * The packets to send with the next question.
   * @param roots make the heir answer
   */
  packets(roots: readonly [number, number]): Uint8Array[] {
    if (this.#questions++ % questionsPerRepetition !== 0) return [];
    return Array.from(this.#batch, ([partBytes, builder]) => builder.finish({ ...requestHead, roots, partBytes }));
  }

  /** Evaluates a message from the heir. */
  take({ initiator, partBytes }: ExchangeStep): void {
    if (initiator || partBytes === undefined || !this.#batch.delete(partBytes) || this.#batch.size > 0) return;
    this.confirmed++;
    this.#questions = 0;
    this.#batch = new Map(this.#rest.splice(0, batchSize));
  }
}

/** A number above 0 that depends on the packet's first deletion, so that a late answer to an earlier handoff confirms no other deletions. */
function numberOf({ ms, count }: SharedWrite, index: number): number {
  return 1 + (finish(hashNumber(ms, hashNumber(count, index))) >>> 1);
}
