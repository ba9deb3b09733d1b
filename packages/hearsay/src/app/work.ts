/** The option `work` of `run`: the program's own work, which the stop aborts and awaits. */

import { setTimeout as sleep } from "node:timers/promises";
import { optionError } from "@hearsay/node/api/errors";
import { errorText } from "@hearsay/node/log/redacted-errors";
import { isAbortBy, isPlainAbort } from "./aborts.ts";
import { excuseLateCall } from "./late-calls.ts";

type Task = (signal: AbortSignal) => unknown;

export class Work {
  #onFailure = () => {};
  /** Resolves when a task has thrown. */
  readonly failed = new Promise<void>((resolve) => (this.#onFailure = resolve));
  readonly #stop = new AbortController();
  readonly signal: AbortSignal = this.#stop.signal;
  #ended: Promise<unknown> = Promise.resolve();
  readonly #tasks: readonly Task[];

  /** @throws NodeError BAD_OPTION */
  constructor(work: Task | readonly Task[] = []) {
    this.#tasks = [work].flat();
    if (this.#tasks.some((task) => typeof task !== "function"))
      throw optionError("work", work, "must be a function or an array of functions", {
        hint: "use work: async (signal) => { … }",
      });
  }

  start(): void {
    const call = async (task: Task) => task(this.signal);
    this.#ended = Promise.all(this.#tasks.map((task) => call(task).catch((error) => this.#onError(error))));
  }

  abort(): void {
    this.#stop.abort();
  }

  endsWithin(ms: number): Promise<boolean> {
    return Promise.race([this.#ended.then(() => true), sleep(ms, false)]);
  }

  #onError(error: unknown): void {
    if (this.signal.aborted && (isPlainAbort(error) || isAbortBy(this.signal, error) || excuseLateCall(error))) return;
    console.error(errorText(error));
    process.exitCode = 1;
    this.#onFailure();
  }
}
