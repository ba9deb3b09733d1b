/** The records from which the swarm and the fault test judge the hand-over of rings, the cache and scheduled jobs. */

export const PARTS = ["documents", "cache", "jobs"] as const;
export type Part = (typeof PARTS)[number];

/** Enough keys that most members own one. */
export const KEYS = ["a", "b", "c", "d", "e", "f"] as const;

/** A run lasts `runMs`, or until `cleanUpMs` after its signal. */
export const JOBS = {
  frequent: { everyMs: 1000, runMs: 200, cleanUpMs: 0 },
  rare: { everyMs: 15_000, runMs: 4000, cleanUpMs: 100 },
  overlong: { everyMs: 2000, runMs: 5000, cleanUpMs: 0 },
} as const;
export type JobName = keyof typeof JOBS;

/** A call of the program, or a callback that the node runs. A cached value is the id of its `set` or `load`. */
export type Activity =
  | { readonly is: "edit" | "get" | "delete" | "fetch"; readonly key: string }
  | { readonly is: "set"; readonly key: string; readonly ttl?: number | undefined }
  | { readonly is: "clear" | "drain" }
  | { readonly is: "handler" | "load"; readonly key: string; readonly call: string }
  | { readonly is: "release"; readonly keys: readonly string[]; readonly reason: string }
  | { readonly is: "run"; readonly job: JobName; readonly tick: number; readonly wallNow: number };

export type OwnerFact =
  | {
      readonly type: "opened";
      readonly member: string;
      readonly parts: readonly Part[];
      readonly hasMajority?: boolean;
    }
  | { readonly type: "joined" | "leaving" | "left" | "killed" }
  | { readonly type: "lists"; readonly alive: readonly string[] }
  | { readonly type: "declares"; readonly failed: string }
  | ({ readonly type: "began"; readonly id: string } & Activity)
  | { readonly type: "aborted"; readonly id: string }
  | { readonly type: "ended"; readonly id: string; readonly value?: unknown; readonly code?: string };

/** `at` is the time of a clock that all processes share: ms. */
export type OwnerEvent = OwnerFact & { readonly at: number; readonly process: string };

export interface Period {
  readonly from: number;
  readonly to: number;
}

/** `delay` stands for slow turns and packet loss. A crash is the fact `killed`. */
export interface Disturbance extends Period {
  readonly kind: "pause" | "cut" | "partition" | "delay" | "clock";
  /** The paused member, the cut pair, or one side. Empty for a partition without clear sides. */
  readonly members: readonly string[];
}
