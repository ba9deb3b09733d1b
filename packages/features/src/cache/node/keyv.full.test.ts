/** Keyv's own suite, cache-manager and the samples of docs/guides/cache.md, on real sockets. */
import { readFileSync } from "node:fs";
import keyvTestSuite from "@keyv/test-suite";
import { createCache as createManager } from "cache-manager";
import { createNode } from "hearsay";
import { createCache, keyvStore } from "hearsay/cache";
import { Keyv, type KeyvStoreAdapter } from "keyv";
import * as vitest from "vitest";
import { keysOf, setUp } from "./testing/caches.ts";

const { afterAll, describe, expect, test, vi } = vitest;
const a = await createNode({ name: "a", bind: "127.0.0.1:0" });
const b = await createNode({ name: "b", bind: "127.0.0.1:0", seeds: [`127.0.0.1:${a.port}`] });
afterAll(() => Promise.all([a.close(), b.close()]));

const storeAt = (node: typeof a): KeyvStoreAdapter => keyvStore(createCache(node, { name: "keyv", maxBytes: 1e6 }));
await Promise.all([a, b].map((node) => storeAt(node).clear()));

describe("Keyv's suite", () => keyvTestSuite(vitest, Keyv, () => storeAt(a)));

test("two instances of cache-manager share their entries", async () => {
  const managerAt = (node: typeof a) => createManager({ stores: [new Keyv({ store: storeAt(node) })] });
  const [first, second] = [managerAt(a), managerAt(b)];
  const keys = [..."abcdefgh"];
  await first.mset(keys.map((key) => ({ key, value: key, ttl: 600_000 })));
  expect(await second.mget(keys)).toEqual(keys);
  await second.del("a");
  expect([await first.wrap("a", () => 1), await second.wrap("a", () => 2)]).toEqual([1, 1]);
  await second.clear();
  expect(await first.mget(keys)).toEqual(keys.map(() => undefined));
});

test("the samples of the manual run", async () => {
  const page = readFileSync(new URL("../../../../../docs/guides/cache.md", import.meta.url), "utf8");
  // `interop/programs/guides.full.alone.test.ts` runs the first program, which defines `users`.
  const [, ...samples] = Array.from(page.matchAll(/^```js\n(.*?)^```/gms), ([, program]) => program!);
  const users = createCache(a, { name: "users", maxBytes: 1e6 });
  const database = { query: vi.fn() };
  const names = { node: a, users, database, createCache, createManager, keyvStore, Keyv };
  const body = `return (async () => { ${samples.join("").replaceAll(/^import .*/gm, "")} return { renameUser, manager }; })()`;
  const { renameUser, manager } = await new Function(...Object.keys(names), body)(...Object.values(names));
  expect(await users.get("7")).toEqual({ name: "Ben" });
  await renameUser("7", "Benjamin");
  expect(database.query).toHaveBeenCalledOnce();
  expect(await users.get("7")).toBeUndefined();
  const row = { at: new Date(0), roles: new Set(["admin"]) };
  await manager.wrap("row", () => row);
  expect([await manager.wrap("row", () => "loaded again"), await manager.mget(["row"])]).toEqual([row, [row]]);
});

test("Keyv 5 hides a rejected write, unless it has throwOnErrors", async () => {
  const failing = () => Object.assign(storeAt(a), { delete: () => Promise.reject(new Error("no owner")) });
  expect(await new Keyv({ store: failing() }).delete("k")).toBe(false);
  await expect(new Keyv({ store: failing(), throwOnErrors: true }).delete("k")).rejects.toThrow("no owner");
});

test("bulk calls have Keyv's results through Keyv, and their own without it", async () => {
  const entries = [..."xy"].map((key) => ({ key, value: 1 }));
  const [keyv, store] = [new Keyv({ store: storeAt(a) }), storeAt(a)];
  expect([await keyv.setMany(entries), await keyv.deleteMany(["x", "y"])]).toEqual([[true, true], true]);
  expect([await store.setMany!(entries), await store.deleteMany!(["x", "z"])]).toEqual([undefined, false]);
});

test("wrap answers within 1.5 s of virtual time while an owner is frozen", async () => {
  const { pool, caches } = await setUp();
  const manager = createManager({ stores: [new Keyv({ store: keyvStore(caches[0]) })] });
  pool.pause(2, "30s");
  expect(await pool.until(Promise.all(keysOf(30).map((key) => manager.wrap(key, () => key))), 1500)).toEqual(
    keysOf(30),
  );
});

test("a store refuses a second Keyv, and follows a change of its own Keyv's namespace", async () => {
  const store = storeAt(a);
  const users = new Keyv({ store, namespace: "users", useKeyPrefix: false });
  await users.set("42", "Ann");
  expect(() => new Keyv({ store, namespace: "orders", useKeyPrefix: false })).toThrow("call keyvStore(cache) for each");
  expect(await users.get("42")).toBe("Ann");
  users.namespace = "admins";
  expect(await users.get("42")).toBeUndefined();
});

test.each([Number.NaN, "", false])("the ttl %o is refused, and is no entry for ever", async (ttl) => {
  using _ = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  await expect(storeAt(a).set("token", 1, ttl as never)).rejects.toMatchObject({ code: "BAD_OPTION" });
});
