/** The workloads of the matrix: writes of keys, and at most one fault. */

export type Fault =
  /** The first member, which is then the only writer, ends. */
  | { readonly kind: "crash" | "leave"; readonly atMs: number }
  /** The last member is suspended. */
  | { readonly kind: "pause"; readonly atMs: number; readonly forMs: number };

export interface Workload {
  readonly seconds: number;
  /** Interval between two batches of writes. Without it, the workload has a single batch. */
  readonly everyMs?: number;
  /** Number of keys in a batch. */
  readonly keys: number;
  /** Size of a value. */
  readonly bytes: number;
  /** `state` has a member's own keys. Default `shared`. */
  readonly map?: "shared" | "state";
  /** Number of members that take turns at writing. Default 3, or 1 if the writer is behind an access link. */
  readonly writers?: number;
  /** Whether a writer sets the same keys in each batch. By default all keys are new. */
  readonly rewrites?: boolean;
  /** Whether the first member omits its requests and its messages. */
  readonly omitsCalls?: boolean;
  /** Interval between two messages of the first member. Default 200. */
  readonly messageEveryMs?: number;
  readonly fault?: Fault;
}

const w100 = { seconds: 8, everyMs: 20, keys: 2, bytes: 100 };
const burst = { seconds: 6, keys: 2000, bytes: 100 };
const lastWrites = { seconds: 1, writers: 1, omitsCalls: true };

export const workloads = {
  rare: { seconds: 14, everyMs: 700, keys: 1, bytes: 100 },
  w100,
  w300: { seconds: 8, everyMs: 10, keys: 3, bytes: 100 },
  w1000: { seconds: 2, everyMs: 20, keys: 20, bytes: 100 },
  burst,
  v2k: { seconds: 12, everyMs: 340, keys: 1, bytes: 2000 },
  own: { seconds: 8, everyMs: 50, keys: 2, bytes: 100, map: "state" },
  // A game server rewrites a snapshot, and publishes a message, at each move.
  rewrite: { seconds: 3, everyMs: 12, keys: 1, bytes: 20_000, rewrites: true, messageEveryMs: 12 },
  // Each of sixteen members sets one key a second.
  status: { seconds: 30, everyMs: 62.5, keys: 1, bytes: 20, writers: 16, rewrites: true, omitsCalls: true },
  crash: { ...burst, ...lastWrites, fault: { kind: "crash", atMs: 500 } },
  resume: { ...w100, fault: { kind: "pause", atMs: 1000, forMs: 3000 } },
  leave: { ...lastWrites, keys: 100, bytes: 100, fault: { kind: "leave", atMs: 500 } },
  // The member leaves at once, so it is the only holder of its keys.
  handover: { ...lastWrites, keys: 4000, bytes: 10, fault: { kind: "leave", atMs: 0 } },
} satisfies Record<string, Workload>;
