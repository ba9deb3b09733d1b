/** Tests which arguments the API of replicated state passes on, and which data a program sees. */

import type { Scope } from "@hearsay/node/serf-api";
import { describe, expect, test } from "vitest";
import type { SharedState } from "./state-api.ts";
import { StateApiImplementation } from "./state-api-implementation.ts";
import type { SharedPort, StatePort } from "./state-port.ts";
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
  const shared = (scope: Scope) => {
    const entries = ["b", ...reserved, "a"].map((key) => ({ key, value: encodeValue(key), writer: "me", ms: 5 }));
    return {
      name: "me",
      maxValueBytes: 1000,
      date: () => time,
      counters: {
        names: () => ["n", "m"],
        value: () => BigInt(scopes.indexOf(scope)),
        contribution: (writer: string) => (writer === "me" ? 5n : 0n),
      },
      getShared: (key: string) => entries.find((entry) => entry.key === key),
      sharedEntries: () => entries,
      setShared: record(`${scope} setShared`),
      deleteShared: record(`${scope} deleteShared`),
      add: record(`${scope} add`),
      deleteCounter: record(`${scope} deleteCounter`),
    } as unknown as SharedPort;
  };
  const [region, all] = (["region", "all"] as const).map((scope) =>
    places.includes(scope) ? shared(scope) : undefined,
  );
  const maps: Record<string, string[]> = { you: ["x", "a"], me: ["y"], idle: [] };
  const port = {
    ...shared("zone"),
    wide: all && { all, ...(region ? { region } : {}) },
    owners: () => Object.keys(maps),
    entries: (owner: string) => (maps[owner] ?? []).map((key) => ({ key, value: encodeValue(`${owner} ${key}`) })),
    get: (owner: string, key: string) => (maps[owner]?.includes(key) ? encodeValue(`${owner} ${key}`) : undefined),
    set: record("set"),
    delete: record("delete"),
    saveState: record("saveState"),
  } as unknown as StatePort;
  return { api: new StateApiImplementation(port), calls };
}

async function take<T>(changes: AsyncIterable<T>, count: number): Promise<T[]> {
  const taken: T[] = [];
  for await (const change of changes) if (taken.push(change) === count) break;
  return taken;
}

const change = (key: string) => ({
  ...{ key, before: undefined, after: encodeValue(1), isLocal: false, time },
  ...{ member: "you", writer: "you" },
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
    ["saveState", signal],
  ]);
  for (const scope of scopes) {
    await api.shared.set("k", 1, { ...limited, scope });
    await api.shared.delete("k", { signal, scope });
    const counter = api.counter("n", { scope });
    await counter.add(3, limited);
    await counter.add();
    await counter.delete({ signal });
    expect(calls.splice(0)).toEqual([
      [`${scope} setShared`, "k", encodeValue(1), 50, signal],
      [`${scope} deleteShared`, "k", signal],
      [`${scope} add`, "n", 3, 50, signal],
      [`${scope} add`, "n", 1, undefined, undefined],
      [`${scope} deleteCounter`, "n", signal],
    ]);
    expect([counter.value(), counter.contribution(), counter.contribution("you"), api.counters({ scope })]).toEqual([
      BigInt(scopes.indexOf(scope)),
      5n,
      0n,
      ["m", "n"],
    ]);
  }
});

describe.each(scopes)("the shared keys of Hearsay itself (%s)", (scope) => {
  test("are neither read, listed, counted, written, nor reported", async () => {
    const { api, calls } = setUp();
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
    for (const key of [...reserved, "c"]) {
      if (scope === "zone") api.sharedChanged(change(key));
      else api.wideChanged(scope, change(key));
    }
    expect([keys(await changes), calls]).toEqual([["a", "b", "c"], []]);
  });
});

test("lost changes are counted by the watches that may have missed them, and all watches end with the node", async () => {
  const { api } = setUp();
  const all = [api.state.watch(), ...scopes.map((scope) => api.shared.watch("", { scope }))];
  const readers = all.map((changes) => changes[Symbol.asyncIterator]());
  api.lost(2);
  api.wideLost("all", 3);
  api.changed(change("k"));
  api.sharedChanged(change("k"));
  for (const scope of ["region", "all"] as const) api.wideChanged(scope, change("k"));
  const first = await Promise.all(readers.map((reader) => reader.next()));
  expect(first.map(({ value }) => value.dropped)).toEqual([2, 2, 0, 3]);
  api.end();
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
