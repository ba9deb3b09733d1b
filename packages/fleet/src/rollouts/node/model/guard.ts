/** The roll-outs that a member or device obeys if it has a list of operators. `../../protocol/signed.ts` has the rules. */

import { verifySignature } from "@hearsay/features/identity/node/ed25519";
import type { Logger } from "@hearsay/node/api/api";
import type { Disk } from "@hearsay/node/disk/disk";
import { fileProblem } from "@hearsay/node/disk/file-problem";
import { replaceFile } from "@hearsay/node/disk/replace-file";
import type { PoolFile } from "../../../files/node/file-api.ts";
import { readSavedJson } from "../../../files/node/saved-json.ts";
import { obeyedRollout, readSignedRollout, type SignedRollout } from "../../protocol/signed.ts";
import type { Records } from "./records.ts";

export interface GuardContext {
  /** Public keys of the operators. Undefined: any member is obeyed. */
  readonly operators: () => readonly string[] | undefined;
  /** The file that keeps the roll-outs across a restart. */
  readonly path: string | undefined;
  readonly disk: Disk;
  readonly logger: Logger | undefined;
}

export class Guard {
  readonly #context: GuardContext;
  /** By name. Only operators add names. */
  readonly #held = new Map<string, SignedRollout>();
  #saving: Promise<void> = Promise.resolve();
  #isDirty = false;

  constructor(context: GuardContext) {
    this.#context = context;
  }

  get operators(): readonly string[] | undefined {
    return this.#context.operators();
  }

  /** Reads the file of an earlier process. */
  async load(): Promise<this> {
    const { path, disk } = this.#context;
    try {
      const saved = path === undefined ? undefined : await readSavedJson(path, disk);
      for (const [name, value] of Object.entries(Object(saved))) {
        const rollout = readSignedRollout(value);
        if (rollout) this.#held.set(name, rollout);
      }
    } catch (error) {
      this.#logProblem("read", error);
    }
    return this;
  }

  /** Takes what operators have signed from `seen`, and returns the roll-out to obey. Only for a guard with operators. */
  obey(name: string, seen: SignedRollout | undefined): SignedRollout | undefined {
    const kept = this.#held.get(name);
    const held = obeyedRollout(name, kept, seen, { keys: this.operators ?? [], verify });
    if (held === undefined || held === kept || JSON.stringify(held) === JSON.stringify(kept)) return held;
    this.#held.set(name, held);
    this.#save();
    return held;
  }

  names(): IterableIterator<string> {
    return this.#held.keys();
  }

  /** Resolves when the file has all that this guard holds, or a warning says why it has not. */
  saved(): Promise<void> {
    return this.#saving;
  }

  /**
   * The path of a fetched file. Any member can publish a file under a signed version, so without a list of publishers only the files of
   * operators count.
   */
  pathOf({ path, publicKey, publisher }: PoolFile, publishers: readonly string[] | undefined): string {
    if (publishers !== undefined || (this.operators?.includes(publicKey) ?? true)) return path!;
    throw new Error(`the file was published by ${publisher}, which is neither an operator nor a listed publisher`);
  }

  #save(): void {
    const { path, disk } = this.#context;
    if (path === undefined || this.#isDirty) return;
    this.#isDirty = true;
    this.#saving = this.#saving.then(async () => {
      this.#isDirty = false;
      const text = JSON.stringify(Object.fromEntries(this.#held));
      await replaceFile(path, [text], { disk }).catch((error: unknown) => this.#logProblem("written", error));
    });
  }

  #logProblem(what: string, error: unknown): void {
    const { logger, path } = this.#context;
    const effect = "after a restart, this node cannot restore signed roll-outs that the pool has lost";
    logger?.warn({ err: error }, `${path} cannot be ${what}: ${fileProblem(error)}; ${effect}`);
  }
}

export const verify = (bytes: Uint8Array, signature: string, key: string): boolean =>
  verifySignature(bytes, Buffer.from(signature, "base64url"), key);

/** The records as a member sees them that obeys the guard. */
export function guardedRecords(pool: Records, guard: Guard): Records {
  const rollout = (name: string) => {
    const seen = pool.rollout(name);
    if (guard.operators === undefined) return seen;
    const held = guard.obey(name, seen);
    // The marks of a plan still count after a member has deleted or replaced the plan.
    return held && held.plan.id !== seen?.plan.id ? guard.obey(name, pool.marked(name, held.plan)) : held;
  };
  return {
    ...pool,
    operators: () => guard.operators,
    saved: () => guard.saved(),
    rollout,
    startOf: (name, plan) => (guard.operators && plan.signed ? new Date(plan.signed.issued) : pool.startOf(name, plan)),
    names: () =>
      guard.operators ? [...new Set([...pool.names(), ...guard.names()])].filter(rollout).sort() : pool.names(),
    attempt(name, plan) {
      const attempt = pool.attempt(name, plan);
      if (!attempt || guard.operators === undefined) return attempt;
      // Any member can write this key, so it must not choose a version.
      const { version, from = version } = plan;
      return attempt.version === version || attempt.version === from ? { ...attempt, before: from } : undefined;
    },
  };
}
