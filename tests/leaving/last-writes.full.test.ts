/** The last keys and counts of a node that closes or leaves reach the members that stay. */
import { randomBytes } from "node:crypto";
import type { HearsayNode } from "hearsay";
import { createTestPool, type TestNodeOptions, type TestPool } from "hearsay/testing";
import { describe, expect, onTestFinished, test } from "vitest";
import { sleep } from "../../packages/features/src/ring/node/testing/documents.ts";

type Scope = "zone" | "all";

async function start(nodes: number | TestNodeOptions[], seed = 1) {
  const losses: string[] = [];
  const warn = (_: object, text: string) => void (text.includes("may be lost") && losses.push(text));
  const logger = { trace() {}, debug() {}, info() {}, warn, error: warn };
  const options = typeof nodes === "number" ? new Array<TestNodeOptions>(nodes).fill({}) : nodes;
  const pool = await createTestPool({ nodes: options.map((one) => ({ ...one, logger })), seed });
  onTestFinished(() => pool.close());
  await pool.advance(options[0]!.levels ? "15s" : "5s");
  return { pool, losses, logger };
}

const zones = (...names: string[]): TestNodeOptions[] => names.map((zone) => ({ tags: { zone }, levels: {} }));

/** More additions than the pool floods at once. */
const ADDITIONS = 30;

async function write(node: HearsayNode, scope: Scope = "zone"): Promise<void> {
  await node.shared.set("import", "done", { scope });
  for (let i = 0; i < ADDITIONS; i++) await node.counter(`imports/${i}`, { scope }).add();
}

function hasWrites(node: HearsayNode, scope: Scope = "zone"): boolean {
  const counts = Array.from({ length: ADDITIONS }, (_, i) => node.counter(`imports/${i}`, { scope }).value());
  return node.shared.get("import", { scope }) === "done" && counts.every((count) => count === 1n);
}

async function msOf(pool: TestPool, work: Promise<unknown>): Promise<number> {
  const began = pool.now();
  await pool.until(work);
  return pool.now() - began;
}

describe("close()", () => {
  test("hands the writes to two members, and lets virtual time pass by itself", async () => {
    const { pool, losses } = await start(3);
    const [script, ...servers] = pool.nodes;
    await write(script!);
    const began = pool.now();
    await script![Symbol.asyncDispose]();
    expect([servers.map((node) => hasWrites(node)), losses]).toEqual([[true, true], []]);
    expect(pool.now() - began).toBeLessThan(200);
  });

  test("hands a deletion over", async () => {
    const { pool } = await start(2);
    await pool.nodes[1]!.shared.set("session", 1);
    await pool.advance("10s");
    await pool.nodes[0]!.shared.delete("session");
    await pool.nodes[0]!.close();
    expect(pool.nodes[1]!.shared.get("session")).toBeUndefined();
  });

  test("hands over the deletion of a key that has not arrived yet", async () => {
    const { pool } = await start(3);
    pool.partition([0, 1], [2]);
    await pool.nodes[2]!.shared.set("session", 1);
    await pool.advance(100);
    await pool.nodes[0]!.shared.delete("session");
    await pool.nodes[0]!.close();
    pool.heal();
    await pool.advance("10s");
    expect(pool.nodes.slice(1).map((node) => node.shared.get("session"))).toEqual([undefined, undefined]);
  });

  test("hands a large import over", async () => {
    const { pool, losses } = await start(2);
    pool.setLink(0, { bytesPerSecond: 200_000 });
    for (let i = 0; i < 300; i++) await pool.nodes[0]!.shared.set(`row/${i}`, `${Math.sin(i)}`.repeat(100));
    await pool.nodes[0]!.close();
    expect([pool.nodes[1]!.shared.count(), losses]).toEqual([300, []]);
  });

  test("hands over the rest of an import that is still on its way after six seconds", async () => {
    const { pool, losses } = await start(2);
    pool.setLink(0, { bytesPerSecond: 200_000 });
    for (let i = 0; i < 200; i++) await pool.nodes[0]!.shared.set(`row/${i}`, new Uint8Array(randomBytes(10_000)));
    await pool.advance("6s");
    expect(pool.nodes[1]!.shared.count()).toBeLessThan(200);
    await pool.nodes[0]!.close();
    expect([pool.nodes[1]!.shared.count(), losses]).toEqual([200, []]);
  });

  test("hands over an old deletion of a key that is still behind a partition", async () => {
    const { pool } = await start(3);
    const [writer, deleter, heir] = pool.nodes as [HearsayNode, HearsayNode, HearsayNode];
    pool.partition([0]);
    await writer.shared.set("session", 1);
    await pool.advance("2s");
    await deleter.shared.delete("session");
    await pool.advance("6s");
    await deleter.close();
    pool.heal();
    await pool.advance("90s");
    expect([writer.shared.get("session"), heir.shared.get("session")]).toEqual([undefined, undefined]);
  });

  describe.each(["zone", "all"] as const)("six seconds after a change in the scope %s", (scope) => {
    test.each(["set", "add"])("hands it over if it has reached no member: %s", async (call) => {
      const { pool, losses } = await start(zones("eu", "eu", "eu"));
      const [script, server] = pool.nodes as [HearsayNode, HearsayNode];
      pool.partition([0]);
      await (call === "set" ? script.shared.set("runs", 1, { scope }) : script.counter("runs", { scope }).add());
      await pool.advance("6s");
      pool.heal();
      await script.close();
      const runs = server.shared.get("runs", { scope }) ?? Number(server.counter("runs", { scope }).value());
      expect([runs, losses]).toEqual([1, []]);
    });

    test("takes no time if the change has arrived", async () => {
      const { pool } = await start(zones("eu", "eu", "eu"));
      await write(pool.nodes[0]!, scope);
      await pool.advance("6s");
      expect(await msOf(pool, pool.nodes[0]!.close())).toBe(0);
    });
  });

  test("takes no time without recent writes, also beside members without power", async () => {
    const { pool } = await start(3);
    await write(pool.nodes[0]!);
    await pool.advance("5s");
    await write(pool.nodes[1]!);
    await pool.advance(100);
    for (const peer of [1, 2]) pool.crash(peer, { powerCut: true });
    expect(await msOf(pool, pool.nodes[0]!.close())).toBe(0);
  });

  test.each([1, 10, 19])("finds the one living member among 19, number %i", async (living) => {
    const { pool, losses } = await start(20);
    for (let peer = 1; peer < 20; peer++) if (peer !== living) pool.crash(peer, { powerCut: true });
    await write(pool.nodes[0]!);
    expect(await msOf(pool, pool.nodes[0]!.close())).toBeLessThan(700);
    expect([hasWrites(pool.nodes[living]!), losses]).toEqual([true, []]);
  });

  test.each([400, 800, 1600])("keeps the writes at a round trip of %i ms", async (roundTripMs) => {
    const { pool, losses } = await start(3);
    pool.setLink(0, { delayMs: roundTripMs / 2 });
    await pool.advance("10s");
    await write(pool.nodes[0]!);
    await pool.nodes[0]!.close();
    expect([pool.nodes.slice(1).some((node) => hasWrites(node)), losses]).toEqual([true, []]);
  });

  test("keeps the writes of a script that has just joined a distant server", async () => {
    const { pool, losses, logger } = await start(1);
    pool.setLink(0, { delayMs: 400 });
    const script = await pool.add({ logger }, { wait: false });
    await write(script);
    await script.close();
    expect([hasWrites(pool.nodes[0]!), losses]).toEqual([true, []]);
  });

  test("waits for the only server while that is busy for a second", async () => {
    const { pool, losses } = await start(2);
    pool.pause(1, "1s");
    await write(pool.nodes[0]!);
    await pool.nodes[0]!.close();
    expect([hasWrites(pool.nodes[1]!), losses]).toEqual([true, []]);
  });

  test("gives up soon and warns if it is cut off", async () => {
    const { pool, losses } = await start(3);
    pool.partition([0], [1, 2]);
    await write(pool.nodes[0]!);
    expect(await msOf(pool, pool.nodes[0]!.close())).toBeLessThan(300);
    expect(losses).toEqual([expect.stringContaining('"node-0" has closed')]);
  });

  test.each(["in turn", "together"])("is quick and quiet if all members close %s", async (order) => {
    const { pool, losses } = await start(4);
    for (const node of pool.nodes) await write(node);
    const began = pool.now();
    if (order === "in turn") for (const node of pool.nodes) await node.close();
    await Promise.all(pool.nodes.map((node) => node.close()));
    expect(pool.now() - began).toBeLessThan(500);
    expect(losses).toEqual([]);
  });

  test("ends at once if all members close together, over unequal links", async () => {
    await using pool = await createTestPool(3);
    await pool.advance(300);
    pool.setLink(2, { delayMs: 2 });
    for (const node of pool.nodes) await node.shared.set(node.name, true);
    expect(await msOf(pool, Promise.all(pool.nodes.map((node) => node.close())))).toBeLessThan(70);
  });

  test("ends at once if all members of a federation close together", async () => {
    const { pool } = await start(zones("eu", "eu", "eu", "us"));
    pool.setLink(2, { delayMs: 2 });
    for (const node of pool.nodes) await node.shared.set(node.name, true, { scope: "all" });
    expect(await msOf(pool, Promise.all(pool.nodes.map((node) => node.close())))).toBeLessThan(70);
  });

  test.each([25, 130])("ends soon if the other members close %i ms into the handover", async (ms) => {
    const { pool, losses } = await start(3);
    const [first, ...others] = pool.nodes;
    pool.setLink(0, { delayMs: 20, bytesPerSecond: 20_000 });
    await pool.advance("5s");
    for (let i = 0; i < 10; i++) await first!.shared.set(`row/${i}`, new Uint8Array(randomBytes(1000)));
    const closes = others.map((node) => sleep(node, ms).then(() => node.close()));
    expect(await msOf(pool, Promise.all([first!.close(), ...closes]))).toBeLessThan(ms + 100);
    expect(losses).toEqual([]);
  });

  test("does not rely on a member that closes, too", async () => {
    const { pool } = await start(3);
    await write(pool.nodes[0]!);
    await pool.nodes[1]!.shared.set("other", 1);
    await Promise.all([pool.nodes[0]!.close(), pool.nodes[1]!.close()]);
    expect([hasWrites(pool.nodes[2]!), pool.nodes[2]!.shared.get("other")]).toEqual([true, 1]);
  });

  test("accepts no call and emits no event during the handover, which a kill ends", async () => {
    const { pool, losses } = await start(3);
    const node = pool.nodes[0]!;
    const events: unknown[] = [];
    node.on("user-event", (event) => events.push(event)).on("shared-change", (change) => events.push(change));
    pool.setLink(0, { delayMs: 200 });
    await pool.advance("5s");
    await node.counter("imports").add();
    const closed = node.close();
    void pool.nodes[1]!.userEvent("deploy");
    await pool.nodes[1]!.shared.set("other", 1);
    await pool.advance(500);
    await expect(node.shared.set("late", 1)).rejects.toMatchObject({ code: "CLOSED" });
    pool.crash(0);
    expect([await msOf(pool, closed), events, losses]).toEqual([0, [], []]);
  });

  test.each([0, 1, 2, 3])("hands the data of all zones over, from member %i", async (index) => {
    const { pool, losses } = await start(zones("eu", "eu", "eu", "us"));
    if (index === 3) pool.setLink(3, { delayMs: 300 });
    await pool.advance("10s");
    await write(pool.nodes[index]!, "all");
    await pool.nodes[index]!.close();
    await pool.advance("20s");
    expect([pool.nodes.every((node) => hasWrites(node, "all")), losses]).toEqual([true, []]);
  });
});

describe("leave()", () => {
  test.each([0, 600])("has two members confirm the data, at a round trip of %i ms", async (roundTripMs) => {
    const { pool } = await start(4);
    pool.setLink(0, { delayMs: roundTripMs / 2 });
    // The others cannot pass the data on.
    for (const peer of [1, 2, 3]) pool.cut(peer, 1 + (peer % 3));
    await pool.advance("3s");
    await write(pool.nodes[0]!);
    await pool.until(pool.nodes[0]!.leave());
    expect(pool.nodes.slice(1).filter((node) => hasWrites(node)).length).toBeGreaterThanOrEqual(2);
  });

  test.each([1, 2])("keeps the data of all zones if member %i crashes right after it", async (victim) => {
    const { pool } = await start(zones("eu", "us", "ap"));
    await write(pool.nodes[0]!, "all");
    pool.cut(1, 2);
    await pool.until(pool.nodes[0]!.leave());
    pool.crash(victim);
    expect(hasWrites(pool.nodes[3 - victim]!, "all")).toBe(true);
  });

  test("is content with one member if the other has no power", async () => {
    const { pool, losses } = await start(3);
    pool.crash(2, { powerCut: true });
    await write(pool.nodes[0]!);
    expect(await msOf(pool, pool.nodes[0]!.leave())).toBeLessThan(1200);
    expect([hasWrites(pool.nodes[1]!), losses]).toEqual([true, []]);
  });

  test.each(["zone", "all"] as const)("tries the seeds if the node is alone, for the scope %s", async (scope) => {
    const { pool, losses } = await start(scope === "all" ? zones("eu", "eu") : 2);
    pool.partition([0], [1]);
    await pool.advance("3m");
    await write(pool.nodes[0]!, scope);
    pool.heal();
    await pool.until(pool.nodes[0]!.leave());
    expect([hasWrites(pool.nodes[1]!, scope), losses]).toEqual([true, []]);
  });

  test("tries the seeds of other zones if a bridge has lost them", async () => {
    const { pool, losses } = await start(zones("eu", "us"));
    pool.partition([0], [1]);
    await pool.advance("3m");
    await write(pool.nodes[0]!, "all");
    pool.heal();
    await pool.until(pool.nodes[0]!.leave());
    expect([hasWrites(pool.nodes[1]!, "all"), losses]).toEqual([true, []]);
  });

  test.each([
    ["have ended", false, undefined, 100],
    ["are silent", true, undefined, 2100],
    ["are silent, with a deadline", true, 1000, 1000],
  ])("of a lone node ends in time and warns if the seeds %s", async (_, powerCut, timeoutMs, limitMs) => {
    const { pool, losses } = await start(2);
    pool.crash(1, { powerCut });
    await pool.advance("1m");
    await write(pool.nodes[0]!);
    expect(await msOf(pool, pool.nodes[0]!.leave(timeoutMs ? { timeoutMs } : {}))).toBeLessThan(limitMs);
    expect(losses).toHaveLength(1);
  });
});
