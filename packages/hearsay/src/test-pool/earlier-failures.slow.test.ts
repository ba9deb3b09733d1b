/** What a member tells operators about the failures from before its join, and about the health of the others. */

import { gossipPortMethod, type MemberReport } from "@hearsay/features/terminals/operations";
import { historyOf } from "@hearsay/node/members/history";
import { expect, test } from "vitest";
import type { HearsayNode, Member } from "../index.ts";
import type { TestPool } from "./api.ts";
import { createTestPool } from "./test-pool.ts";

const UNHEALTHY = expect.objectContaining({ code: "unhealthy" });
const named = (...names: string[]) => names.map((name) => ({ name }));
const listed = async (pool: TestPool, node: HearsayNode) =>
  (await pool.until(Promise.resolve(historyOf(node).members()))).map(({ name, status }) => `${name} ${status}`);
const why = (pool: TestPool, node: HearsayNode, name: string) => pool.until(Promise.resolve(historyOf(node).why(name)));
const status = (pool: TestPool, node: HearsayNode) =>
  pool.until<MemberReport[]>(Reflect.get(node, gossipPortMethod)().status());

async function afterCrash(options: object = {}) {
  const pool = await createTestPool({ nodes: named("a", "b", "c").map((node) => ({ ...node, ...options })) });
  await pool.advance("5s");
  pool.crash(2);
  await pool.until(() => pool.nodes.slice(0, 2).every((node) => node.member("c")?.status === "failed"));
  await pool.advance("1m");
  return pool;
}

test("a late member shows an earlier failure until a forced leave, and does not count it", async () => {
  await using pool = await afterCrash();
  const late = await pool.add({ name: "late" });
  expect(await listed(pool, late)).toEqual(["a alive", "b alive", "c failed", "late alive"]);
  expect((await why(pool, late, "c"))?.summary).toMatch(/^failed at .*connection refused.*\(as [ab] saw it\)$/);
  expect(await why(pool, late, "nobody")).toBeUndefined();
  expect([late.member("c"), late.stats().failed]).toEqual([undefined, 0]);

  await pool.until(late.forceLeave("c"));
  await pool.advance("3s");
  expect(await listed(pool, late)).toEqual(["a alive", "b alive", "late alive"]);
});

test.each([
  ["a program", false, "replaced"],
  ["an agent", true, "failed"],
])("%s that joins after a crash shows the right status of the crashed member", async (_, isAgent, expected) => {
  await using pool = await afterCrash();
  const late = await pool.add({ name: "late" });
  if (isAgent) Reflect.get(late, gossipPortMethod)().serve(() => {}, late.health.bind(late));
  await pool.until(() => pool.nodes.slice(0, 2).every((node) => node.member("c")?.replaced));
  expect(await status(pool, late)).toContainEqual(expect.objectContaining({ name: "c", status: expected }));
  expect((await why(pool, late, "c"))?.member?.replaced).toBe(isAgent ? undefined : true);
});

test("after a restart under the same name, the new process and a late member show the crash", async () => {
  await using pool = await afterCrash();
  const restarted = await pool.restart(2);
  const late = await pool.add({ name: "late" });
  for (const node of [pool.nodes[0]!, restarted, late]) {
    const { member, evidence } = (await why(pool, node, "c"))!;
    expect([member?.status, evidence.filter(({ type }) => type === "dead").length]).toEqual(["alive", 1]);
  }
  expect((await why(pool, late, "a"))?.summary).not.toContain("fail earlier");
});

test("a frozen member delays one request by half a second, and another member replaces it as the witness", async () => {
  await using pool = await afterCrash();
  const late = await pool.add({ name: "late" });
  pool.pause(0, "4s");
  for (const limitMs of [510, 50]) {
    let members: Member[] = [];
    void Promise.resolve(historyOf(late).members()).then((answer) => (members = answer));
    await pool.advance(limitMs);
    expect(members).toContainEqual(expect.objectContaining({ name: "c", status: "failed" }));
    await pool.advance("1s");
  }
});

test("in a pool without earlier failures, only the first request asks other members", async () => {
  await using pool = await createTestPool(3);
  await listed(pool, pool.nodes[2]!);
  await pool.advance("2s");
  // Without the passing of time, no answer could arrive.
  expect(await historyOf(pool.nodes[2]!).members()).toHaveLength(3);
});

test.each([{ state: false }, { remoteCommands: false }])("members with %j tell nothing", async (options) => {
  await using pool = await afterCrash(options);
  const late = await pool.add({ name: "late" });
  await pool.until(() => late.alive().length === 2);
  expect(await listed(pool, late)).toEqual(["a alive", "b alive", "late alive"]);
  expect(await why(pool, late, "c")).toBeUndefined();
});

test("status tells sick, silent and failed members from those that cannot answer", async () => {
  const nodes = [...named("a", "frozen", "gone", "sick"), { name: "off", remoteCommands: false }];
  await using pool = await createTestPool({ nodes: [...nodes, { name: "serf", state: false }] });
  await pool.advance("5s");
  pool.crash(2);
  await pool.until(() => pool.nodes[0]!.member("gone")?.status === "failed");
  pool.nodes[3]!.setHealthy(false);
  pool.pause(1, "3s");
  const start = pool.now();
  expect(await status(pool, pool.nodes[0]!)).toMatchObject([
    { name: "a", health: "ready", reasons: [], version: expect.any(String) },
    { name: "frozen", health: "no answer", cause: expect.stringContaining("frozen") },
    { name: "gone", status: "failed", health: "not asked", cause: expect.stringMatching(/^its process has ended/) },
    { name: "off", health: "commands off" },
    { name: "serf", health: "serf" },
    { name: "sick", health: "not ready", reasons: [{ code: "unhealthy" }] },
  ]);
  expect(pool.now() - start).toBeLessThan(2000);

  await pool.until(() => pool.nodes[0]!.member("sick")?.status !== "alive");
  const sick = { name: "sick", health: "not ready", reasons: expect.arrayContaining([UNHEALTHY]) };
  expect(await status(pool, pool.nodes[0]!)).toContainEqual(expect.objectContaining(sick));
});
