/** The calls of a member or device to the program whose versions it rolls out, each with a time limit. */

import { NodeError } from "@hearsay/node/api/errors";
import { onAbort } from "@hearsay/node/api/on-abort";
import type { TimeSource } from "@hearsay/node/time/scheduler";
import { versionProblem } from "../../protocol/plan.ts";
import type { RolloutOptions } from "./rollout-api.ts";

const DEFAULT_CHECK_TIMEOUT_MS = 60_000;

/** The time limit of a call has passed. */
export class LimitError extends Error {}

export class Program {
  readonly #options: Omit<RolloutOptions, "signal">;
  readonly #time: TimeSource;
  readonly #isVersion: (version: string) => boolean;

  /** @param isVersion whether a report can hold the version */
  constructor(options: Omit<RolloutOptions, "signal">, time: TimeSource, isVersion: (version: string) => boolean) {
    this.#options = options;
    this.#time = time;
    this.#isVersion = isVersion;
  }

  get hasCheck(): boolean {
    return this.#options.isHealthy !== undefined;
  }

  /** The version at the start. @throws NodeError ROLLOUT */
  async firstVersion(name: string, signal?: AbortSignal): Promise<string> {
    const { version } = this.#options;
    return this.version(typeof version === "string" ? version : "", signal).catch((error: unknown) => {
      throw new NodeError("ROLLOUT", `roll-out of ${name}: ${textOf(error)}`, { cause: error });
    });
  }

  /**
   * The installed version. Rejects if the program does not name a valid one in time.
   * @param assumed the result if the program has no function that reads the version
   */
  async version(assumed: string, signal?: AbortSignal): Promise<string> {
    const { version } = this.#options;
    if (typeof version === "string") return assumed;
    try {
      const found: unknown = await this.#ask(() => version.call(this.#options), signal);
      if (typeof found === "string" && this.#isVersion(found)) return found;
      throw new Error(
        typeof found === "string" && found !== ""
          ? "the reported version is too long"
          : "the reported version is empty or not a string",
      );
    } catch (error) {
      throw new Error(`the installed version cannot be read: ${textOf(error)}`, { cause: error });
    }
  }

  /** Rejects with the reason if the installed version does not work. */
  async check(signal: AbortSignal): Promise<void> {
    const { isHealthy } = this.#options;
    if (isHealthy && !(await this.#ask(() => isHealthy.call(this.#options), signal)))
      throw new Error("isHealthy returned false");
  }

  #ask<T>(call: () => T | Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    const { checkTimeoutMs: ms = DEFAULT_CHECK_TIMEOUT_MS } = this.#options;
    return limited(this.#time, ms, `the check timed out after ${ms / 1000} s`, signal, call);
  }
}

/** Rejects with a `LimitError` after this time, or with the reason of the signal. The signal of `call` then fires. Leaves no timer. */
export function limited<T>(
  time: TimeSource,
  ms: number,
  problem: string,
  signal: AbortSignal | undefined,
  call: (signal: AbortSignal) => T | Promise<T>,
): Promise<T> {
  const abort = new AbortController();
  return new Promise<T>((resolve, reject) => {
    signal?.throwIfAborted();
    const clear = () => {
      time.clearTimer(timer);
      stopListening();
    };
    const end = (reason: unknown) => {
      clear();
      reject(reason);
      abort.abort(reason);
    };
    const timer = time.setTimer(() => end(new LimitError(problem)), ms);
    const stopListening = onAbort(signal, () => end(signal?.reason));
    new Promise<T>((answer) => answer(call(abort.signal))).finally(clear).then(resolve, reject);
  });
}

/** Throws if no member or device may apply the version. */
export function requireHarmless(version: string): void {
  const problem = versionProblem(version);
  if (problem !== undefined) throw new Error(`the version was rejected because it ${problem}`);
}

/**
 * The part of a time limit that is left for `apply` after a fetch: ms. At least a tenth, because a command that is ended at once may leave
 * half an installation. Whole seconds are taken off, so that messages stay readable.
 */
export const timeLeft = (limitMs: number, fetchMs: number): number =>
  Math.max(Math.ceil(limitMs / 10), limitMs - 1000 * Math.floor(fetchMs / 1000));

export const missingFile = (limitMs: number): string => `the file did not arrive within ${limitMs / 1000} s`;

export const otherVersion = (found: string): string => `apply succeeded, but the installed version is ${found}`;

export const textOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
