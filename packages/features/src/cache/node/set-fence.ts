/**
 * Chooses the version that each attempt of a `set` names. A prompt `set` is concurrent with the writes that it meets, and takes the
 * latest version. A `set` that had to wait takes the version of its start, and deletes the key if the owner refuses that.
 * All times are monotonic ms.
 */

import type { Operation, SetOperation } from "./messages.ts";
import { versionBefore } from "./table.ts";

/** A write that takes longer has waited, also if each attempt was answered. */
export const PROMPT_MS = 250;
/** A prompt `set` that other writes have overtaken this often deletes the key, too. */
const MAX_CONFLICTS = 12;

export class SetFence {
  #version: number | undefined;
  #conflicts = 0;
  /** The owner whose table had `#version` at the start of the call. */
  #datedFor: string | undefined;
  #isInDoubt = false;

  constructor(version: number | undefined) {
    this.#version = version;
  }

  /** @param known the latest known version of the owner's table */
  attempt(set: SetOperation, known: number): Operation {
    this.#version ??= known;
    return this.#isInDoubt ? { verb: "delete", key: set.key } : { ...set, version: this.#version };
  }

  /** @param waitedMs 0 for a prompt `set` */
  onConflict(owner: string, version: number, waitedMs: number): void {
    if (++this.#conflicts >= MAX_CONFLICTS || this.#datedFor === owner) this.giveUp();
    if (waitedMs > 0) this.#datedFor = owner;
    this.#version = versionBefore(version, waitedMs);
  }

  /** The version of a prompt conflict is later than the start of the call. */
  onWait(): void {
    if (this.#conflicts > 0 && this.#datedFor === undefined) this.#version = 0;
  }

  giveUp(): void {
    this.#isInDoubt = true;
  }
}
