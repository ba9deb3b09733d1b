/** Bugs to plant into the nodes, each with a history in which a checker of the swarm must report it. */
import type { ChannelMessage, HearsayNode, StateChange, SubscribeOptions } from "hearsay";
import type { ExpressStore } from "hearsay/rate-limit";
import { expect, vi } from "vitest";
import { KeyLog } from "../../packages/features/src/state/node/store/key-log.ts";
import { EARLY_MS } from "../channel-model.ts";
import { type History, RESET, type Step } from "./history.ts";
import { type Outcome, type RunOptions, runHistory } from "./run.ts";

type Plant = (node: HearsayNode) => void;
/** A bug inside the product, which all nodes have until the mock is restored. */
export interface SourceBug {
  spy(): { mockRestore(): void };
}
export type Case = [kind: string, plant: Plant | RunOptions | SourceBug, history: History];

/** Replaces a method. The replacement receives the real one. */
export function patch<T extends object, K extends keyof T>(
  object: T,
  method: K,
  replace: (real: T[K]) => unknown,
): void {
  Object.defineProperty(object, method, { value: replace((object[method] as () => unknown).bind(object) as T[K]) });
}

export const historyOf = (steps: readonly Step[], more: Partial<History> = {}): History => ({
  seed: 1,
  nodes: ["n0", "n1", "n2"].map((name) => ({ name, hasStateFile: name === "n2", subscribes: true, installs: true })),
  devices: [],
  steps,
  ...more,
});

export const wait = (ms: number): Step => ({ do: "wait", ms });
export const set = (on: string): Step => ({ do: "set", on, key: "a", scope: "zone", bytes: 0 });
export const restart = (on: string): Step[] => [
  { do: "stop", on, by: "crash" },
  { do: "start", on },
];
const restartEarly = (on: string): Step[] => [
  { do: "stop", on, by: "crash" },
  { do: "start", on, wait: false },
];
const publish = { do: "publish", on: "n0", scope: "zone", count: 12, bytes: 0 } satisfies Step;
const file: Step[] = [{ do: "publish-file", on: "n0", file: "f0", scope: "zone", bytes: 100 }, wait(1000)];
const rollOut: Step = { do: "roll-out", on: "n0", version: "v1", hasFile: false };
const lostOwner = historyOf([
  { do: "set-own", on: "n0", key: "a", bytes: 0 },
  wait(2000),
  { do: "stop", on: "n0", by: "crash" },
  wait(20_000),
]);
const gateway = { nodes: [{ name: "n0", isGateway: true }], devices: [{ name: "d0", power: "battery" }] } as const;

const skipsAbsentKeys: Plant = ({ shared }) =>
  patch(shared, "delete", (real) => async (key: string) => shared.get(key) !== undefined && real(key));

/** Changes or drops the messages of each subscription. */
const filterMessages =
  (filter: (message: ChannelMessage) => ChannelMessage[]): Plant =>
  (node) =>
    patch(node, "channel", (real) => (name: string) => {
      const channel = real(name);
      const subscribe = () => {
        const subscription = channel.subscribe();
        async function* read() {
          for await (const message of subscription) yield* filter(message);
        }
        return Object.assign(read(), { ready: subscription.ready });
      };
      return { publish: channel.publish.bind(channel), subscribe };
    });

/** Drops changes from each watch of own keys. */
const filterChanges =
  (passes: (change: StateChange) => boolean): Plant =>
  (node) =>
    patch(
      node.state,
      "watch",
      (real) =>
        async function* (...args: Parameters<typeof real>) {
          for await (const change of real(...args)) if (passes(change as StateChange)) yield change;
        },
    );

function swapFirstTwo(): (message: ChannelMessage) => ChannelMessage[] {
  let first: ChannelMessage;
  return (message) => {
    if (message.seq === 1) first = message;
    return message.seq === 1 ? [] : message.seq === 2 ? [message, first] : [message];
  };
}

/** Replaces the position of each subscription. */
const subscribeWith =
  (start: Pick<SubscribeOptions, "position">): Plant =>
  (node) =>
    patch(node, "channel", (real) => (name: string) => ({
      ...real(name),
      subscribe: ({ position: _, ...options }: SubscribeOptions) => real(name).subscribe({ ...options, ...start }),
    }));

export const losesWrites: Plant = (node) => patch(node, "saveState", () => async () => {});
const logsNoKeys: SourceBug = {
  spy: () =>
    vi.spyOn(KeyLog.prototype, "append").mockImplementation(async function (this: KeyLog) {
      this.unsaved.onLogged([...this.unsaved.keys()], this.unsaved.changes);
      return this.unsaved.needsSnapshot ? "needs-save" : "logged";
    }),
};
const guests = ["g0", "g1", "g2"];

const hit = (on: string): Step[] => [{ do: "hit", on, count: 1 }, wait(1000)];
const askOwners = (ms: number): Step => ({ do: "ask-owners", on: "n0", ms });
const drain: Step = { do: "drain", on: "n0" };

/** Replaces `increment` of each rate limit store. */
const incrementWith = (
  replace: (real: ExpressStore["increment"], node: HearsayNode) => ExpressStore["increment"],
): RunOptions => ({ plantInStore: (store, node) => patch(store, "increment", (real) => replace(real, node)) });

/** An aged pool of two nodes with state files, and a guest. */
const agedHistoryOf = (steps: readonly Step[]): History =>
  historyOf(steps, {
    age: { counters: 1 },
    nodes: [
      ...["n0", "n1"].map((name) => ({ name, hasStateFile: true, formerProcesses: 1000 })),
      { name: "g0", isGuest: true },
    ],
  });
const put: Step[] = [{ do: "put", on: "n0", key: "k0" }, wait(1000)];
const users: Step[] = [{ do: "users", on: "n0", staying: 3, visiting: 3 }, wait(1000)];
const slowJoin: Step[] = [
  ...["n0", "n1"].map((on): Step => ({ do: "link", on, bytesPerSecond: 16_000 })),
  { do: "start", on: "g0", wait: false },
  { do: "await", on: "g0" },
];

export const cases: Case[] = [
  [
    "steady writes: late in a calm pool",
    (node) =>
      patch(node.state, "set", (real) => async (key: string, value: Uint8Array) => key === "n0/1" || real(key, value)),
    historyOf([wait(4000)], { writes: { maps: ["state"], rate: 2, keys: 2, bytes: 0 } }),
  ],
  [
    "repairs: late",
    (node) =>
      patch(
        node.shared,
        "set",
        (real) => async (key: string, value: Uint8Array) => key === "item/1" || real(key, value),
      ),
    historyOf([{ do: "fill", on: "n0", map: "shared", count: 2, bytes: 0 }, wait(31_000)], { repairs: { copies: 1 } }),
  ],
  [
    "starts: lacks a ready member's data",
    (node) => patch(node, "ready", () => async () => {}),
    historyOf([{ do: "fill", on: "n0", map: "shared", count: 20, bytes: 2000 }, wait(3000), ...restartEarly("n1")], {
      starts: { fetchMs: 100 },
    }),
  ],
  [
    "starts: late",
    (node) => node.name === "n1" && patch(node, "ready", () => () => new Promise(() => {})),
    historyOf([wait(12_000)], { starts: { fetchMs: 0 } }),
  ],
  ["members: list", (node) => patch(node, "members", (real) => () => real().slice(1)), historyOf([])],
  [
    "restarts: no event",
    (node) =>
      patch(
        node,
        "emit",
        (real) =>
          (name: never, ...args: never) =>
            name !== "member-restart" && real(name, ...args),
      ),
    historyOf([wait(1000), ...restart("n0")]),
  ],
  [
    "own keys: earlier process",
    (node) =>
      patch(node.state, "of", (real) => {
        const kept = new Map<string, unknown[]>();
        return (name: string) => {
          if (real(name).entries().length > 0) kept.set(name, real(name).entries());
          return { entries: () => kept.get(name) ?? [] };
        };
      }),
    historyOf([{ do: "set-own", on: "n0", key: "a", bytes: 0 }, wait(2000), ...restart("n0"), wait(2000)]),
  ],
  [
    "own keys: departed member",
    (node) =>
      patch(node.state, "members", (real) => {
        const kept = new Set<string>();
        return () => {
          for (const name of real()) kept.add(name);
          return [...kept];
        };
      }),
    lostOwner,
  ],
  ["own keys: watch not told", filterChanges(({ after }) => after !== undefined), lostOwner],
  [
    "own keys: watch differs",
    filterChanges(({ isLocal }) => isLocal),
    historyOf([{ do: "set-own", on: "n0", key: "a", bytes: 0 }]),
  ],
  [
    "members: outdated list",
    (node) =>
      patch(
        node,
        "watchAlive",
        () =>
          async function* () {
            yield node.alive();
          },
      ),
    lostOwner,
  ],
  [
    "own keys: differ",
    (node) => patch(node.state, "set", () => async () => {}),
    historyOf([{ do: "set-own", on: "n0", key: "a", bytes: 0 }]),
  ],
  [
    "own keys: ttl",
    (node) => patch(node.state, "set", (real) => (key: string, value: Uint8Array) => real(key, value, { ttl: 8000 })),
    historyOf([{ do: "set-own", on: "n0", key: "a", bytes: 0, ttl: 5000 }, wait(9000)]),
  ],
  [
    "requests: twice",
    (node) =>
      patch(
        node,
        "request",
        (real) =>
          (...args: Parameters<typeof real>) =>
            real(...args).catch(() => real(...args)),
      ),
    historyOf([{ do: "request", on: "n0", to: "n1", count: 1, bytes: 0, ms: 12_000 }, wait(20_000)]),
  ],
  [
    "requests: false code",
    (node) =>
      patch(
        node,
        "request",
        (real) =>
          (...args: Parameters<typeof real>) =>
            real(...args).catch((error) => Promise.reject(Object.assign(error, { code: "UNREACHABLE" }))),
      ),
    historyOf([{ do: "request", on: "n0", to: "n1", count: 1, bytes: 0, ms: 500 }, wait(100), ...restart("n1")]),
  ],
  ["rings: no change", (node) => patch(node.ring(), "on", () => () => {}), historyOf([drain])],
  [
    "rings: previous owner",
    (node) =>
      node
        .ring()
        .on("change", (change) => patch(change, "previousOwner", () => (key: string) => node.ring().owner(key))),
    historyOf([drain]),
  ],
  [
    "rings: not the owner",
    (node) =>
      patch(node.ring(), "request", () => (_: string, name: string, id: number) => node.request("n1", name, id)),
    historyOf([askOwners(0)]),
  ],
  [
    "rings: twice",
    (node) =>
      patch(
        node.ring(),
        "request",
        (real) =>
          (...args: Parameters<typeof real>) =>
            real(...args).catch(() => real(...args)),
      ),
    historyOf([askOwners(12_000), wait(20_000)]),
  ],
  ["rings: drain", (node) => patch(node.ring(), "drain", (real) => async () => void real()), historyOf([drain])],
  [
    "rate limits: lost",
    (node) => patch(node, "leave", () => () => node.close()),
    historyOf([...hit("n0"), { do: "stop", on: "n0", by: "leave" }, wait(30_000), ...hit("n1")]),
  ],
  [
    "rate limits: counted twice",
    incrementWith((real) => (key) => real(key).then(() => real(key))),
    historyOf(hit("n0")),
  ],
  [
    "rate limits: count falls",
    incrementWith((real, node) => (key) => real(`${key} ${node.alive().length}`)),
    historyOf([...hit("n0"), { do: "stop", on: "n1", by: "crash" }, wait(30_000), ...hit("n0")]),
  ],
  ["rate limits: differ", incrementWith((real, node) => (key) => real(key + node.name)), historyOf(hit("n0"))],
  [
    "rate limits: corrections",
    { plantInStore: (store) => patch(store, "decrement", () => async () => {}) },
    historyOf(hit("n0")),
  ],
  ["shared data: lost", (node) => patch(node.shared, "set", () => async () => {}), historyOf([set("n0")])],
  [
    "shared data: differ",
    (node) => node.name === "n1" && patch(node.shared, "get", () => () => undefined),
    historyOf([set("n0")]),
  ],
  [
    "shared data: counted twice",
    (node) =>
      patch(node, "counter", (real) => (name: string) => ({
        add: (amount: number) => real(name).add(2 * amount),
        value: () => real(name).value(),
      })),
    historyOf([{ do: "add", on: "n0", counter: "a", scope: "zone" }]),
  ],
  [
    "shared data: deleted counter",
    (node) =>
      patch(node, "counter", (real) => (name: string) => ({
        add: (amount: number) => real(name).add(amount),
        value: () => real(name).value(),
        delete: async () => true,
      })),
    historyOf([
      { do: "add", on: "n0", counter: RESET, scope: "zone" },
      { do: "reset", on: "n0", scope: "zone" },
    ]),
  ],
  [
    "shared data: lost",
    // The first deletion also removes a later addition, which its caller has not seen.
    (node) =>
      patch(node, "counter", (real) => (name: string) => ({
        add: (amount: number) =>
          real(name)
            .add(amount)
            .then(() => amount > 1 && real(name).delete()),
        value: () => real(name).value(),
        delete: () => real(name).delete(),
      })),
    historyOf([
      { do: "add", on: "n0", counter: RESET, scope: "zone" },
      { do: "reset", on: "n0", scope: "zone" },
      { do: "add", on: "n0", counter: RESET, scope: "zone" },
      wait(1000),
    ]),
  ],
  [
    "shared data: lost",
    skipsAbsentKeys,
    historyOf([set("n0"), wait(5), { do: "delete", on: "n1", key: "a", scope: "zone" }, wait(1000)]),
  ],
  [
    "old keys: deleted key returns",
    skipsAbsentKeys,
    agedHistoryOf([{ do: "put", on: "n0", key: "k0" }, wait(5), { do: "remove", on: "n1", key: "k0" }, wait(1000)]),
  ],
  [
    "shared data: state file",
    losesWrites,
    historyOf([
      { do: "partition", side: ["n2"] },
      set("n2"),
      { do: "save", on: "n2" },
      { do: "stop", on: "n2", by: "power-cut" },
      { do: "start", on: "n2" },
    ]),
  ],
  ["shared data: state file", logsNoKeys, historyOf([{ do: "partition", side: ["n2"] }, set("n2"), ...restart("n2")])],
  [
    "shared data: leave",
    (node) => patch(node, "leave", () => async () => {}),
    historyOf([{ do: "partition", side: ["n0"] }, set("n0"), { do: "stop", on: "n0", by: "leave" }]),
  ],
  [
    "shared data: close",
    (node) => patch(node, "close", () => async () => {}),
    historyOf([set("n0"), wait(1), { do: "stop", on: "n0", by: "close" }]),
  ],
  [
    "shared data: second copy",
    (node) => node.name === "n1" && patch(node.shared, "get", () => () => undefined),
    historyOf([wait(1000), set("n0"), wait(1), { do: "stop", on: "n0", by: "leave" }]),
  ],
  [
    "ready: data",
    (node) => patch(node, "ready", () => async () => {}),
    historyOf([set("n0"), wait(2000), ...restartEarly("n1")]),
  ],
  [
    "channels: uncounted",
    filterMessages((message) => [{ ...message, missed: 0 }]),
    historyOf([{ do: "partition", side: ["n2"] }, publish, wait(20_000)], { keptMessages: 4 }),
  ],
  ["channels: twice", filterMessages((message) => [message, message]), historyOf([publish])],
  ["channels: order", filterMessages(swapFirstTwo()), historyOf([publish])],
  ["channels: false missed", filterMessages((message) => [{ ...message, missed: 1 }]), historyOf([publish])],
  ["channels: restarted", filterMessages((message) => [{ ...message, restarted: true }]), historyOf([publish])],
  [
    "channels: damaged",
    filterMessages((message) => [{ ...message, value: (message.value as Uint8Array).subarray(0, 1000) }]),
    historyOf([{ ...publish, bytes: 2000 }]),
  ],
  [
    "channels: skipped",
    filterMessages((message) => (message.seq === 1 ? [] : [{ ...message, missed: Number(message.seq === 2) }])),
    historyOf([publish]),
  ],
  [
    "channels: old",
    subscribeWith({ position: { "": [0, 0, 0] } }),
    historyOf([publish, wait(EARLY_MS + 1000), { do: "subscribe", on: "n1", scope: "zone" }]),
  ],
  [
    "channels: uncounted",
    subscribeWith({}),
    historyOf([
      { do: "unsubscribe", on: "n1", scope: "zone" },
      publish,
      wait(EARLY_MS + 1000),
      { do: "subscribe", on: "n1", scope: "zone", resumes: true },
      // The subscription must be ready before the next message, which reveals the loss.
      wait(1000),
    ]),
  ],
  ["channels: never delivered", filterMessages((message) => (message.seq > 5 ? [] : [message])), historyOf([publish])],
  [
    "files: content",
    (node) => patch(node, "fetchFile", (real) => async (name: string) => ({ ...(await real(name)), path: "/other" })),
    historyOf(file),
  ],
  ["files: never fetched", (node) => patch(node, "fetchFile", () => () => new Promise(() => {})), historyOf(file)],
  [
    "roll-outs: members' versions",
    (node) => patch(node, "rollout", (real) => (name: string) => real(name, { version: "v0", apply() {} })),
    historyOf([rollOut]),
  ],
  [
    "roll-outs: devices' versions",
    (node) =>
      patch(node.rollouts, "status", (real) => async (name: string) => ({ ...(await real(name)), devices: undefined })),
    historyOf([wait(10_000), rollOut], gateway),
  ],
  [
    "roll-outs: command lost",
    (node) => patch(node.rollouts, "back", () => async () => {}),
    historyOf([rollOut, wait(1000), { do: "command", on: "n0", command: "back" }]),
  ],
  [
    "calls: saveState never settles",
    (node) => patch(node, "saveState", () => () => new Promise(() => {})),
    historyOf([{ do: "save", on: "n2" }]),
  ],
  ["old counters: ready", (node) => patch(node, "ready", () => async () => {}), agedHistoryOf(slowJoin)],
  [
    "old counters: health",
    (node) => patch(node, "health", (real) => () => ({ ...real(), ready: true })),
    agedHistoryOf(slowJoin),
  ],
  [
    "old keys: deleted key returns",
    logsNoKeys,
    agedHistoryOf([...put, wait(15_000), { do: "remove", on: "n0", key: "k0" }, { do: "downtime", ms: 259_200_000 }]),
  ],
  [
    "old keys: lost",
    (node) => patch(node.shared, "set", (real) => (key: string, value: number) => real(key, value, { ttl: 500 })),
    agedHistoryOf(put),
  ],
  [
    "old keys: lost",
    // A merge deletes the keys that a returning member lacks.
    (node) => node.on("member-join", () => void node.shared.delete("k1")),
    historyOf(
      [
        ...put,
        wait(5000),
        { do: "partition", side: ["n0", "n1"] },
        { do: "put", on: "n2", key: "k1" },
        wait(1000),
        { do: "remove", on: "n0", key: "k0" },
        wait(70_000),
        { do: "heal" },
      ],
      { age: { counters: 1, isForgetful: true }, nodes: ["n0", "n1", "n2"].map((name) => ({ name })) },
    ),
  ],
  [
    "listeners: missed",
    (node) =>
      patch(
        node,
        "on",
        (real) => (name: string, listener: never) => (name === "state-change" ? node : real(name as never, listener)),
      ),
    agedHistoryOf(users),
  ],
  [
    "listeners: false deletion",
    (node) =>
      patch(node.state, "set", (real) => async (key: string, value: string) => {
        await real(key, value);
        await node.state.delete(key);
        await real(key, value);
      }),
    agedHistoryOf(users),
  ],
  [
    "memory: Leak",
    (node) => {
      const leak = new (class Leak {
        readonly names = new Set<string>();
      })();
      Object.assign(node, { leak }).on("member-join", ({ name }) => leak.names.add(name));
    },
    historyOf(
      guests.flatMap((on): Step[] => [
        { do: "start", on },
        wait(2000),
        { do: "stop", on, by: "crash" },
        { do: "measure" },
      ]),
      { nodes: [{ name: "n0" }, { name: "n1" }, ...guests.map((name) => ({ name, isGuest: true }))] },
    ),
  ],
];

/** Runs a history without and with its bug. Resolves to whether the checker reports the bug. */
export async function isCaught([kind, plant, history]: Case, seed: number): Promise<boolean> {
  expect((await runHistory({ ...history, seed })).violations, `seed ${seed} without the bug`).toEqual([]);
  const { violations } = await runWith(plant, { ...history, seed });
  return violations.some((one) => one.kind === kind);
}

function runWith(plant: Case[1], history: History): Promise<Outcome> {
  if (typeof plant === "function") return runHistory(history, { plant });
  if (!("spy" in plant)) return runHistory(history, plant);
  const mock = plant.spy();
  return runHistory(history).finally(() => mock.mockRestore());
}
