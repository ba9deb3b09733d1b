/** Bugs to plant into hand-overs, the cache and scheduled jobs, each with a history in which the swarm must report it. */
import type { HearsayNode, RingRelease } from "hearsay";
import { schedule, type Tick } from "hearsay/app";
import { type Cache, createCache } from "hearsay/cache";
import type { Part } from "../owner-model/facts.ts";
import type { Step, Use } from "./history.ts";
import { type Case, historyOf, patch, wait } from "./planted.ts";
import type { RunOptions } from "./run.ts";

const historyWith =
  (part: Part) =>
  (...steps: (Step | Step[])[]) =>
    historyOf(steps.flat(), {
      owners: { parts: [part], saveMs: 2000 },
      nodes: [{ name: "n0" }, { name: "n1" }, { name: "n2" }, { name: "g0", isGuest: true }],
    });
const [documents, cached, jobs] = [historyWith("documents"), historyWith("cache"), historyWith("jobs")];

const use = (on: string, call: Use["call"], ms = 0): Step[] => [{ do: "use", on, call, ms }, wait(100)];
const leave = (on: string): Step[] => [
  { do: "stop", on, by: "leave" },
  { do: "await", on },
];
const join: Step[] = [{ do: "start", on: "g0" }, wait(1000)];
const edit = use("n0", "edit");
const set = use("n0", "set");
const pause = (meanwhile: Step[]): Step[] => [
  { do: "pause", on: "n1", ms: 16_000 },
  wait(14_000),
  ...meanwhile,
  wait(6000),
];
const partition = (meanwhile: Step[]): Step[] => [
  { do: "partition", side: ["n1"] },
  wait(14_000),
  ...meanwhile,
  { do: "heal" },
  wait(30_000),
];
const deploy = ["n0", "n1", "n2"].flatMap((on): Step[] => [...leave(on), { do: "start", on }, wait(3000)]);

type Listener = (release: RingRelease) => unknown;

const inListener = (replace: (listener: Listener, release: RingRelease) => unknown) => (node: HearsayNode) =>
  patch(
    node.ring({}),
    "onRelease",
    (real) => (listener: Listener) => real(async (release) => void (await replace(listener, release))),
  );
const unawaited = inListener((listener, release) => void listener(release));
const hidesLoss = inListener((listener, release) => release.reason === "moved" && listener(release));

export const inCache = (plant: (cache: Cache, node: HearsayNode) => void): RunOptions => ({
  library: {
    createCache<V>(...[node, options]: Parameters<typeof createCache>) {
      const cache = createCache<V>(node, options);
      plant(cache as Cache, node as HearsayNode);
      return cache;
    },
  },
});

/** A miss returns the value that this member has read before. */
const remembers = inCache((cache) => {
  const copies = new Map<string, unknown>();
  patch(cache, "get", (real) => async (key: string) => copies.set(key, (await real(key)) ?? copies.get(key)).get(key));
});

/** `fetch` without a lease. */
const getsAndSets = inCache((cache) =>
  patch(cache, "fetch", () => async (key: string, load: () => unknown) => {
    const hit = await cache.get(key);
    if (hit) return hit;
    const value = await load();
    await cache.set(key, value);
    return value;
  }),
);

const inRun = (replace: (run: (tick: Tick) => unknown, tick: Tick) => unknown): RunOptions => ({
  library: { schedule: (node, name, options, run) => schedule(node, name, options, (tick) => replace(run, tick)) },
});
const shifted = (ms: number) => inRun((run, tick) => run({ ...tick, time: new Date(tick.time.getTime() + ms) }));

/** The cases of `planted.full.test.ts`. */
export const mainOwnerCases: Case[] = [
  ["hand-over: two owners", unawaited, documents(edit, use("n1", "drain"), edit)],
  ["hand-over: outdated copy", hidesLoss, documents(edit, pause(edit))],
  ["cache: older value", getsAndSets, cached(use("n0", "fetch", 1000), use("n1", "delete"), wait(2000))],
  [
    "cache: entry lost",
    inCache((cache, node) => node.on("member-join", () => void cache.clear().catch(() => {}))),
    cached(set, join),
  ],
  [
    "cache: late set",
    inCache((cache) =>
      patch(cache, "set", (real) => (key: string, value: unknown) => real(key, value).then(() => real(key, value))),
    ),
    cached({ do: "pause", on: "n1", ms: 2000 }, set, wait(600), use("n2", "delete"), wait(3000)),
  ],
  [
    "cache: pause costs another share",
    inCache((cache, node) => node.on("member-failed", () => void cache.clear().catch(() => {}))),
    cached(wait(13_000), set, pause([]), wait(3000), use("n0", "get")),
  ],
  ["jobs: tick repeated", inRun(async (run, tick) => [await run(tick), await run(tick)]), jobs()],
  [
    "jobs: runs overlap",
    { library: { schedule: (node, name, ...rest) => schedule(node, name + (node as HearsayNode).name, ...rest) } },
    jobs(),
  ],
];

export const furtherOwnerCases: Case[] = [
  ["hand-over: two owners", unawaited, documents(edit, { do: "cut", on: "n1", from: "n2" }, use("n1", "drain"), edit)],
  ["hand-over: leave does not wait", unawaited, documents(edit, leave("n1"))],
  ["hand-over: drain does not wait", unawaited, documents(edit, use("n1", "drain"))],
  ["hand-over: outdated copy", hidesLoss, documents(edit, partition(edit))],
  [
    "hand-over: loss not reported",
    inListener((listener, release) => listener({ ...release, reason: "moved" })),
    documents(edit, pause(edit)),
  ],
  [
    "hand-over: false loss",
    inListener((listener, release) => listener({ ...release, reason: "lost" })),
    documents(join),
  ],
  [
    "hand-over: early signal",
    inListener((listener, release) => listener({ ...release, signal: AbortSignal.abort() })),
    documents(join),
  ],
  [
    "hand-over: listeners overlap",
    inListener((listener, release) => Promise.all([listener(release), listener(release)])),
    documents(join),
  ],
  [
    "hand-over: handler during release",
    (node) =>
      patch(
        node,
        "handle",
        (real) => (name: string, handler: (value: unknown) => unknown) => real(name, (value) => void handler(value)),
      ),
    documents(use("n0", "edit", 1500), use("n1", "drain")),
  ],
  [
    "hand-over: request fails",
    (node) =>
      patch(
        node.ring({}),
        "request",
        (real) => (key: string, name: string, value: never) => real(key, name, value, { timeoutMs: 500 }),
      ),
    documents(use("n1", "drain"), edit),
  ],
  [
    "hand-over: unmoved key waits",
    (node) => {
      let last: Promise<unknown> = Promise.resolve();
      patch(
        node.ring({}),
        "request",
        (real) =>
          (...args: Parameters<typeof real>) =>
            (last = last.then(() => real(...args))),
      );
    },
    documents(edit, use("n1", "drain"), edit, edit),
  ],
  ["cache: older value", remembers, cached(set, use("n1", "get"), pause(use("n0", "delete")))],
  ["cache: older value", remembers, cached(set, use("n1", "get"), partition(use("n0", "clear")), use("n1", "get"))],
  [
    "cache: older value",
    { library: { createCache: (node, options) => createCache(node, { ...options, majority: false }) } },
    {
      ...cached(set, partition([...use("n1", "fetch"), ...use("n0", "delete"), ...use("n1", "get")])),
      owners: { parts: ["cache"], saveMs: 0, hasMajority: true },
    },
  ],
  ["cache: two loads", getsAndSets, cached(use("n0", "fetch", 1000), use("n1", "fetch", 1000))],
  ["cache: expired value", remembers, cached(use("n0", "set", 1000), use("n1", "get"))],
  ["cache: foreign value", inCache((cache) => patch(cache, "get", (real) => () => real("a"))), cached(set)],
  [
    "cache: call fails",
    inCache((cache) => patch(cache, "set", () => () => Promise.reject(new Error("planted")))),
    cached(set),
  ],
  [
    "cache: slow call",
    inCache((cache, node) =>
      patch(cache, "get", (real) => (key: string) => node.request("n1", "none", 0).catch(() => real(key))),
    ),
    cached({ do: "pause", on: "n1", ms: 2000 }, use("n0", "get")),
  ],
  [
    "calls: fetch never settles",
    inCache((cache) => patch(cache, "fetch", () => () => new Promise(() => {}))),
    cached(),
  ],
  ["jobs: not a tick", shifted(-1), jobs()],
  ["jobs: missed tick runs", shifted(-30_000), jobs()],
  ["jobs: aborted without a stop", inRun((run, tick) => run({ ...tick, signal: AbortSignal.abort() })), jobs()],
  ["jobs: tick does not run", inRun((run, tick) => tick.time.getTime() % 5000 > 0 && run(tick)), jobs(wait(20_000))],
  ["jobs: runs overlap", inRun((run, tick) => void Promise.resolve(run(tick)).catch(() => {})), jobs(deploy)],
];
