/** The keys of a member's own map that precede a message. A receiver applies them only if it holds all earlier versions. */
import { AheadKind } from "@hearsay/core";
import { countLastFitting, RecentVersions, type VersionMark } from "@hearsay/mesh/ahead/recent-versions";
import type { AheadData, Packed } from "@hearsay/mesh/model/ahead";
import type { CapablePeer } from "@hearsay/mesh/peers/capable-peers";
import { utf8Length } from "@hearsay/wire";
import { deltaOverhead, MessageBuilder } from "../codec/encode.ts";
import type { NodeEntry } from "../maps/versioned-entries.ts";
import { type AheadParts, batchOf } from "./parts.ts";

/** Most bytes of an encoded write in addition to its key and its value. */
const writeOverhead = 28;

type Generation = number;

export class RecentOwnKeys extends RecentVersions<Generation> implements AheadData<VersionMark<Generation>> {
  readonly kind = AheadKind.ownKeys;
  readonly #parts: AheadParts;

  constructor(parts: AheadParts) {
    super();
    this.#parts = parts;
  }

  pack(owner: string, after: VersionMark<Generation> | undefined, to: CapablePeer, bytes: number, now: number): Packed {
    const { maps, updates } = this.#parts;
    const { id: generation, from: oldest } = this.after(owner, after);
    const map = maps.find(owner);
    if (map?.generation !== generation) return { message: undefined, isWhole: true };
    const builder = new MessageBuilder(bytes);
    const entries = map.entriesAbove(oldest);
    const count = countLastFitting(entries, builder.remainingBytes - deltaOverhead(owner, maps.proofOf(map)), sizeOf);
    const from = entries.at(-count - 1)?.version ?? oldest;
    // A delta that begins within the map cannot tell of dropped tombstones.
    const update = { owner, generation, from: from > 0 ? Math.max(from, map.lastGcVersion) : 0 };
    if (count > 0) updates.pack(builder, update, to.endpoint, now);
    return { message: batchOf(builder), isWhole: count === entries.length };
  }

  take(writer: string, from: CapablePeer, message: Uint8Array, at: number, now: number): boolean {
    const delta = this.#parts.receive(from.endpoint, message, now)?.deltas[0];
    if (delta?.owner === writer) this.note(writer, { id: delta.generation, from: delta.from, to: delta.to }, at);
    return true;
  }
}

function sizeOf({ key, value }: NodeEntry): number {
  return writeOverhead + utf8Length(key) + (value?.length ?? 0);
}
