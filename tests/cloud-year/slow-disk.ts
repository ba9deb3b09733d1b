/**
 * Makes the calls of a test pool's disk take time. The public API has no such fault, so this file wraps the method `mount` of
 * `hearsay/src/test-pool/memory-disk.ts`, which the pool calls at each start of a process. Older builds have the same method.
 */
import type { TestDisk, TestPool } from "hearsay/testing";

type Calls = Record<string, unknown>;

/** Replaces each function, also in the files that `open` returns. */
function intercepted(calls: Calls, intercept: (call: () => unknown) => unknown): Calls {
  const ofFile = (file: unknown): unknown =>
    file instanceof Promise ? file.then(ofFile) : intercepted(file as Calls, intercept);
  const entries = Object.entries(calls).map(([name, call]) => [
    name,
    (...args: unknown[]) => {
      const result = intercept(() => (call as (...args: unknown[]) => unknown)(...args));
      return name === "open" ? ofFile(result) : result;
    },
  ]);
  return Object.fromEntries(entries);
}

export class SlowDisk {
  readonly #pool: TestPool;
  #callMs = 0;
  #slowUntil = 0;
  #hasDelayed = false;

  /**
   * Affects the processes that start from now on.
   * @param block stops the process during a synchronous call
   */
  constructor(pool: TestPool, disk: TestDisk, block: (callMs: number, limitMs: number) => void) {
    this.#pool = pool;
    const memory = disk as TestDisk & { mount(killed: AbortSignal): Calls & { sync: Calls } };
    const mount = memory.mount.bind(memory);
    const blocking = (call: () => unknown) => {
      if (this.#delays()) block(this.#callMs, this.#remainingMs);
      return call();
    };
    const waiting = async (call: () => unknown) => {
      if (this.#delays()) await pool.advance(Math.min(this.#callMs, this.#remainingMs));
      return call();
    };
    memory.mount = (killed) => {
      const { sync, ...promised } = mount(killed);
      return { ...intercepted(promised, waiting), sync: intercepted(sync, blocking) };
    };
  }

  /** Each call takes `callSeconds`, but ends when the disk recovers after `seconds`. Resolves at that time. */
  async slowDown({ callSeconds, seconds }: { callSeconds: number; seconds: number }): Promise<void> {
    this.#callMs = callSeconds * 1000;
    this.#slowUntil = this.#pool.now() + seconds * 1000;
    await this.#pool.advance(seconds * 1000);
    if (!this.#hasDelayed) throw new Error("the slow disk has seen no call, so the story has tested nothing");
  }

  get #remainingMs(): number {
    return this.#slowUntil - this.#pool.now();
  }

  #delays(): boolean {
    if (this.#remainingMs <= 0) return false;
    this.#hasDelayed = true;
    return true;
  }
}
