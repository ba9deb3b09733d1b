/** Tests which arguments the API of replicated state passes on, and which data a program sees. */

import type { Scope } from "@hearsay/node/api/serf-api";
import { virtualBudget } from "@hearsay/node/testing/budgets";
import { describe, expect, test } from "vitest";
import { KeyIndex } from "../protocol/maps/key-index.ts";
import type { SharedState } from "./state-api.ts";
import { stateApi } from "./state-api-implementation.ts";
import type { StateListener, StatePort } from "./state-port.ts";
import { encodeValue } from "./value-codec.ts";

const scopes = ["zone", "region", "all"] as const;
const reserved = ["\0counter/x", "\0file/app", "\0rollout/app"];
const time = new Date(7);

function setUp(places: readonly Scope[] = scopes) {
  const calls: unknown[][] = [];
  const record =
    (method: string) =>
    (...args: unknown[]) => {
      calls.push([method, ...args]);
      return Promise.resolve(true);
    };
  const listeners: Record<Scope, StateListener[]> = { zone: [], region: [], all: [] };
  const shared = (scope: Scope) => {
    const entries = ["b", ...reserved, "a"].map((key) => ({ key, value: encodeValue(key), writer: "me", ms: 5 }));
    return {
      name: "me",
      maxValueBytes: 1000,
      date: () => time,
      listen: (listener: StateListener) => listeners[scope].push(listener),
      getShared: (key: string) => entries.find((entry) => entry.key === key),
      sharedKeys: () => new KeyIndex(() => entries.filter(({ key }) => !reserved.includes(key))),
      setShared: record(`${scope} setShared`),
      deleteShared: record(`${scope} deleteShared`),
      saveState: record(`${scope} saveState`),
    } as unknown as StatePort;
  };
  const [region, all] = (["region", "all"] as const).map((scope) =>
    places.includes(scope) ? shared(scope) : undefined,
  );
  const maps: Record<string, string[]> = { you: ["x", "a"], me: ["y"], idle: [] };
  const port = {
    ...shared("zone"),
    owners: () => Object.keys(maps),
    keysOf: (owner: string) =>
      new KeyIndex(() => (maps[owner] ?? []).map((key) => ({ key, value: encodeValue(`${owner} ${key}`) }))),
    get: (owner: string, key: string) => (maps[owner]?.includes(key) ? encodeValue(`${owner} ${key}`) : undefined),
    set: record("set"),
    delete: record("delete"),
  } as unknown as StatePort;
  const host = {
    settings: { place: all && { zone: "eu-1", region: region && "eu" } },
    node: { scheduler: { budget: virtualBudget }, member: () => ({ status: "alive" }) },
    hasListener: () => false,
    isFirstTurn: () => false,
  };
  const { members, end } = stateApi(host as never, (scope) => ({ zone: port, region, all })[scope], {
    run: (_scope, _subject, _options, write) => write(),
  });
  const report = (scope: Scope, tell: (listener: StateListener) => void) => listeners[scope].forEach(tell);
  return { api: members, calls, report, end };
}

async function take<T>(changes: AsyncIterable<T>, count: number): Promise<T[]> {
  const taken: T[] = [];
  for await (const change of changes) if (taken.push(change) === count) break;
  return taken;
}

const change = (key: string) => ({
  key,
  before: undefined,
  after: encodeValue(1),
  isLocal: false,
  time,
  member: "you",
  writer: "you",
});

test("each call passes on its arguments, also the time to live and the signal", async () => {
  const { api, calls } = setUp();
  const { signal } = new AbortController();
  const limited = { ttl: 50, signal };
  await api.state.set("k", 1, limited);
  await api.state.delete("k", { signal });
  await api.saveState({ signal });
  expect(calls.splice(0)).toEqual([
    ["set", "k", encodeValue(1), 50, signal],
    ["delete", "k", signal],
    ["zone saveState", signal],
    ["all saveState", signal],
    ["region saveState", signal],
  ]);
  for (const scope of scopes) {
    await api.shared.set("k", 1, { ...limited, scope });
    await api.shared.delete("k", { signal, scope });
    expect(calls.splice(0)).toEqual([
      [`${scope} setShared`, "k", encodeValue(1), 50, signal],
      [`${scope} deleteShared`, "k", signal],
    ]);
  }
});

describe.each(scopes)("the shared keys of Hearsay itself (%s)", (scope) => {
  test("are neither read, listed, counted, written, nor reported", async () => {
    const { api, calls, report } = setUp();
    const { shared } = api;
    const keys = (entries: Iterable<{ readonly key: string }>) => Array.from(entries, ({ key }) => key);
    expect([keys(shared.entries("", { scope })), keys(shared.scan("", undefined, { scope }))]).toEqual([
      ["a", "b"],
      ["a", "b"],
    ]);
    expect([shared.count({ scope }), shared.get("a", { scope })]).toEqual([2, "a"]);
    const changes = take(shared.watch("", { initial: true, scope }), 3);
    for (const key of reserved) {
      expect(shared.get(key, { scope })).toBeUndefined();
      for (const write of [() => shared.set(key, 1, { scope }), () => shared.delete(key, { scope })])
        await expect(write()).rejects.toMatchObject({ code: "BAD_KEY_NAME" });
    }
    for (const key of [...reserved, "c"]) report(scope, (one) => one.sharedChanged?.(change(key)));
    expect([keys(await changes), calls]).toEqual([["a", "b", "c"], []]);
  });
});

test("all watches end with the node", async () => {
  const { api, report, end } = setUp();
  const all = [api.state.watch(), ...scopes.map((scope) => api.shared.watch("", { scope }))];
  const readers = all.map((changes) => changes[Symbol.asyncIterator]());
  report("zone", (one) => one.changed?.(change("k")));
  for (const scope of scopes) report(scope, (one) => one.sharedChanged?.(change("k")));
  const first = await Promise.all(readers.map((reader) => reader.next()));
  expect(first.map(({ value }) => value.dropped)).toEqual([0, 0, 0, 0]);
  end!();
  const last = await Promise.all(readers.map((reader) => reader.next()));
  expect(last.every(({ done }) => done)).toBe(true);
});

test("a watch begins with the keys of all members, and says which are of this node", async () => {
  const { api } = setUp();
  expect([api.state.members(), api.state.entries(), api.state.of("you").get("x")]).toEqual([
    ["me", "you"],
    [{ key: "y", value: "me y" }],
    "you x",
  ]);
  const first = await take(api.state.watch("", { initial: true }), 3);
  expect(first.map(({ member, key, after, isLocal, time: at }) => [member, key, after, isLocal, at])).toEqual([
    ["me", "y", "me y", true, time],
    ["you", "a", "you a", false, time],
    ["you", "x", "you x", false, time],
  ]);
  const wrong = { initial: 1 as unknown as boolean };
  for (const watch of [() => api.state.watch("", wrong), () => api.shared.watch("", wrong)])
    expect(watch).toThrow(expect.objectContaining({ code: "BAD_OPTION", option: "initial" }));
});

test("a node that knows no other zones, or has no region, has no data of that scope", () => {
  const read = (places: readonly Scope[], scope: Scope) => () =>
    (setUp(places).api.shared as SharedState).count({ scope });
  for (const [places, scope] of [
    [["zone"], "all"],
    [["zone"], "region"],
    [["zone", "all"], "region"],
  ] as const)
    expect(read(places, scope)).toThrow(expect.objectContaining({ name: "NodeError" }));
  expect(read(["zone", "all"], "all")()).toBe(2);
});
