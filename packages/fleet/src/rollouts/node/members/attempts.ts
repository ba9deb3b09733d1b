/**
 * Remembers this member's last attempt to apply a version across the end of the process, as `Attempt` describes: in a file if the node
 * has a state file, and in the shared map if the member is one of those that may.
 */

import type { Logger } from "@hearsay/node/api/api";
import type { Disk } from "@hearsay/node/disk/disk";
import { fileProblem } from "@hearsay/node/disk/file-problem";
import { replaceFile } from "@hearsay/node/disk/replace-file";
import { readSavedJson } from "../../../files/node/saved-json.ts";
import { type Attempt, readAttempt, remembersAttempts } from "../../protocol/attempt.ts";
import { fieldsOf } from "../../protocol/json-fields.ts";
import type { Plan } from "../../protocol/plan.ts";
import type { Records } from "../model/records.ts";

interface AttemptsContext {
  /** Name of this member. */
  readonly self: string;
  readonly records: Records;
  readonly logger: Logger | undefined;
  /** Path of the node's state file. */
  readonly stateFile: string | undefined;
  readonly disk: Disk;
}

interface Saved {
  /** Id of the roll-out. */
  readonly rollout: string;
  readonly attempt: Attempt;
}

export class Attempts {
  readonly #name: string;
  readonly #context: AttemptsContext;
  readonly #path: string | undefined;
  /** As in the file. */
  #saved: Saved | undefined;
  /** The last write. One follows the other, because all use the same temporary file. */
  #writing: Promise<void> = Promise.resolve();

  /** @param name the name of the roll-outs */
  constructor(name: string, context: AttemptsContext) {
    this.#name = name;
    this.#context = context;
    const { stateFile } = context;
    this.#path = stateFile && `${stateFile}.rollout-${name}`;
  }

  /** Reads the file of an earlier process. */
  async load(): Promise<void> {
    if (this.#path === undefined) return;
    try {
      const { rollout, attempt } = fieldsOf<Saved>(await readSavedJson(this.#path, this.#context.disk));
      const read = readAttempt(attempt);
      if (read && typeof rollout === "string") this.#saved = { rollout, attempt: read };
    } catch (error) {
      this.#logProblem("read", error);
    }
  }

  last(plan: Plan): Attempt | undefined {
    return this.#saved?.rollout === plan.id ? this.#saved.attempt : this.#context.records.attempt(this.#name, plan);
  }

  /** Without this, only a restart in the middle of an attempt has other consequences. So it never rejects, as on a full disk. */
  async remember(plan: Plan, attempt: Attempt): Promise<void> {
    const { records, self } = this.#context;
    const isShared = remembersAttempts(plan, self, records.participants(this.#name).length);
    const shared = isShared ? records.writeAttempt(this.#name, plan, attempt).catch(() => {}) : undefined;
    await Promise.all([shared, this.#save({ rollout: plan.id, attempt })]);
  }

  async #save(saved: Saved): Promise<void> {
    if (this.#path === undefined) return;
    const path = this.#path;
    this.#saved = saved;
    this.#writing = this.#writing
      .then(() => replaceFile(path, [JSON.stringify(saved)], { disk: this.#context.disk }))
      .then(
        () => {},
        (error: unknown) => this.#logProblem("written", error),
      );
    await this.#writing;
  }

  #logProblem(what: string, error: unknown): void {
    const text = `roll-out of ${this.#name}: ${this.#path} cannot be ${what}: ${fileProblem(error)}`;
    this.#context.logger?.warn({ err: error, rollout: this.#name }, text);
  }
}
