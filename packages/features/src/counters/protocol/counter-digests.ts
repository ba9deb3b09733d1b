/**
 * Digests of a counter table, and their comparison. A page lists all generations in a range of ids. A partial digest lists only the
 * recently changed generations of a bucket, with one checksum for the rest, so its size does not depend on the age of the pool.
 */

import { setNewest } from "@hearsay/core";
import type { CounterProofs } from "./counter-proofs.ts";
import { type Digest, type IdVersion, idVersionBytes } from "./table/counter-codec.ts";
import { CounterConflicts } from "./table/counter-conflicts.ts";
import type { CounterTable } from "./table/counter-table.ts";
import { boundsOf, bucketOf, idBeside } from "./table/generation-buckets.ts";

/** Number of rounds for which a changed generation is listed. */
const recentRounds = 60;
/** Maximum number of recent generations in a bucket. */
const maxRecent = 256;
/** A bucket with at most this many other generations is listed whole. */
const fewQuiet = 4;
/** The weight that the earlier packets keep in a moving average, with each new packet. */
const decay = 15 / 16;

export class CounterDigests {
  readonly #table: CounterTable;
  readonly #conflicts: CounterConflicts;
  /** By bucket and id: the round of the last change, the latest last. */
  readonly #recent: Map<string, number>[] = [];
  #round = 0;
  /** Moving sums over the received packets with changes. */
  readonly #received = { generations: 0, bytes: 1 };

  constructor(table: CounterTable) {
    this.#table = table;
    this.#conflicts = new CounterConflicts(table);
  }

  /** A packet has changed this generation. */
  onNews(id: string): void {
    setNewest((this.#recent[bucketOf(id)] ??= new Map()), id, this.#round, maxRecent);
  }

  /** A packet of this size has brought changes of so many generations. */
  onChanges(generations: number, bytes: number): void {
    const received = this.#received;
    received.generations = decay * received.generations + generations;
    received.bytes = decay * received.bytes + bytes;
  }

  /** Number of generations whose changes usually fit into these bytes. Their list in a digest fits, too. */
  generationsIn(bytes: number): number {
    const received = this.#received;
    return Math.floor(bytes / Math.max(idVersionBytes, received.bytes / received.generations));
  }

  onRound(): void {
    this.#round++;
    this.#conflicts.onRound();
    this.#recent.forEach((recent) => {
      for (const [id, round] of recent) if (round < this.#round - recentRounds) recent.delete(id);
    });
  }

  /** Ids of the recent generations of a bucket, the latest first. The generation of this process is always recent. */
  recent(bucket: number): string[] {
    const { ownId } = this.#table;
    const ids = [...(this.#recent[bucket]?.keys() ?? [])].reverse();
    return bucketOf(ownId) === bucket ? [ownId, ...ids] : ids;
  }

  hasHistory(bucket: number): boolean {
    return this.#table.idsOf(bucket).length > (this.#recent[bucket]?.size ?? 0) + fewQuiet;
  }

  /** Lists `count` generations of a bucket from this index on. Consecutive pages leave no id out. */
  page(bucket: number, start: number, count: number): Digest {
    const ids = this.#table.idsOf(bucket);
    const { first, last } = boundsOf(bucket);
    const next = ids[start + count];
    const bounds = { first: start === 0 ? first : (ids[start] ?? last), last: next ? idBeside(next, -1n) : last };
    return { ...this.#list(ids.slice(start, start + count)), ...bounds };
  }

  partial(bucket: number, ids: readonly string[], isFinal = false): Required<Digest> {
    const table = this.#table;
    const listed = [...new Set(ids)].flatMap((id) => (bucketOf(id) === bucket && table.generation(id)) || []);
    const checksum = listed.reduce((sum, one) => (sum - one.checksum()) >>> 0, table.checksums()[bucket]!);
    const rest = { checksum, count: table.idsOf(bucket).length - listed.length, isFinal };
    return { ...this.#list(ids), ...boundsOf(bucket), rest };
  }

  /**
   * The versions above which this node lacks changes of the digest's sender (`wanted`), and the reverse (`newer`).
   * @param startFor where to start with a generation that has the same version on both sides, but other contents
   * @param waitsForDrops whether such a generation waits for its copy: see `CounterConflicts`
   */
  compare(
    { first, last, have, contents, rest }: Digest,
    proofs: CounterProofs | undefined,
    startFor: (version: number) => number,
    waitsForDrops = true,
  ): Record<"wanted" | "newer", IdVersion[]> {
    const table = this.#table;
    const wanted: IdVersion[] = [];
    const newer: IdVersion[] = [];
    have.forEach(({ id, version }, i) => {
      const ours = table.versionOf(id);
      const needed = proofs?.neededFrom(id) ?? ours;
      if (version > ours || (needed < ours && version !== ours)) wanted.push({ id, version: needed });
      if (version < ours) newer.push({ id, version });
      if (version !== ours || contents[i] === table.contentOf(id)) return;
      // Counts that lack their proofs may be false, so they never wait.
      if (waitsForDrops && needed === ours && !this.#conflicts.isCopyDue(id, contents[i]!)) return;
      const conflict = { id, version: startFor(version) };
      wanted.push(conflict);
      newer.push(conflict);
    });
    if (rest) return { wanted, newer };
    const listed = new Set(have.map(({ id }) => id));
    for (let bucket = bucketOf(first); bucket <= bucketOf(last); bucket++)
      for (const id of table.idsOf(bucket))
        if (id >= first && id <= last && !listed.has(id) && table.versionOf(id) > 0) newer.push({ id, version: 0 });
    return { wanted, newer };
  }

  #list(ids: readonly string[]): Omit<Digest, "first" | "last"> {
    return {
      type: "digest",
      have: ids.map((id) => ({ id, version: this.#table.versionOf(id) })),
      contents: Uint32Array.from(ids, (id) => this.#table.contentOf(id)),
    };
  }
}
