/** The parts of `GET /v1/activity` that the dashboard reads. The schema checks a peer's answer, and gives the page its types. */
import * as v from "valibot";

const numbers = <const Names extends string[]>(...names: Names) => v.entriesFromList(names, v.number());
const byCause = v.record(v.string(), v.number());
const name = v.string();
/** Requests that have not ended: their number, and the age of the oldest. */
const open = numbers("open", "oldestMs");

const channels = v.object({
  ...numbers("published", "waiting", "channels"),
  missed: byCause,
  /** Up to 100, the longest backlog first. */
  subscribed: v.array(v.object({ name, ...numbers("subscriptions", "delivered", "unread", "unreadBytes", "missed") })),
});

/** `counts` is a histogram of the durations. `slow` is the latest call of over a second. */
const times = { counts: v.array(v.number()), sumMs: v.number(), slow: v.optional(v.object(numbers("ms", "agoMs"))) };
const requests = v.object({
  replies: v.number(),
  errors: byCause,
  limitsMs: v.array(v.number()),
  handlers: v.array(v.object({ name, ...open, ...times })),
  awaited: v.array(v.object({ member: name, ...open })),
});

const socketIo = v.object({
  ...numbers("published", "delivered"),
  missed: byCause,
  recoveries: v.object(numbers("recovered", "failed")),
  links: v.array(v.object({ key: name, member: name, state: name, ...numbers("queuedBytes", "silentMs") })),
});

const job = { name, owner: v.optional(name), isRunning: v.boolean(), ...numbers("runs", "failures") };
const reads = { ...numbers("hits", "misses"), lastMinute: v.object(numbers("hits", "misses")) };
const owned = v.variant("kind", [
  v.object({ kind: v.literal("rate-limit"), ...numbers("hits", "fallbacks", "keys", "evicted") }),
  v.object({ kind: v.literal("cache"), name, ...reads, ...numbers("evictions", "bytes", "maxBytes") }),
  v.object({ kind: v.literal("job"), ...job }),
]);

/** The jobs of the whole pool. Times are ms since 1970. */
const schedule = v.array(
  v.object({
    name,
    owner: name,
    isFailing: v.boolean(),
    isStuck: v.optional(v.boolean()),
    success: v.optional(v.object(numbers("endedAt"))),
    failure: v.optional(v.object({ ...numbers("endedAt"), message: v.string() })),
    nextTick: v.optional(v.number()),
  }),
);

export const activitySchema = v.object({
  ...numbers("atMs", "latenessMs"),
  reasons: v.array(v.string()),
  connections: v.object(numbers("open", "lost", "sentBytes", "receivedBytes", "queuedBytes")),
  /** A feature may be missing until its first use. */
  features: v.partial(v.object({ channels, requests, "socket-io": socketIo, ring: v.array(owned), schedule })),
});

export type Activity = v.InferOutput<typeof activitySchema>;
export type Handler = v.InferOutput<typeof requests>["handlers"][number];
