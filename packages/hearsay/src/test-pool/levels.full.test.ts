/** Zones that bridges connect, with the nodes and the driver that real pools have. */

import { expect, test } from "vitest";
import type { Aggregate, HearsayNode, NodeEventMap, UserEvent } from "../index.ts";
import type { TestNodeOptions } from "./api.ts";
import { createTestPool } from "./test-pool.ts";

/** Nodes `eu-0`, `eu-1` … */
const zoneOf = (zone: string, count: number, bridges = 3, region?: string): TestNodeOptions[] =>
  Array.from({ length: count }, (_, i) => ({
    name: `${zone}-${i}`,
    tags: { zone },
    levels: { bridges, ...(region === undefined ? {} : { region }) },
  }));

/** The user events of each node from now on. */
function eventsOf(nodes: readonly HearsayNode[]): string[][] {
  return nodes.map((node) => {
    const seen: string[] = [];
    node.on("user-event", ({ name, zone }: UserEvent) => seen.push(`${name} ${zone}`));
    return seen;
  });
}

async function bridgesAmong(nodes: readonly HearsayNode[]): Promise<string[]> {
  const overviews = await Promise.all(nodes.map((node) => node.zones()));
  return nodes.flatMap(({ name }, i) => (overviews[i]!.isBridge ? [name] : []));
}

test("an event for all zones arrives once at each member, another one only in its zone", async () => {
  const pool = await createTestPool({ nodes: [...zoneOf("eu", 5), ...zoneOf("us", 4), ...zoneOf("asia", 1)] });
  const events = eventsOf(pool.nodes);
  await pool.advance("10s");
  await pool.nodes[1]!.userEvent("deploy", "v2", { scope: "all" });
  await pool.nodes[1]!.userEvent("restart");
  await pool.until(() => events.every((seen) => seen.includes("deploy eu")));
  await pool.advance("10s");
  expect(events).toEqual(pool.nodes.map((_, i) => (i < 5 ? ["deploy eu", "restart undefined"] : ["deploy eu"])));
  expect(pool.nodes.map((node) => node.members().length)).toEqual([5, 5, 5, 5, 5, 4, 4, 4, 4, 1]);
});

test("a bridge that leaves first relays the events of its zone", async () => {
  const pool = await createTestPool({ nodes: [...zoneOf("eu", 1), ...zoneOf("us", 1)] });
  const [leaving, other] = pool.nodes as [HearsayNode, HearsayNode];
  const seen = new Set<string>();
  other.on("user-event", ({ name }) => seen.add(name));
  await pool.advance("15s");
  // More than the queue of the bridge's second pool can hold.
  const sent = Array.from({ length: 300 }, (_, i) => leaving.userEvent(`${i}`, new Uint8Array(300), { scope: "all" }));
  await pool.until(Promise.all(sent));
  await pool.until(leaving.leave());
  await pool.advance("5s");
  expect(seen.size).toBe(300);
});

test("a query reaches the members of all zones", async () => {
  const pool = await createTestPool({ nodes: [...zoneOf("eu", 3), ...zoneOf("us", 2), ...zoneOf("asia", 1)] });
  for (const node of pool.nodes) node.on("query", (query) => void query.respond(query.name));
  await pool.advance("30s");
  const call = pool.nodes[1]!.query("load", undefined, { scope: "all", timeout: 5000 });
  const answers: string[] = [];
  const reading = (async () => {
    for await (const { from } of call) answers.push(from);
  })();
  await pool.advance("6s");
  await reading;
  expect(answers.sort()).toEqual(["asia-0.asia", "eu-0", "eu-1", "eu-2", "us-0.us", "us-1.us"]);
});

test("every member knows the size of the whole pool, and the failures in other zones", async () => {
  const pool = await createTestPool({ nodes: [...zoneOf("eu", 4), ...zoneOf("us", 3)] });
  const seen: string[] = [];
  const last = pool.nodes[3]!;
  const note = (event: string) => (about: object) => seen.push(`${event} ${Object.values(about).join(" ")}`);
  for (const event of [
    "remote-failed",
    "remote-returned",
    "zone-lost",
    "zone-returned",
  ] as const satisfies (keyof NodeEventMap)[])
    last.on(event, note(event));
  await pool.advance("30s");
  const sizes = [
    { name: "eu", members: 4 },
    { name: "us", members: 3 },
  ];
  for (const node of pool.nodes)
    expect(await node.zones()).toMatchObject({ zoneCount: 2, memberCount: 7, zones: sizes, lost: [], failures: [] });

  pool.crash(6);
  await pool.until(() => seen.length > 0);
  expect(seen).toEqual(["remote-failed us us-2"]);
  const { failures, memberCount } = await last.zones();
  expect(failures).toEqual([{ zone: "us", name: "us-2", time: expect.any(Date) }]);
  expect(Math.abs(pool.now() - failures[0]!.time.getTime())).toBeLessThan(20_000);
  expect(memberCount).toBe(6);
  await pool.restart(6);
  await pool.until(() => seen.length > 1);
  expect(seen.pop()).toBe("remote-returned us us-2");
  expect((await last.zones()).failures).toEqual([]);
  pool.crash(6);
  await pool.until(() => seen.length > 1);
  expect(seen.pop()).toBe("remote-failed us us-2");

  pool.partition([4, 5]);
  await pool.until(() => seen.length > 1, "5m");
  pool.heal();
  await pool.until(() => seen.length > 2, "5m");
  expect(seen.slice(1)).toEqual(["zone-lost us", "zone-returned us"]);
  const { hearsay_zones: zones, hearsay_zone_members: members } = Object.fromEntries(
    last.metrics().map(({ name, samples }) => [name, samples.map(({ value }) => value)]),
  );
  expect([zones, members]).toEqual([[2, 0], [6]]);
});

test("an aggregate over the members of all zones", async () => {
  const pool = await createTestPool({ nodes: [...zoneOf("eu", 3), ...zoneOf("us", 2)] });
  const all = pool.nodes.map((node, i) => node.aggregate("load", () => i, { scope: "all" }));
  const own = pool.nodes.map((node, i) => node.aggregate("own", () => i));
  const isComplete = (aggregate: Aggregate) => Math.round(aggregate.read()?.count ?? 0) === 5;
  await pool.until(() => all.every(isComplete), "10m");
  for (const aggregate of all) {
    expect(aggregate.read()).toMatchObject({ min: 0, max: 4 });
    expect(aggregate.read()!.mean).toBeCloseTo(2, 1);
  }
  expect(own[0]!.read()!.max).toBe(2);
  expect(() => pool.nodes[0]!.aggregate("x", () => 1, { scope: "world" as "all" })).toThrow(
    "must be zone, region or all",
  );
});

test("others take the place of bridges that leave, and all data of a leave is still sent", async () => {
  const pool = await createTestPool({ nodes: [...zoneOf("eu", 4, 1), ...zoneOf("us", 2, 1)] });
  const events = eventsOf(pool.nodes);
  await pool.advance("10s");
  // The seed, and one that the zone has chosen.
  const first = await bridgesAmong(pool.nodes.slice(0, 4));
  expect(first).toContain("eu-0");
  const leaving = pool.nodes.filter(({ name }) => first.includes(name));
  for (const node of leaving) await node.userEvent(`last of ${node.name}`, undefined, { scope: "all" });
  await pool.until(Promise.all(leaving.map((node) => node.leave())));
  await pool.until(() => first.every((name) => events[4]!.includes(`last of ${name} eu`)));
  const staying = pool.nodes.slice(0, 4).filter((node) => !leaving.includes(node));
  await pool.advance("5s");
  expect(await bridgesAmong(staying)).toHaveLength(1);
  await pool.nodes[5]!.userEvent("back", undefined, { scope: "all" });
  await pool.until(() => staying.every((node) => events[pool.nodes.indexOf(node)]!.includes("back us")));
});

test("a node without other zones refuses what concerns them, and a zone its change", async () => {
  const alone = await createTestPool(1);
  const unsupported = { code: "UNSUPPORTED" };
  await expect(alone.nodes[0]!.zones()).rejects.toMatchObject(unsupported);
  await expect(alone.nodes[0]!.userEvent("x", "", { scope: "all" })).rejects.toMatchObject(unsupported);
  const pool = await createTestPool({ nodes: zoneOf("eu", 2) });
  const [node] = pool.nodes as [HearsayNode];
  for (const tags of [{ zone: "us" }, { role: "web" }])
    await expect(node.setTags(tags)).rejects.toMatchObject({ code: "BAD_OPTION", option: "tags.zone" });
  await pool.until(node.setTags({ zone: "eu", role: "web" }));
});

test("events, queries and aggregates for a region stay in it", async () => {
  const inEurope = [...zoneOf("eu-west", 3, 3, "eu"), ...zoneOf("eu-north", 2, 3, "eu")];
  const pool = await createTestPool({ nodes: [...inEurope, ...zoneOf("us-east", 2, 3, "us"), ...zoneOf("lab", 1)] });
  const [europe, others] = [pool.nodes.slice(0, 5), pool.nodes.slice(5)];
  const events = eventsOf(pool.nodes);
  for (const node of pool.nodes) node.on("query", (query) => void query.respond(query.name));
  const loads = europe.map((node, i) => node.aggregate("load", () => i, { scope: "region" }));
  others[0]!.aggregate("load", () => 1000, { scope: "region" });
  await pool.advance("30s");

  await europe[2]!.userEvent("deploy", "v2", { scope: "region" });
  const call = europe[2]!.query("load", undefined, { scope: "region", timeout: 5000 });
  const answers: string[] = [];
  const reading = (async () => {
    for await (const { from } of call) answers.push(from);
  })();
  await pool.advance("20s");
  await reading;
  expect(events).toEqual(pool.nodes.map((_, i) => (i < 5 ? ["deploy eu-west"] : [])));
  expect(answers.sort()).toEqual(["eu-north-0.eu-north", "eu-north-1.eu-north", "eu-west-0", "eu-west-1", "eu-west-2"]);
  await pool.until(() => loads.every((load) => Math.round(load.read()?.count ?? 0) === 5), "10m");
  expect(loads[0]!.read()).toMatchObject({ min: 0, max: 4 });

  const regions = [
    { name: "eu", zones: 2, members: 5 },
    { name: "us", zones: 1, members: 2 },
  ];
  for (const node of pool.nodes) expect(await node.zones()).toMatchObject({ regions, zoneCount: 4, memberCount: 8 });
  const { region, zones } = await europe[2]!.zones();
  expect(region).toBe("eu");
  expect(zones.map(({ name, region: of }) => `${name} ${of}`)).toEqual([
    "eu-north eu",
    "eu-west eu",
    "lab undefined",
    "us-east us",
  ]);
  const unsupported = { code: "UNSUPPORTED", message: expect.stringContaining("has no region") };
  await expect(pool.nodes[7]!.userEvent("x", "", { scope: "region" })).rejects.toMatchObject(unsupported);
  await expect(pool.nodes[7]!.query("x", "", { scope: "region" }).started).rejects.toMatchObject(unsupported);
});

test("members of one zone with different regions warn", async () => {
  const lines: string[] = [];
  const ignore = () => {};
  const warn = (_: object, message: string) => void lines.push(message);
  const logger = { trace: ignore, debug: ignore, info: ignore, warn, error: warn };
  const wrong = zoneOf("eu", 1, 0, "asia").map((options) => ({ ...options, name: "wrong", logger }));
  const pool = await createTestPool({ nodes: [...zoneOf("eu", 2, 0, "eu"), ...wrong] });
  await pool.until(() => lines.length > 0);
  expect(lines[0]).toContain("this node's region (asia) differs from the region of the bridge eu-0 (eu)");
});

test("bridges forget a lost zone after reconnectTimeoutMs", async () => {
  const config = { reconnectTimeoutMs: 60_000 };
  await using pool = await createTestPool({
    nodes: ["eu", "us", "as"].map((zone) => ({ tags: { zone }, levels: {}, config })),
  });
  const lostAfter = async (duration: string) => {
    await pool.advance(duration);
    return (await pool.nodes[0]!.zones()).lost;
  };
  await pool.advance("5s");
  pool.crash(2);
  expect([await lostAfter("50s"), await lostAfter("90s")]).toEqual([["as"], []]);
});
