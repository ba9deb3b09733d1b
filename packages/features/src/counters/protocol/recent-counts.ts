/** The counts that precede a message (`mesh/src/model/ahead.ts`). A receiver applies them only if it holds all earlier versions. */
import { AheadKind } from "@hearsay/core";
import { countLastFitting, RecentVersions, type VersionMark } from "@hearsay/mesh/ahead/recent-versions";
import type { AheadData, Packed } from "@hearsay/mesh/model/ahead";
import type { CapablePeer } from "@hearsay/mesh/peers/capable-peers";
import { deltaForPeer, headBytes } from "./counter-batch.ts";
import type { CounterSync } from "./counter-sync.ts";
import {
  decodeCounterMessage,
  encodeCounterMessage,
  generationBytes,
  signedDeltaBytes,
  tallyBytes,
} from "./table/counter-codec.ts";
import type { GenerationDelta, SignedDelta } from "./table/counter-generation.ts";

type GenerationId = string;

export class RecentCounts extends RecentVersions<GenerationId> implements AheadData<VersionMark<GenerationId>> {
  readonly kind = AheadKind.counts;
  readonly #sync: Pick<CounterSync, "table" | "proofsFor" | "takeAhead">;

  constructor(sync: CounterSync) {
    super();
    this.#sync = sync;
  }

  /** An addition that the log lacks must not leave yet, so the mark ends before it. */
  override latest(writer: string, now: number): VersionMark<GenerationId> | undefined {
    const mark = super.latest(writer, now);
    if (mark === undefined || writer !== this.#sync.table.writer) return mark;
    const logged = this.#sync.table.unlogged.sendableVersionOf(mark.id);
    return logged < mark.to ? { ...mark, to: logged } : mark;
  }

  pack(writer: string, after: VersionMark<GenerationId> | undefined, to: CapablePeer, bytes: number): Packed {
    const { id, from } = this.after(writer, after);
    const signed = this.#sync.proofsFor(to.name)?.deltasOf(id, from);
    if (signed) return packSigned(signed, bytes - headBytes);
    const delta = deltaForPeer(this.#sync.table, id, from, Number.POSITIVE_INFINITY);
    return delta ? packDelta(delta, bytes - headBytes) : { message: undefined, isWhole: true };
  }

  take(writer: string, from: CapablePeer, bytes: Uint8Array, at: number): boolean {
    const message = decodeCounterMessage(bytes);
    if (message?.type !== "delta" && message?.type !== "signed") return false;
    const deltas = this.#sync.takeAhead(from.name, message);
    const [first] = deltas;
    if (first) this.note(writer, { id: first.id, from: first.from, to: deltas.at(-1)!.to }, at);
    return true;
  }
}

function packDelta(delta: GenerationDelta, bytes: number): Packed {
  const count = countLastFitting(delta.tallies, bytes - generationBytes(delta), tallyBytes);
  if (count === 0) return { message: undefined, isWhole: false };
  const omitted = delta.tallies.at(-count - 1);
  const latest = { ...delta, from: omitted?.version ?? delta.from, tallies: delta.tallies.slice(-count) };
  return { message: encodeCounterMessage({ type: "delta", generations: [latest] }), isWhole: omitted === undefined };
}

function packSigned(deltas: readonly SignedDelta[], bytes: number): Packed {
  const count = countLastFitting(deltas, bytes, signedDeltaBytes);
  const message = count > 0 ? encodeCounterMessage({ type: "signed", deltas: deltas.slice(-count) }) : undefined;
  return { message, isWhole: count === deltas.length };
}
