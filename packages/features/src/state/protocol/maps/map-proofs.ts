/**
 * Proofs that a copy of an owner's map is what the owner has written. The owner signs the version of its map together with a
 * hash of all live keys. So a proof covers deletions and omissions, too, and one signature is enough for all writes between two
 * packets. A copy with a proof is always at a version that the owner has signed, and any member can pass both on, also after
 * the owner's end.
 *
 *     statement   [owner, generation, version, hash of the keys' hashes in order of versions]
 *     key         [key, version, end of its time to live, value]
 *
 * Copies drop tombstones at different times, so the hash does not cover them.
 */

import type { Attestor } from "@hearsay/mesh/model/attestor";
import { Writer } from "@hearsay/wire";
import type { NodeWrite, OwnerDelta } from "../codec/messages.ts";
import type { OwnerMap } from "./owner-map.ts";

const hashBytes = 32;

export class MapProofs {
  readonly #attestor: Attestor;
  readonly #maxDriftMs: number;

  /** @param maxDriftMs how far the clocks of two members may differ */
  constructor(attestor: Attestor, maxDriftMs: number) {
    this.#attestor = attestor;
    this.#maxDriftMs = maxDriftMs;
  }

  /** The delta without a proof that its owner cannot have made: it signs nothing. */
  received(delta: OwnerDelta): OwnerDelta {
    return delta.proof && !this.#attestor.understands(delta.owner) ? { ...delta, proof: undefined } : delta;
  }

  /** Wall-clock time at which a key expires that has this much left: ms since 1970. */
  endIn(leftMs: number): number {
    return Math.floor(this.#attestor.wallNow() + leftMs);
  }

  /** Proves the present version of this node's own map. */
  prove(own: OwnerMap): Uint8Array {
    const live = Array.from(own.entries()).filter(({ value }) => value !== null);
    const statement = this.#statement(own.owner, own.generation, own.maxVersion, live);
    const bytes = this.#attestor.prove(statement);
    own.setProof(bytes);
    return bytes;
  }

  /**
   * Judges a delta of another owner. Returns the delta to apply, which has a proof only if that is valid. Undefined: refused.
   * @param live see `DeltaCheck`
   */
  check(delta: OwnerDelta, live: (() => readonly NodeWrite[]) | undefined): OwnerDelta | undefined {
    const { owner, generation, to, lastGcVersion, proof } = delta;
    if (proof && !live) return this.#attestor.mustProve(owner) ? undefined : { ...delta, proof: undefined };
    // A watermark above all versions would make peers send the complete map in every exchange.
    const isWhole = lastGcVersion <= to;
    const judgement = this.#attestor.judge(owner, isWhole ? proof : undefined, () =>
      this.#statement(owner, generation, to, live?.() ?? []),
    );
    if (judgement === "refused") return undefined;
    if (judgement === "accepted") return { ...delta, proof: undefined };
    if (!this.#attestor.mustProve(owner)) return delta;
    return { ...delta, writes: delta.writes.map((write) => this.#withSignedEnd(write)) };
  }

  /**
   * The remaining time to live does not depend on clocks, but is not signed, because every member passes on a smaller one. So it
   * cannot end a key before the signed time, by this node's clock, and delays that only as far as the clocks may differ.
   */
  #withSignedEnd(write: NodeWrite): NodeWrite {
    if (write.until === undefined) return write.leftMs === undefined ? write : { ...write, leftMs: undefined };
    const least = Math.max(0, write.until - this.#attestor.wallNow());
    const leftMs = Math.min(Math.max(write.leftMs ?? 0, least), least + this.#maxDriftMs);
    return { ...write, leftMs };
  }

  #statement(owner: string, generation: number, version: number, live: readonly NodeWrite[]): Uint8Array {
    const hashes = new Uint8Array(hashBytes * live.length);
    for (const [i, write] of live.entries()) hashes.set(this.#hashOf(write), hashBytes * i);
    const writer = new Writer({ dialect: "new" }).array(4).text(owner).uint(generation).uint(version);
    return writer.bytes(this.#attestor.hash(hashes)).finish();
  }

  #hashOf(write: NodeWrite): Uint8Array {
    if (write.signedHash === undefined) {
      const { key, version, until = 0, value } = write;
      const writer = new Writer({ dialect: "new" }).array(4).text(key).uint(version).uint(until).bytes(value);
      write.signedHash = this.#attestor.hash(writer.finish());
    }
    return write.signedHash;
  }
}
