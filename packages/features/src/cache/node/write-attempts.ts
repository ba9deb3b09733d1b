/**
 * The decisions between the attempts of one write: which operation goes to the owner, and what a refusal means.
 *
 * Each attempt of a `set` names a version. A prompt `set` is concurrent with the writes that it meets, and takes the latest version.
 * A `set` that had to wait takes the version of its start, and deletes the key if the owner refuses that. All times are monotonic ms.
 */

import { READ_MS } from "./lane.ts";
import { type Done, type Operation, valueOfItem, WRITE_MS } from "./messages.ts";
import type { Owners, Terms } from "./owners.ts";
import { versionBefore } from "./table.ts";

/** A write that takes longer has waited, also if each attempt was answered. */
export const PROMPT_MS = 250;
/** A prompt `set` that other writes have overtaken this often deletes the key, too. */
const MAX_CONFLICTS = 12;
/** Up to this size, the first attempt of a write shares a request with the reads. */
const QUICK_BYTES = 16 * 1024;

export interface Write {
  readonly operation: Operation;
  readonly beganAt: number;
  readonly terms: Terms;
}

export interface Written {
  /** The write that the owner has confirmed. */
  readonly write: Write;
  readonly hadValue: boolean;
  /** The table's version after the write, or 0 if another write may have come between its start and its end. */
  readonly version: number;
}

/** The neighbours of a write among this node's writes of its key. */
export interface Neighbours {
  readonly previous?: Written | undefined;
  /** A later write, which replaces one that has to wait. */
  next?(): Write | undefined;
}

export class WriteAttempts {
  readonly #owners: Owners;
  readonly #neighbours: Neighbours;
  write: Write;
  /** The version that the next attempt of a `set` names. Undefined: the latest known one. */
  #version: number | undefined;
  /** The owner whose table had `#version` at the start of the call. */
  #datedFor: string | undefined;
  #conflicts = 0;
  /** Whether a `set` deletes the key instead. */
  #isInDoubt = false;
  /** The number of backoffs so far. */
  #waits = 0;
  /** A `set` counts as older by this time. */
  #marginMs = 0;

  constructor(owners: Owners, write: Write, neighbours: Neighbours, now: number) {
    this.#owners = owners;
    this.write = write;
    this.#neighbours = neighbours;
    if (this.#hasWaited(now)) this.#version = neighbours.previous?.version ?? 0;
  }

  /** A write that has waited gives way to this node's next write of the key. */
  skipToLatest(now: number): void {
    if (this.#hasWaited(now)) this.write = this.#neighbours.next?.() ?? this.write;
  }

  /** Whether the next attempt shares a request with the reads. */
  isQuick(leftMs: number): boolean {
    const bytes = valueOfItem(this.write.operation)?.length ?? 0;
    return this.#waits === 0 && leftMs >= READ_MS && bytes <= QUICK_BYTES;
  }

  /** @param known the latest known version of the owner's table */
  nextOperation(known: number): Operation {
    const { operation } = this.write;
    if (operation.verb !== "set") return operation;
    this.#version ??= this.#waits === 0 ? known : 0;
    return this.#isInDoubt ? { verb: "delete", key: operation.key } : { ...operation, version: this.#version };
  }

  /** Counts a backoff, and returns the number of the earlier ones. */
  countWait(): number {
    return this.#waits++;
  }

  /** Writes leave no trace while no owner exists. The margin reaches beyond the versions of a table that is created later. */
  onNoOwner(now: number): void {
    if (now - this.write.beganAt > PROMPT_MS && this.#owners.areNone) this.#marginMs = WRITE_MS - PROMPT_MS;
  }

  /** The owner is silent, or does not hold the key yet. */
  onDelay(): void {
    // The version of a prompt conflict is later than the start of the call.
    if (this.#conflicts > 0 && this.#datedFor === undefined) this.#version = 0;
  }

  /** The owner has refused a `set`, because the key has changed since the version that the `set` names. */
  onConflict(owner: string, version: number, now: number): void {
    const { beganAt, terms } = this.write;
    const hasWaited = this.#hasWaited(now);
    const waitedMs = hasWaited ? now - beganAt + this.#marginMs : 0;
    if (hasWaited && this.#owners.isSuccessor(owner, terms)) this.#isInDoubt = true;
    if (++this.#conflicts >= MAX_CONFLICTS || this.#datedFor === owner) this.#isInDoubt = true;
    if (waitedMs > 0) this.#datedFor = owner;
    this.#version = versionBefore(version, waitedMs);
  }

  /** `Written.version` after the owner has confirmed `sent`. */
  versionAfter(
    sent: Operation,
    { newVersion = 0, formerVersion = 0 }: Done,
    tableVersion: number,
    now: number,
  ): number {
    if (sent.verb === "set") return newVersion;
    const wasUndisturbed = formerVersion > 0 && formerVersion <= versionBefore(tableVersion, now - this.write.beganAt);
    return wasUndisturbed ? tableVersion : 0;
  }

  #hasWaited(now: number): boolean {
    return this.#waits > 0 || now - this.write.beganAt > PROMPT_MS;
  }
}
