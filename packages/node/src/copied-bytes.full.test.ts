/** Each public call and option that takes bytes gets a `Buffer`, which is overwritten as soon as the call has returned. */
import { createMemberlist, createNode, type Memberlist } from "hearsay";
import { createCache } from "hearsay/cache";
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";
import { loopback } from "../../../tests/loopback.ts";
import { until } from "./testing/fake-machine.ts";
import { Nodes, text, variants } from "./testing/variants.ts";

/** Has the length of an encryption key. */
const CONTENT = "sixteen bytes ok";
const KEY = Buffer.from(CONTENT).toString("base64");
const config = { probeIntervalMs: 60_000, probeTimeoutMs: 30_000, gossipIntervalMs: 200, streamTimeoutMs: 60_000 };

function withBuffer<T>(call: (buffer: Buffer) => T, content = CONTENT): T {
  const buffer = Buffer.from(content);
  const result = call(buffer);
  buffer.fill("!");
  return result;
}

test("a raw pool, and the options of nodes whose first port is taken", async () => {
  const received: string[] = [];
  const onMessage = (payload: Uint8Array) => received.push(text(payload));
  await using a = await createMemberlist({
    name: "a",
    bind: `${loopback}:0`,
    config,
    keys: [KEY],
    delegate: { onMessage },
  });
  const bind = `${loopback}:${a.port}-${Math.min(a.port + 20, 65_535)}`;
  // Within a callback, the node sends its packets only after the callback has returned.
  function sendAll(_payload: Uint8Array, _from: unknown, node: Memberlist) {
    withBuffer((buffer) => node.send("a", buffer), "packet");
    withBuffer((buffer) => node.send("a", buffer, { reliable: true }), "stream");
    withBuffer((buffer) => node.broadcast(buffer), "gossip");
  }
  await using b = await withBuffer((buffer) =>
    createMemberlist({ name: "b", bind, config, keys: [buffer], meta: buffer, delegate: { onMessage: sendAll } }),
  );
  expect(await a.join([`${loopback}:${b.port}`])).toMatchObject({ contacted: 1 });
  expect(text(a.member("b")!.meta)).toBe(CONTENT);

  a.send("b", Uint8Array.of(1));
  await until(() => new Set(received).size === 3 || received.includes("!!!!!!"));
  expect(new Set(received)).toEqual(new Set(["packet", "stream", "gossip"]));

  await withBuffer((buffer) => b.setMeta(buffer), "changed");
  b.local().meta.fill(0);
  expect(text(b.local().meta)).toBe("changed");

  await using node = await withBuffer((buffer) => createNode({ name: "c", bind, keys: [buffer] }));
  expect(Object.keys((await node.keys.list()).keys)).toEqual([KEY]);
});

test.for(variants)("a node $where", async (variant) => {
  const nodes = new Nodes(variant);
  onTestFinished(() => nodes.close());
  const oldKey = "another good key";
  const a = await withBuffer((buffer) => nodes.start("a", { config, keys: [buffer] }), oldKey);
  await withBuffer((buffer) => a.keys.install(buffer));
  await withBuffer((buffer) => a.keys.use(buffer));
  await withBuffer((buffer) => a.keys.remove(buffer), oldKey);
  expect(Object.keys((await a.keys.list()).keys)).toEqual([KEY]);

  const b = await nodes.start("b", { config, keys: [KEY], seeds: [`${a.address}:${a.port}`] });
  await Promise.all([a.ready(), b.ready(), until(() => a.alive().length === 1)]);
  const arrived: Record<string, unknown> = {};
  const longTimeout = { timeoutMs: 60_000 };

  b.on("user-event", ({ payload }) => (arrived.userEvent = payload));
  await withBuffer((buffer) => a.userEvent("event", buffer));
  await until(() => "userEvent" in arrived);

  b.on("query", (query) => {
    arrived.query = query.payload;
    void withBuffer((buffer) => query.respond(buffer));
  });
  for await (const { payload } of withBuffer((buffer) => a.query("query", buffer, longTimeout))) {
    arrived.respond = payload;
    break;
  }

  await withBuffer((buffer) => Promise.all([a.state.set("key", buffer), a.shared.set("key", buffer)]));
  await until(() => b.state.of("a").get("key") !== undefined && b.shared.get("key") !== undefined);
  arrived.state = b.state.of("a").get("key");
  arrived.shared = b.shared.get("key");

  const messages = b.channel("channel").subscribe();
  await messages.ready;
  await withBuffer((buffer) => a.channel("channel").publish(buffer));
  arrived.publish = (await messages.next()).value?.value;

  for (const node of [a, b]) node.handle("echo", (value) => value);
  arrived.request = await withBuffer((buffer) => a.request("b", "echo", buffer, longTimeout));
  arrived.ownRequest = await withBuffer((buffer) => a.request("a", "echo", buffer, longTimeout));

  for (const [call, bytes] of Object.entries(arrived)) expect(text(bytes as Uint8Array), call).toBe(CONTENT);
});

test("a ring's request that is sent again, and a cache", async () => {
  await using pool = await createTestPool(2);
  const replies = pool.nodes.map((node) => withBuffer((buffer) => node.ring().request("key", "echo", buffer)));
  await pool.advance("1s");
  for (const node of pool.nodes) node.handle("echo", (value) => value);
  expect((await pool.until(Promise.all(replies))).map(String)).toEqual([CONTENT, CONTENT]);

  for (const cache of pool.nodes.map((node) => createCache(node, { name: "cache", maxBytes: 1 << 20 }))) {
    await pool.until(withBuffer((buffer) => cache.set("key", buffer)));
    expect(String(await pool.until(cache.get("key")))).toBe(CONTENT);
  }
});

test("the keys and disks of a test pool, and the keys of a device", async () => {
  await using pool = await withBuffer((buffer) =>
    createTestPool({ disk: "memory", nodes: [{ keys: [buffer], devices: true, disk: { "/first": buffer } }] }),
  );
  withBuffer((buffer) => pool.disk(0).write("/second", buffer));
  expect(["/first", "/second"].map((path) => text(pool.disk(0).read(path)!))).toEqual([CONTENT, CONTENT]);
  const node = await pool.restart(0);
  expect(Object.keys((await pool.until(node.keys.list())).keys)).toEqual([KEY]);
  await withBuffer((buffer) => pool.addDevice({ keys: [buffer] }));
  await pool.advance("10s");
  expect(await pool.until(node.devices())).toMatchObject({ devices: 1 });
});
