/**
 * Names writes of keys by their versions, so that a peer can confirm them. A node holds a write if it has that version or a later one.
 * A list of ids also acts as an offer: the node pulls the writes that it lacks.
 */
import type { Endpoint } from "@hearsay/core";
import { compareStamps } from "../codec/hlc.ts";
import type { SharedWrite } from "../codec/messages.ts";
import { kindOfKey } from "../config/reserved-keys.ts";
import type { NodeMaps } from "../maps/node-maps.ts";
import { compareLines, type SharedMap } from "../maps/shared-map.ts";
import type { Line } from "../model/updates.ts";

/** "absent": the deletion of a key that its writer did not have. No map holds such a deletion, so the id is the whole write. */
type SharedWriteId = readonly [kind: "shared" | "absent", key: string, ms: number, count: number, writer: string];
type OwnWriteId = readonly [kind: "own", owner: string, generation: number, version: number];
export type KeyWriteId = SharedWriteId | OwnWriteId;

interface WriteIdParts {
  readonly shared: SharedMap;
  readonly maps: NodeMaps;
  readonly offers: { onOffered(from: Endpoint, lines: readonly Line[], now: number): void };
  readonly clockMark: { review(now: number): void };
  wallAt(now: number): number;
  spreadKey(key: string, now: number): void;
}

export class WriteIds {
  readonly #parts: WriteIdParts;

  constructor(parts: WriteIdParts) {
    this.#parts = parts;
  }

  /** The latest changes of a shared key. */
  ofShared(key: string): KeyWriteId[] {
    const { shared } = this.#parts;
    const [entry, deletion] = [shared.get(key), shared.absent.get(key)];
    if (deletion && entry?.dead !== false) return [idOf("absent", deletion)];
    return entry ? [idOf("shared", entry)] : [];
  }

  /** All changes of this node's own keys. */
  ofOwnKeys(): KeyWriteId[] {
    const { owner, generation, maxVersion } = this.#parts.maps.own;
    return maxVersion > 0 ? [["own", owner, generation, maxVersion]] : [];
  }

  /** The changes of shared keys that this node's program has made since this wall-clock time. */
  ofSharedSince(wallMs: number): KeyWriteId[] {
    const { shared, maps } = this.#parts;
    const isWanted = ({ key, ms, writer }: SharedWrite) =>
      writer === maps.own.owner && ms >= wallMs && kindOfKey(key) === "public";
    const keys = [...shared.entries(), ...shared.absent.all].filter(isWanted).map(({ key }) => key);
    return [...new Set(keys)].flatMap((key) => this.ofShared(key));
  }

  holds(id: KeyWriteId): boolean {
    const { shared, maps } = this.#parts;
    if (id[0] === "own") {
      const [, owner, generation, version] = id;
      const map = maps.find(owner);
      // A higher generation is the owner's refutation, which keeps the versions, or belongs to an earlier process with a later clock.
      return map !== undefined && !map.isOutdated && map.generation >= generation && map.maxVersion >= version;
    }
    const line = lineOf(id);
    const entry = shared.get(line.key);
    if (entry && compareLines(entry, line) >= 0) return true;
    const deletion = shared.absent.get(line.key);
    return id[0] === "absent" && deletion !== undefined && compareStamps(deletion, line) >= 0;
  }

  /** Gets these writes, which the peer holds. */
  fetch(peer: Endpoint, ids: readonly KeyWriteId[], now: number): void {
    const lines: Line[] = [];
    for (const id of ids) {
      if (id[0] === "own")
        lines.push({ owner: id[1], generation: id[2], maxVersion: id[3], lastGcVersion: 0, hash: 0 });
      else if (id[0] === "shared") lines.push(lineOf(id));
      else this.#deleteAbsent(id, now);
    }
    this.#parts.offers.onOffered(peer, lines, now);
  }

  #deleteAbsent([, key, ms, count, writer]: SharedWriteId, now: number): void {
    const { shared, clockMark } = this.#parts;
    const deletion = { key, ms, count, writer, ttlMs: 0, value: null, coversMs: 0 };
    if (shared.apply(deletion, this.#parts.wallAt(now)) === "applied") this.#parts.spreadKey(key, now);
    clockMark.review(now);
  }
}

function idOf(kind: SharedWriteId[0], { key, ms, count, writer }: SharedWrite): SharedWriteId {
  return [kind, key, ms, count, writer];
}

function lineOf([, key, ms, count, writer]: SharedWriteId) {
  return { key, ms, count, writer, dead: false, hash: 0 };
}
