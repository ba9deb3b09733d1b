/** The contract between a running history and its checkers. A checker makes the calls of one feature, and holds the docs' promises. */
import type { Device, HearsayNode, Ring, RolloutOptions } from "hearsay";
import type { ScheduledJob } from "hearsay/app";
import type { Cache } from "hearsay/cache";
import type { ExpressStore } from "hearsay/rate-limit";
import type { TestPool } from "hearsay/testing";
import type { OwnerLibrary } from "../owner-model/program.ts";
import type { Call, DeviceSpec, Ending, History, NodeSpec, Step } from "./history.ts";

/** The time in which a pool recovers after its last fault (docs/start/guarantees.md): ms. */
export const RECOVERY_MS = 120_000;

/** A broken promise. */
export interface Violation {
  /** The checker and the promise, such as `channels: missed`. Shrinking keeps the kind. */
  readonly kind: string;
  readonly text: string;
}

/** A computer, with a disk that outlasts its processes. */
export interface Machine {
  readonly name: string;
  /** Of a device, only `zone` is set. */
  readonly spec: NodeSpec;
  readonly device?: DeviceSpec;
  /** Its node's number, or its latest device, for the calls of the pool. Undefined before the first start. */
  place?: number | Device;
  /** The warnings in its log since the latest start. */
  warnings: string[];
  pausedUntil: number;
  /** The length of its latest slow turns, and their end: infinite while they last. */
  turnMs: number;
  slowUntil: number;
  clockOffsetMs: number;
  /** The latest time at which the disk was full: infinite while it is. */
  fullUntil: number;
  isRetired?: boolean;
  hasLostIdentity?: boolean;
}

/** The parts of a process's program that `RecoveryChecker` probes. */
export interface Service {
  readonly ring?: Ring | undefined;
  hasDrained?: boolean;
  readonly cache?: Cache<string> | undefined;
  /** Whether a key that this process owns has missed in the latest probe of the cache. */
  missesOwnKey?: boolean;
  /** By job: when this process last began a run, by the pool's clock. 0: never. */
  readonly lastRuns: Map<string, number>;
}

export interface Process<Api = HearsayNode> {
  /** The machine's name with the number of the start: `n1#2`. */
  readonly name: string;
  readonly machine: Machine;
  readonly api: Api;
  /** When its start began. */
  readonly startedAt: number;
  /** Objects of the API that its program holds. The node refers to them from closures, which `tableSizes` does not read. */
  handles?: readonly object[];
  service?: Service;
  /** When `ready()` resolved. */
  readyAt?: number;
  /** Set when it begins to end. */
  ending?: Ending;
  /** The option `timeoutMs` of its leave. */
  leaveTimeoutMs?: number | undefined;
}

export interface Context {
  readonly history: History;
  readonly pool: TestPool;
  /** The processes that have started and have not begun to end. */
  readonly nodes: readonly Process[];
  readonly devices: readonly Process<Device>[];
  /** All processes of nodes so far. */
  readonly started: readonly Process[];
  /** Whether the history so far is a deploy: no pause or slow turn, no fault of the network, and no process has ended without a complete leave. */
  readonly isOrderly: boolean;
  /** The latest time of a crash, a pause, or a fault of the network. A thin link is no such fault: it delivers all data. */
  readonly disturbedAt: number;
  /** The time on a right wall clock: that of the pool, plus all downtimes. */
  readonly wallNow: number;
  readonly library: OwnerLibrary;
  /** The jobs that `library` has scheduled. */
  readonly jobs: readonly ScheduledJob[];
  createStore(node: HearsayNode, options: { timeoutMs?: number }): ExpressStore;
  report(kind: string, text: string): void;
  /** Whether no fault lies between two nodes now, and the first one knows that the second one is alive. */
  reaches(from: Process, to: Process, allowsThinLinks?: boolean): boolean;
  /**
   * Watches a call. It has to settle before the history ends. It may reject only with these codes, because its process ends, or
   * because its disk was full. Resolves to its result, or to undefined after a rejection.
   * @param since when the call began. Default: now
   */
  call<T>(
    process: Process<unknown>,
    what: string,
    promise: Promise<T>,
    codes?: readonly string[],
    since?: number,
  ): Promise<{ readonly value: T } | undefined>;
  /** Resolves after this virtual time, at the next step or check of the history. */
  sleep(ms: number): Promise<void>;
  /** Takes a further step after the recovery. */
  take(step: Step): Promise<void>;
  /** Adds a line to the trace. */
  note(text: string): void;
}

export interface Checker {
  /** Time after the end of all faults within which `unmet` has to be empty: ms. Default: two minutes, or six with zones. */
  readonly patienceMs?: number;
  /** The roll-outs that a device takes part in. */
  rolloutsOf?(machine: Machine): Record<string, Omit<RolloutOptions, "signal">>;
  onStart?(process: Process): void;
  onReady?(process: Process): void;
  onDeviceStart?(process: Process<Device>): void;
  /** @param ended resolves when `leave` or `close` has resolved, to false if the process was killed first */
  onEnd?(process: Process, ended: Promise<boolean>): void;
  /** The process is about to be killed, perhaps during its leave. */
  onKill?(process: Process): void;
  /** A step begins or ends a fault. */
  onFault?(step: Step): void;
  onCall?(call: Call, process: Process): void;
  onDeviceCall?(call: Call, process: Process<Device>): void;
  /** The state files of a machine were copied, or replaced with that copy. */
  onFiles?(step: "back-up" | "restore", machine: Machine): void;
  /** Checks the promises that hold at any time. */
  check?(): void;
  /** The step `measure`: the pool is at rest, and has forgotten its guests. */
  measure?(): void;
  /** The step `end-period`. */
  onPeriodEnd?(): void;
  /** All faults have ended for good, and all nodes run. */
  onHealed?(): void;
  /** The promises that hold eventually, and do not hold yet. */
  unmet?(): Iterable<Violation> | AsyncIterable<Violation>;
  /** The pool has recovered, and no promise is broken. The checkers take their turns in the order of their list. */
  afterRecovery?(): Promise<void>;
  /** The history is over, and its nodes have not closed yet. */
  onFinish?(): void;
}

/** The processes that are in the pool of this one, itself included. */
export const zoneOf = <P extends Process<unknown>>(processes: readonly P[], { machine }: Process<unknown>): P[] =>
  processes.filter((other) => other.machine.spec.zone === machine.spec.zone);

/** How late slow turns can have made a timer of this machine since a time: ms. */
export const turnMsSince = ({ turnMs, slowUntil }: Machine, since: number): number => (slowUntil >= since ? turnMs : 0);

export const hasWarned = ({ warnings }: Machine, words: string): boolean =>
  warnings.some((text) => text.includes(words));

/** A value with a number that identifies it, and about this many more bytes, which compression does not remove. */
export function valueFor(id: number, bytes: number): Uint8Array {
  const value = Buffer.alloc(4 + bytes);
  value.writeUInt32BE(id);
  for (let i = 4, x = id + 1; i < value.length; i++)
    value[i] = (x = (Math.imul(x, 1_664_525) + 1_013_904_223) | 0) >>> 24;
  return value;
}

export const idOf = (value: unknown): number | undefined =>
  value instanceof Uint8Array ? Buffer.from(value.subarray(0, 4)).readUInt32BE() : undefined;

/** Whether no fault has happened since a time, nor so shortly before it that members may still be taken for failed. */
export const isCalmSince = ({ disturbedAt }: Context, since: number): boolean => disturbedAt < since - 15_000;

/** Whether a node says that it has stopped waiting for the pool's data. */
export const isNotSynced = ({ api }: Process): boolean =>
  api.health().reasons.some(({ code }) => code === "not-synced");

/** The ready members whose data a new node gets. */
export const eldersOf = ({ nodes }: Context, process: Process): Process[] =>
  zoneOf(nodes, process).filter((other) => other !== process && other.readyAt !== undefined);
