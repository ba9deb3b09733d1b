/** The store of `hearsay/cache` in Keyv 6, which needs Node.js 22. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "vitest";
import { Projects, run } from "../package/projects.ts";

const projects = new Projects();

const program = `
  import assert from "node:assert/strict";
  import { setTimeout as sleep } from "node:timers/promises";
  import { createNode } from "hearsay";
  import { createCache, keyvStore } from "hearsay/cache";
  import { createTestPool } from "hearsay/testing";
  import { createCache as createManager } from "cache-manager";
  import { Keyv } from "keyv";

  const a = await createNode({ name: "a", bind: "127.0.0.1:0" });
  const b = await createNode({ name: "b", bind: "127.0.0.1:0", seeds: ["127.0.0.1:" + a.port] });
  const open = (node, namespace) => new Keyv({ store: keyvStore(createCache(node, { name: "keyv", maxBytes: 1e6 })), namespace });
  const [first, second, other] = [open(a, "one"), open(b, "one"), open(b, "two")];
  const keys = [..."abcdefgh"];

  assert.deepEqual(await first.setMany(keys.map((key) => ({ key, value: key, ttl: 600000 }))), keys.map(() => true));
  assert.equal(await other.set("a", Buffer.of(1)), true);
  assert.deepEqual(await second.getMany(keys), keys);
  assert.deepEqual([await second.delete("b"), await first.delete("b")], [true, false]);
  assert.deepEqual(await second.deleteMany(["c", "d"]), [true, true]);
  await first.set("e", 1, 50);
  await sleep(100);
  assert.deepEqual(await second.hasMany(["a", "c", "e"]), [true, false, false]);
  await first.clear();
  assert.deepEqual([await second.get("a"), await other.get("a")], [undefined, Buffer.of(1)]);

  const store = keyvStore(createCache(a, { name: "keyv", maxBytes: 1e6 }));
  new Keyv({ store, namespace: "users" });
  assert.throws(() => new Keyv({ store, namespace: "orders" }), { code: "BAD_OPTION" });

  await Promise.all([a.close(), b.close()]);
  await assert.rejects(first.delete("a"));
  first.on("error", () => {});
  assert.equal(await first.delete("a"), false);

  const pool = await createTestPool(3);
  const [cache] = pool.nodes.map((node) => createCache(node, { name: "pages", maxBytes: 1e6 }));
  const keyv = new Keyv({ store: keyvStore(cache) });
  const codes = new Set();
  keyv.on("error", (error) => codes.add(error.code));
  const manager = createManager({ stores: [keyv] });
  await pool.advance("3s");
  pool.pause(2, "30s");
  assert.deepEqual(await pool.until(Promise.all(keys.map((key) => manager.wrap(key, () => key))), 1500), keys);
  assert.deepEqual([...codes], ["TIMED_OUT"]);
  await pool.close();`;

test("Keyv 6 on two members: values, expiry, namespaces and errors", async () => {
  const node = `node-${process.platform}-${process.arch}`;
  const folder = await projects.with();
  await projects.install(folder, `${node}@22.19.0`, "keyv@6.2.0", "cache-manager@7.2.9");
  writeFileSync(join(folder, "main.mjs"), program);
  await run(folder, join(folder, "node_modules", node, "bin/node"), "main.mjs");
});
