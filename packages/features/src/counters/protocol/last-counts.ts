/** The counts that this node sends at its exit (`mesh/src/model/last-writes.ts`). Counts that the log lacks stay unsent. */

import { UnsettledWrites } from "@hearsay/mesh/exit/unsettled-writes";
import type { LastMessage, LastWrites } from "@hearsay/mesh/model/last-writes";
import { DeltaBatch, deltaForPeer, packSigned } from "./counter-batch.ts";
import type { CounterProofs } from "./counter-proofs.ts";
import { encodeCounterMessage, type IdVersion } from "./table/counter-codec.ts";
import type { CounterTable } from "./table/counter-table.ts";

const unlimited = Number.POSITIVE_INFINITY;

export class LastCounts {
  /** By the versions of this process's generation. */
  readonly unsettled = new UnsettledWrites();
  readonly #table: CounterTable;
  readonly #packetBytes: number;
  readonly #proofsFor: (peer: string) => CounterProofs | undefined;
  /** The generation of this process after its latest write. */
  #written: IdVersion | undefined;

  constructor(table: CounterTable, packetBytes: number, proofsFor: (peer: string) => CounterProofs | undefined) {
    this.#table = table;
    this.#packetBytes = packetBytes;
    this.#proofsFor = proofsFor;
  }

  /** This process has added to a counter, or has deleted one. */
  onWrite(): void {
    const id = this.#table.ownId;
    this.unsettled.onWrite(this.#written?.id === id ? this.#written.version : 0);
    this.#written = { id, version: this.#table.versionOf(id) };
  }

  /** Several additions to one counter are one write. */
  all(): LastWrites[] {
    const { from, partners } = this.unsettled;
    if (from === undefined) return [];
    const table = this.#table;
    const count = table.deltaOf(table.ownId, from)?.tallies.length ?? 0;
    return [{ count, partners, messages: ({ name }) => this.#messages(from, name) }];
  }

  *#messages(from: number, to: string): Generator<LastMessage> {
    const table = this.#table;
    let versions = table.deltaOf(table.ownId, from)?.tallies.map(({ version }) => version) ?? [];
    for (const { bytes, version: reached } of this.#packets(from, to)) {
      const later = versions.filter((version) => version > reached);
      yield { bytes, writes: versions.length - later.length };
      versions = later;
    }
  }

  /** The packets, each with the version that it reaches. */
  *#packets(from: number, to: string): Generator<{ bytes: Uint8Array; version: number }> {
    const id = this.#table.ownId;
    const signed = this.#proofsFor(to)?.deltasOf(id, from);
    for (const deltas of packSigned(signed ?? [], this.#packetBytes, unlimited))
      yield { bytes: encodeCounterMessage({ type: "signed", deltas }), version: deltas.at(-1)!.delta.to };
    const delta = signed ? undefined : deltaForPeer(this.#table, id, from, unlimited);
    if (delta === undefined) return;
    const batch = new DeltaBatch(this.#packetBytes, unlimited);
    batch.add(delta);
    for (const generations of batch.packets())
      yield { bytes: encodeCounterMessage({ type: "delta", generations }), version: generations.at(-1)!.to };
  }
}
