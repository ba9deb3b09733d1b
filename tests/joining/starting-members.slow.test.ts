/** `createNode` resolves with the pool's data, and peers choose a member only from then on. */
import type { HearsayNode } from "hearsay";
import { createTestPool, type TestNodeOptions, type TestPool } from "hearsay/testing";
import { describe, expect, test } from "vitest";
import { valueFor } from "../node-swarm/checker.ts";
import { fixedSeeds } from "../seeds.ts";

const web = { tags: { role: "web" } };
const KEYS = 20;
const keys = Array.from({ length: 50 }, (_, i) => `key/${i}`);
const names = (members: readonly { readonly name: string }[]) => members.map(({ name }) => name);

/** A pool from which a fetch takes about a second, or as long as its arguments imply. */
async function slowPool(nodes: readonly TestNodeOptions[], bytesPerSecond = 50_000, count = KEYS): Promise<TestPool> {
  const pool = await createTestPool({ nodes });
  for (const key of keys.slice(0, count)) await pool.nodes[0]!.shared.set(key, valueFor(keys.indexOf(key), 2000));
  await pool.nodes[0]!.state.set("load", 1);
  await pool.advance("2s");
  for (const index of pool.nodes.keys()) pool.setLink(index, { bytesPerSecond });
  return pool;
}

function eventsOf(node: HearsayNode): string[] {
  const seen: string[] = [];
  for (const type of ["member-join", "member-update", "member-restart", "member-leave", "member-failed"] as const)
    node.on(type, ({ name }) => seen.push(`${type} ${name}`));
  return seen;
}

async function durationOf(pool: TestPool, start: () => Promise<unknown>): Promise<number> {
  const beganAt = pool.now();
  await start();
  return pool.now() - beganAt;
}

describe("createNode", () => {
  test("resolves with the keys and counters, and the node at once counts itself as serving", async () => {
    await using pool = await slowPool([web]);
    await pool.nodes[0]!.counter("visits").add(3);
    const node = await pool.add(web);
    expect([node.shared.count(), node.counter("visits").value()]).toEqual([KEYS, 3n]);
    expect(names(node.alive({}, { self: true }))).toEqual(["node-0", "node-1"]);
    expect(node.ring().owners("key", 2)).toHaveLength(2);
    const [seen, own] = [eventsOf(node), node.local()];
    await pool.advance("2s");
    expect([seen, node.local()]).toEqual([[], own]);
  });

  test("is not kept from its readiness by a source that restarts during each slow fetch", async () => {
    await using pool = await createTestPool({ nodes: [{ stateFile: "/state" }], disk: "memory" });
    for (let i = 0; i < 300; i++) await pool.nodes[0]!.shared.set(`key/${i}`, valueFor(i, 880));
    await pool.until(pool.nodes[0]!.saveState());
    pool.setLink(0, { bytesPerSecond: 7000 });
    const node = await pool.add({}, { wait: false });
    for (let restarts = 0; restarts < 9 && !node.health().ready; restarts++) {
      await pool.advance("7s");
      await pool.restart(0, { wait: false });
    }
    expect(node.health().ready).toBe(true);
  });

  test("counts the bytes of a cancelled fetch as progress", async () => {
    // With this seed, the first part takes over 3 s, so the node repeats its fetch.
    fixedSeeds();
    await using pool = await slowPool([web], 5000, keys.length);
    const node = await pool.add(web);
    await pool.until(node.ready(), "2m");
    expect(node.shared.count()).toBe(keys.length);
  });

  test("waits at most 10 s for a slow fetch, during which the node owns no keys", async () => {
    await using pool = await slowPool([web], 7000, keys.length);
    expect(await durationOf(pool, () => pool.add(web))).toBe(10_000);
    await pool.advance("1s");
    for (const node of pool.nodes) expect(names(node.ring().owners("key", 2))).toEqual(["node-0"]);
    await pool.until(() => pool.nodes.every((node) => node.ring().owners("key", 2).length === 2), "2m");
    expect(pool.nodes[1]!.shared.count()).toBe(keys.length);
  });

  test.each([
    ["refuses", false, 0],
    ["is silent", true, 3],
  ])("resolves if the only seed %s", async (_, powerCut, seconds) => {
    await using pool = await createTestPool(1);
    pool.crash(0, { powerCut });
    expect((await durationOf(pool, () => pool.add())) / 1000).toBeCloseTo(seconds, 1);
    expect(pool.nodes[1]!.ring().owner("key")!.name).toBe("node-1");
  });

  test("resolves if its time limit falls between two floating-point numbers", async () => {
    await using pool = await createTestPool(1);
    pool.crash(0, { powerCut: true });
    await pool.advance(1400.4);
    expect((await durationOf(pool, () => pool.add())) / 1000).toBeCloseTo(3, 1);
  });

  test("rejects if the process ends during the wait", async () => {
    await using pool = await slowPool([web]);
    const started = pool.add().catch(({ code }) => code);
    await pool.advance(200);
    pool.crash(1);
    expect(await started).toBe("ABORTED");
  });
});

describe("the program's first turn", () => {
  test("gets each fetched key once, and not after its own write of that key", async () => {
    await using pool = await slowPool([web]);
    const node = await pool.add();
    const seen = { shared: [] as string[], own: [] as string[], watch: [] as string[], initial: [] as string[] };
    node.on("shared-change", ({ key }) => seen.shared.push(key));
    node.on("state-change", ({ key }) => seen.own.push(key));
    const read = async (list: string[], initial: boolean) => {
      for await (const { key } of node.shared.watch("", { initial })) list.push(key);
    };
    void read(seen.initial, true);
    await node.shared.set("key/0", "new");
    void read(seen.watch, false);
    await pool.until(node.ready());
    const late: string[] = [];
    node.on("shared-change", ({ key }) => late.push(key));
    await pool.advance("2s");
    const all = keys.slice(0, KEYS).sort();
    expect(seen).toEqual({ shared: all, own: ["load"], watch: all.slice(1), initial: [...all, "key/0"] });
    expect(late).toEqual([]);
  });

  test("gets the requests, user events and open queries that have arrived during the wait", async () => {
    await using pool = await slowPool([web]);
    const [peer] = pool.nodes as [HearsayNode];
    const started = pool.add();
    await pool.until(() => peer.member("node-1") !== undefined);
    const reply = peer.request("node-1", "count", null);
    await peer.userEvent("deploy");
    peer.query("expired", "", { timeoutMs: 300 });
    peer.query("open", "", { timeoutMs: 5000 });
    const node = await started;
    const seen: string[] = [];
    node.handle("count", () => node.shared.count());
    node.on("user-event", ({ name }) => seen.push(name)).on("query", ({ name }) => seen.push(name));
    expect(await pool.until(reply)).toBe(KEYS);
    expect(seen.sort()).toEqual(["deploy", "open"]);
  });
});

describe("a starting member", () => {
  test("is the last resort of alive(), owner() and rings, and joins when it serves", async () => {
    await using pool = await slowPool([{}, web]);
    const [gateway] = pool.nodes as [HearsayNode];
    const [seen, ring] = [eventsOf(gateway), gateway.ring(web.tags)];
    ring.on("change", ({ added, removed }) => seen.push(`ring +${added} -${removed}`));
    const chosen = (tags: Record<string, string>) =>
      [gateway.alive(tags), gateway.owners("key", 3, tags), gateway.ring(tags).owners("key", 3)].map((members) =>
        names(members).sort().join(),
      );
    const started = pool.add({ tags: { ...web.tags, version: "2" } });
    await pool.until(() => gateway.member("node-2") !== undefined);
    expect(chosen(web.tags)).toEqual(["node-1", "node-1", "node-1"]);
    expect(chosen({ version: "2" })).toEqual(["node-2", "node-2", "node-2"]);
    expect(seen).toEqual([]);
    gateway.ring({ version: "2" }).on("change", () => seen.push("the last resort has changed"));
    await started;
    await pool.advance("1s");
    expect(chosen(web.tags)).toEqual(["node-1,node-2", "node-1,node-2", "node-1,node-2"]);
    expect(seen).toEqual(["ring +node-2 -", "member-join node-2"]);
  });

  test("returns to a list of join events after a quick restart, and causes one member-restart", async () => {
    await using pool = await slowPool([{}, web, web]);
    const [gateway] = pool.nodes as [HearsayNode];
    const seen = eventsOf(gateway);
    const started = pool.restart(1);
    await pool.until(() => gateway.alive(web.tags).length === 1 && seen.length > 0);
    await started;
    await pool.advance("2s");
    // The gateway can learn the new process id before it sees the entry `start`.
    const types = seen.join(" ").replaceAll(/member-| node-1/g, "");
    expect(["update update join restart", "restart update update join"]).toContain(types);
  });

  test("that crashes has a join before its failure", async () => {
    await using pool = await slowPool([{}, {}]);
    const seen = eventsOf(pool.nodes[0]!);
    await pool.add({}, { wait: false });
    await pool.advance(100);
    pool.crash(2);
    await pool.advance("20s");
    expect(seen).toEqual(["member-join node-2", "member-failed node-2"]);
  });

  test("keeps its entry for 4 s beside a plain Serf member", async () => {
    await using pool = await createTestPool({ nodes: [{}, { state: false }] });
    const node = await pool.add();
    await pool.advance("3500ms");
    expect(node.local().reservedTags["hs-drain"]).toBe("start");
    await pool.advance("1s");
    expect(pool.nodes.map((one) => one.member("node-2")!.reservedTags["hs-drain"])).toEqual([
      undefined,
      undefined,
      undefined,
    ]);
  });
});

test("joiners whose source crashes before its first answer warn that they lack its data", async () => {
  await using pool = await slowPool([{}]);
  const joiners = [await pool.add({}, { wait: false }), await pool.add({}, { wait: false })];
  pool.crash(0);
  await pool.until(Promise.all(joiners.map((node) => node.ready())));
  for (const node of joiners) expect(node.health().reasons.map(({ code }) => code)).toContain("not-synced");
});
