/** The machine of one node or device of a test pool: its clocks, its link, its disk and the process that runs on it. */

import type { Logger } from "@hearsay/node/api/api";
import type { PoolOptions } from "@hearsay/node/api/options-api";
import { quietLogger } from "@hearsay/node/log/quiet-logger";
import type { Platform } from "@hearsay/node/platform/platform";
import { Scheduler, type TimeSource } from "@hearsay/node/time/scheduler";
import type { TestLink } from "./api.ts";
import type { MemoryDisk } from "./memory-disk.ts";
import type { VirtualTime } from "./virtual-time.ts";

/** The headers of IPv4 and UDP: bytes. */
const HEADER_BYTES = 28;

export class SimulatedHost implements TimeSource {
  /** The number from which the address follows. */
  readonly index: number;
  /** Undefined: the process uses the real disk. */
  readonly disk: MemoryDisk | undefined;
  link: TestLink = {};
  /** The wall clock minus the pool's: ms. */
  clockOffsetMs = 0;
  /** No timer fires before this virtual time: ms. */
  pausedUntil = 0;
  /** Length of each turn of the event loop: ms. 0: turns take no time. */
  turnMs = 0;
  isInSlowTurn = false;
  readonly #time: VirtualTime;
  #killed = new AbortController();

  constructor(index: number, time: VirtualTime, disk: MemoryDisk | undefined) {
    this.index = index;
    this.#time = time;
    this.disk = disk;
  }

  /** The parts of a new process. `signal` fires when the process is killed. */
  boot(platform: Omit<Platform, "bind" | "scheduler">, option: PoolOptions["logger"]) {
    // `silentAfter` would hide the kind of the logger from the node.
    const logger = quietLogger(option);
    this.#killed = new AbortController();
    const signal: AbortSignal = this.#killed.signal;
    return {
      platform: { ...platform, scheduler: new Scheduler(this), disk: this.disk?.mount(signal) ?? platform.disk },
      // A killed node still tries to save its files, which fails.
      options: { signal, ...(logger && this.disk && { logger: silentAfter(signal, logger) }) },
    };
  }

  kill(): void {
    this.pausedUntil = 0;
    this.#killed.abort();
  }

  /** Whether a UDP packet of this size passes the link. */
  passes(bytes: number, random: () => number): boolean {
    const { mtu = Number.POSITIVE_INFINITY, blocksUdp, loss } = this.link;
    return !blocksUdp && bytes + HEADER_BYTES <= mtu && !(loss && random() < loss);
  }

  /** A test whose handlers advance `now` mocks this as false, to turn the time budget on. */
  get isWorkInstant(): boolean {
    return true;
  }

  get isCommon(): boolean {
    return this.#time.isCommon;
  }

  now(): number {
    return this.#time.now();
  }

  wallNow(): number {
    return this.#time.wallNow() + this.clockOffsetMs;
  }

  setTimer(wake: () => void, delayMs: number): unknown {
    const timer = { wake };
    const fire = () => {
      if (this.now() < this.pausedUntil) this.#time.schedule(fire, this.pausedUntil - this.now());
      else timer.wake();
    };
    this.#time.schedule(fire, delayMs);
    return timer;
  }

  clearTimer(timer: unknown): void {
    if (timer) (timer as { wake: () => void }).wake = () => {};
  }

  afterInput(turn: () => void): void {
    this.setTimer(turn, 0);
  }

  requestTurn(): void {
    this.#time.requestTurn();
  }
}

function silentAfter(signal: AbortSignal, logger: Logger): Logger {
  const at = (level: keyof Logger) => (fields: object, message: string) => {
    if (!signal.aborted) logger[level](fields, message);
  };
  return { trace: at("trace"), debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error") };
}
