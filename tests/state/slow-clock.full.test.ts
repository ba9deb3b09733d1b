/** A node starts with a clock that is behind its state file: the clock is slow, or a fast clock has saved the file. */
import type { HearsayNode } from "hearsay";
import { schedule } from "hearsay/app";
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { fullOnly } from "../tiers.ts";

const HOUR_MS = 3_600_000;
const saved = { stateFile: "/s" };
const doubts = (node: HearsayNode) => node.health().reasons.some(({ code }) => code === "clock-behind-file");

async function reboot(pool: TestPool, index: number, offset: number | string): Promise<HearsayNode> {
  await pool.until(pool.nodes[index]!.close());
  pool.setClock(index, offset);
  return pool.restart(index);
}

test.each([["-6m", "zone"], ...fullOnly(["-2h", "zone"]), ["-400000h", "zone"], ["-2h", "all"]] as const)(
  "two members that boot twice at %s undo no write (%s)",
  async (offset, scope) => {
    const options = { ...saved, ...(scope === "all" && { tags: { zone: "east" }, levels: {} }) };
    await using pool = await createTestPool({ disk: "memory", nodes: [options, options, options] });
    const { shared } = pool.nodes[0]!;
    for (const key of ["price", "deleted", "expired"]) await shared.set(key, "old", { scope });
    await pool.advance("10s");
    await pool.until(pool.nodes[2]!.leave());
    await shared.set("price", "new", { scope });
    await shared.delete("deleted", { scope });
    await shared.set("expired", true, { scope, ttl: 3000 });
    await shared.set("ban", true, { scope, ttl: HOUR_MS });
    await pool.advance("10s");
    const entries = shared.entries("", { scope });
    expect(entries.map(({ key }) => key)).toEqual(["ban", "price"]);
    for (const index of [0, 1, 0, 1]) await reboot(pool, index, offset);
    await pool.advance("30s");
    expect(pool.nodes.slice(0, 2).map(doubts)).toEqual([true, true]);
    for (const index of [0, 1]) pool.setClock(index, 0);
    await pool.restart(2);
    await pool.advance("1m");
    for (const node of pool.nodes) expect([node.shared.entries("", { scope }), doubts(node)]).toEqual([entries, false]);
  },
);

test("a peer with the right time does not confirm a slow clock, and new writes replace saved ones", async () => {
  await using pool = await createTestPool({ disk: "memory", nodes: [{}, saved] });
  await pool.nodes[1]!.shared.set("price", "old");
  await pool.advance("3s");
  const node = await reboot(pool, 1, "-2h");
  await node.shared.set("price", "new");
  await pool.advance("9m");
  expect([doubts(node), node.health().ready, pool.nodes[0]!.shared.get("price")]).toEqual([true, true, "new"]);
});

test("the time of a file from a fast clock expires no key and no counter", async () => {
  await using pool = await createTestPool({ disk: "memory", nodes: [saved] });
  await pool.nodes[0]!.shared.set("ban", true, { ttl: HOUR_MS });
  await pool.nodes[0]!.counter("hits").add(1, { ttl: HOUR_MS });
  pool.setClock(0, "48h");
  const node = await reboot(pool, 0, 0);
  await pool.advance("2m");
  expect([doubts(node), node.shared.get("ban"), node.counter("hits").value()]).toEqual([true, true, 1n]);
});

test("a slow clock repeats no tick of a job", async () => {
  await using pool = await createTestPool({ disk: "memory", nodes: [saved] });
  const ticks: number[] = [];
  const register = (node: HearsayNode) => schedule(node, "job", { everyMs: HOUR_MS }, ({ time }) => ticks.push(+time));
  register(pool.nodes[0]!);
  await pool.advance("61m");
  register(await reboot(pool, 0, "-2h"));
  await pool.advance("20s");
  pool.setClock(0, 0);
  await pool.advance("1h");
  expect(ticks).toEqual([ticks[0], ticks[0]! + HOUR_MS]);
});

test("a member with a slow clock leaves all jobs to its peer, and takes its share once the clock is set", async () => {
  await using pool = await createTestPool({ disk: "memory", nodes: [{}, saved] });
  const runners: string[] = [];
  await pool.nodes[1]!.shared.set("key", 1);
  await reboot(pool, 1, "-2h");
  for (const node of pool.nodes)
    for (const job of "abcdef") schedule(node, job, { everyMs: 10_000 }, () => runners.push(node.name));
  await pool.advance("15s");
  runners.length = 0;
  await pool.advance("1m");
  expect(runners.splice(0)).toEqual(new Array(36).fill("node-0"));
  pool.setClock(1, 0);
  await pool.advance("1m");
  expect([runners.length, new Set(runners).size]).toEqual([36, 2]);
});

test.each([
  ["beside a peer", [{}], "15s", ["key"]],
  ["without keys, beside a peer", [{}], "15s", []],
  ["alone", [], "615s", ["key"]],
])("the file of a fast clock heals %s, and stays healed", async (_, peers, wait, keys) => {
  await using pool = await createTestPool({ disk: "memory", nodes: [...peers, saved] });
  const index = peers.length;
  const fast = await reboot(pool, index, "48h");
  for (const key of keys) await fast.shared.set(key, 1);
  expect(doubts(await reboot(pool, index, 0))).toBe(true);
  await pool.advance(wait);
  pool.crash(index);
  expect(doubts(await pool.restart(index))).toBe(false);
  const newcomer = await pool.add();
  await pool.advance("5s");
  expect(newcomer.shared.entries().map(({ key }) => key)).toEqual(keys);
});
