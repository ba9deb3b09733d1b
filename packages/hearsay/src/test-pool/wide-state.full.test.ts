/** Shared keys and counters of all zones: the API of nodes whose pools are joined by bridges. */

import { expect, test } from "vitest";
import type { HearsayNode } from "../index.ts";
import type { TestNodeOptions } from "./api.ts";
import { createTestPool } from "./test-pool.ts";

const all = { scope: "all" } as const;

/** Nodes `eu-0`, `eu-1` … */
const zones = (counts: Readonly<Record<string, number>>): TestNodeOptions[] =>
  Object.entries(counts).flatMap(([zone, count]) =>
    Array.from({ length: count }, (_, i) => ({ name: `${zone}-${i}`, tags: { zone }, levels: {} })),
  );

test("keys of all zones are written, read, watched, deleted and expire everywhere", async () => {
  const pool = await createTestPool({ nodes: zones({ eu: 4, us: 3 }) });
  const nodes = pool.nodes;
  const [, writer] = nodes as [HearsayNode, HearsayNode];
  const last = nodes.at(-1)!;
  await pool.advance("15s");
  const changes: string[] = [];
  const events: string[] = [];
  for (const node of nodes) node.on("shared-change", ({ key }) => events.push(key));
  const reading = (async () => {
    for await (const { key, after, writer: by, isLocal } of last.shared.watch("f", all))
      changes.push(`${key} ${after} ${by} ${isLocal}`);
  })();

  await writer.shared.set("feature", "on", all);
  expect(writer.shared.get("feature", all)).toBe("on");
  await pool.until(() => nodes.every((node) => node.shared.get("feature", all) === "on"));
  expect(nodes.map((node) => node.shared.get("feature"))).toEqual(nodes.map(() => undefined));
  expect(last.shared.entries("", all)).toEqual([
    { key: "feature", value: "on", writer: "eu-1.eu", time: expect.any(Date) },
  ]);
  expect([last.shared.count(all), last.shared.count(), [...last.shared.scan("x", undefined, all)]]).toEqual([1, 0, []]);

  expect(await last.shared.delete("feature", all)).toBe(true);
  expect(await last.shared.delete("feature", all)).toBe(false);
  await pool.until(() => nodes.every((node) => node.shared.get("feature", all) === undefined));

  await writer.shared.set("fleeting", 1, { ...all, ttl: 10_000 });
  await pool.until(() => nodes.every((node) => node.shared.get("fleeting", all) === 1));
  await pool.until(() => nodes.every((node) => node.shared.get("fleeting", all) === undefined));
  await pool.close();
  await reading;
  expect(changes).toEqual([
    "feature on eu-1.eu false",
    "feature undefined us-2.us true",
    "fleeting 1 eu-1.eu false",
    "fleeting undefined eu-1.eu false",
  ]);
  expect(events).toEqual([]);
});

test("counters of all zones count the additions of all members", async () => {
  const pool = await createTestPool({ nodes: zones({ eu: 2, us: 2 }) });
  await pool.advance("15s");
  const counters = pool.nodes.map((node) => node.counter("jobs", all));
  for (const [i, counter] of counters.entries()) await counter.add(10 ** i);
  expect(counters[2]!.contribution()).toBe(100n);
  await pool.until(() => counters.every((counter) => counter.value() === 1111n));
  expect([counters[0]!.contribution("us-0.us"), pool.nodes[0]!.counters(all), pool.nodes[0]!.counters()]).toEqual([
    100n,
    ["jobs"],
    [],
  ]);
  expect(await counters[3]!.delete()).toBe(true);
  await pool.until(() => counters.every((counter) => counter.value() === 0n));
});

test("a write right before a leave reaches the other zone", async () => {
  const pool = await createTestPool({ nodes: zones({ eu: 1, us: 1 }) });
  const [leaving, other] = pool.nodes as [HearsayNode, HearsayNode];
  await pool.advance("15s");
  const done = pool.until(
    (async () => {
      await leaving.shared.set("last", "x".repeat(50_000), all);
      await leaving.counter("last", all).add(7);
      await leaving.leave();
    })(),
  );
  await done;
  expect([other.shared.get("last", all), other.counter("last", all).value()]).toEqual(["x".repeat(50_000), 7n]);
});

test("what a zone has written and counted reaches the others although all of its members leave at once", async () => {
  const pool = await createTestPool({ nodes: zones({ eu: 6, us: 3 }) });
  await pool.advance("30s");
  const [eu, us] = [pool.nodes.slice(0, 6), pool.nodes.slice(6)];
  for (const [i, node] of eu.entries()) {
    await node.shared.set(`k${i}`, i, all);
    await node.counter("c", all).add(1);
  }
  const begin = pool.now();
  await pool.until(Promise.all(eu.map((node) => node.leave())));
  await pool.advance("3s");
  expect(us.map((node) => [node.shared.count(all), node.counter("c", all).value()])).toEqual(us.map(() => [6, 6n]));
  expect(pool.now() - begin).toBeLessThan(9000);
  const end = pool.now();
  await pool.until(Promise.all(us.map((node) => node.leave())));
  expect(pool.now() - end).toBeLessThan(5000);
});

test("the first write of a zone that leaves as a whole arrives, although its bridges have no data yet", async () => {
  const few = zones({ eu: 6, us: 1 }).map((node) => ({ ...node, levels: { bridges: 1 } }));
  const pool = await createTestPool({ nodes: few });
  await pool.advance("30s");
  const eu = pool.nodes.slice(0, 6);
  const roles = await Promise.all(eu.map((node) => node.zones()));
  const writer = eu[roles.findIndex(({ isBridge }) => !isBridge)]!;
  await writer.counter("c", all).add(1);
  await pool.until(Promise.all(eu.map((node) => node.leave())));
  expect(pool.nodes[6]!.counter("c", all).value()).toBe(1n);
});

test("the keys and counters of a region are separate, and need a region", async () => {
  const pool = await createTestPool({
    nodes: [...zones({ eu: 2, uk: 1 }).map((node) => ({ ...node, levels: { region: "europe" } })), ...zones({ us: 1 })],
  });
  await pool.advance("15s");
  const [writer, , uk, us] = pool.nodes as [HearsayNode, HearsayNode, HearsayNode, HearsayNode];
  const region = { scope: "region" } as const;
  await writer.shared.set("k", "europe", region);
  await writer.shared.set("k", "everywhere", all);
  await writer.counter("n", region).add(5);
  await pool.until(() => uk.shared.get("k", region) === "europe" && uk.counter("n", region).value() === 5n);
  await pool.until(() => us.shared.get("k", all) === "everywhere");
  expect([uk.shared.get("k"), uk.counters(all), uk.counters(region)]).toEqual([undefined, [], ["n"]]);
  expect(() => us.shared.get("k", region)).toThrow(expect.objectContaining({ code: "UNSUPPORTED" }));
});

test("the data of a region stay in it while the members of a zone change to another one", async () => {
  const node = (name: string, region: string) => ({ name, tags: { zone: name.slice(0, 2) }, levels: { region } });
  const pool = await createTestPool({
    nodes: [node("eu-0", "old"), node("eu-1", "old"), node("eu-2", "new"), node("uk-0", "old"), node("us-0", "new")],
  });
  await pool.advance("15s");
  const region = { scope: "region" } as const;
  await pool.nodes[3]!.shared.set("k", "old", region);
  await pool.nodes[4]!.shared.set("k", "new", region);
  const values = () => pool.nodes.map((one) => one.shared.get("k", region));
  await pool.until(() => values().every((value) => value !== undefined));
  await pool.advance("20s");
  expect(values()).toEqual(["old", "old", "new", "old", "new"]);
});

test("the scope of all zones needs other zones", async () => {
  const pool = await createTestPool(1);
  const [node] = pool.nodes as [HearsayNode];
  const unsupported = expect.objectContaining({ code: "UNSUPPORTED" });
  await expect(node.shared.set("k", 1, all)).rejects.toEqual(unsupported);
  for (const call of [() => node.shared.get("k", all), () => node.counter("k", all), () => node.shared.watch("", all)])
    expect(call).toThrow(unsupported);
  const wrong = { scope: "everywhere" as "all" };
  expect(() => node.shared.get("k", wrong)).toThrow(expect.objectContaining({ code: "BAD_OPTION", option: "scope" }));
  await node.shared.set("k", 1);
  // An index is no scope.
  expect(["k"].map(node.shared.get)).toEqual([1]);
  expect(["k"].flatMap(node.shared.entries)).toMatchObject([{ key: "k" }]);
});
