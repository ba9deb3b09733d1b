/** Every member sees each restart once, and never shows the keys of an earlier process for the new one. A confirmed leave is short. */

import { describe, expect, test } from "vitest";
import type { HearsayNode } from "../index.ts";
import type { TestNodeOptions, TestPool } from "./api.ts";
import { createTestPool, type MemoryPool } from "./test-pool.ts";

const plain: TestNodeOptions = { flapDamping: false };
const enforce: TestNodeOptions = { ...plain, signedClaims: "enforce", identityFile: "/identity" };
const poolOf = (count: number, options: TestNodeOptions, seed = 1) =>
  createTestPool({ nodes: Array(count).fill(options), disk: "memory", seed });

/** A peer that sees the entry `start` of a quick restart also reports its arrival, its removal, and a join. */
const seenStarting = /^(update update join restart|restart update update join)/;

/** The events about node-0, as a line for each other node. */
function watch(pool: TestPool): () => string[] {
  const lines = pool.nodes.slice(1).map((node) => {
    const events: string[] = [];
    for (const type of ["join", "leave", "failed", "update", "restart"] as const)
      node.on(`member-${type}`, ({ name }) => name === "node-0" && events.push(type));
    return events;
  });
  return () => [...new Set(lines.map((events) => events.join(" ").replace(seenStarting, "restart")))];
}

const crashFor = (duration: string) => (pool: TestPool) => {
  pool.crash(0);
  return pool.advance(duration);
};

const idsOf = ({ nodes }: TestPool, name: string) => [...new Set(nodes.map((node) => node.member(name)?.processId))];

describe.each<[string, TestNodeOptions]>([
  ["plain", plain],
  ["with files", { ...plain, snapshotPath: "/snapshot", stateFile: "/state" }],
  ["enforce", enforce],
])("%s", (_, options) => {
  test.each<[string, string, (pool: TestPool) => Promise<unknown>]>([
    ["at once", "restart", async () => {}],
    ["at once, with the clock set back", "restart", async (pool) => pool.setClock(0, "-1h")],
    ["after a failure", "failed join restart", crashFor("10s")],
    ["after the failure detector has forgotten it", "failed join restart", crashFor("2m")],
    ["after a leave", "leave join restart", (pool) => pool.until(pool.nodes[0]!.leave())],
  ])("a restart %s", async (_, events, end) => {
    await using pool = await poolOf(8, options);
    await pool.nodes[0]!.state.set("user", "ann");
    await pool.advance("5s");
    const first = pool.nodes[0]!.local().processId;
    expect(idsOf(pool, "node-0")).toEqual([expect.stringMatching(/^[0-9a-f]{8}$/)]);
    const seen = watch(pool);
    await end(pool);
    const ghosts: string[] = [];
    for (const node of pool.nodes.slice(1))
      for (const type of ["member-join", "member-restart"] as const)
        node.on(type, () => node.state.of("node-0").get("user") === "ann" && ghosts.push(`${node.name} ${type}`));
    const next = await pool.restart(0);
    await next.state.set("role", "new");
    await pool.advance("15s");
    expect([seen(), ghosts]).toEqual([[events], []]);
    expect(idsOf(pool, "node-0")).toEqual([next.local().processId]);
    expect(next.local().processId).not.toBe(first);
    expect(idsOf(pool, "node-5")).toHaveLength(1);
    for (const node of pool.nodes) expect(node.state.of("node-0").entries()).toMatchObject([{ key: "role" }]);
  });

  test("a member that returns after a partition has not restarted, and its keys return with it", async () => {
    await using pool = await poolOf(4, options);
    await pool.nodes[0]!.state.set("user", "ann");
    await pool.advance("5s");
    const seen = watch(pool);
    const changes = pool.nodes.map((node) => {
      const values: unknown[] = [];
      node.on("state-change", ({ after }) => values.push(after));
      return values;
    });
    pool.partition([0], [1, 2, 3]);
    await pool.advance("40s");
    pool.heal();
    await pool.advance("60s");
    const goneAndBack = [undefined, "ann"];
    expect([seen(), changes]).toEqual([["failed join"], [[], goneAndBack, goneAndBack, goneAndBack]]);
  });

  test.each([3, 20])("a leave of one of %i members takes under a second, and all know of it", async (count) => {
    await using pool = await poolOf(count, options);
    const [leaver, ...others] = pool.nodes as [HearsayNode, ...HearsayNode[]];
    const seen = watch(pool);
    const from = pool.now();
    await leaver.shared.set("last", "word");
    await pool.until(leaver.leave());
    expect(pool.now() - from).toBeLessThan(1000);
    expect(seen()).toEqual(["leave"]);
    expect(others.some((node) => node.shared.get("last") === "word")).toBe(true);
    // In a large pool, gossip of the unsigned leave can overtake the signed one. `enforce` treats it as a suspicion until then.
    const unwanted =
      options === enforce && count > 3 ? ["probe-failed", "dead"] : ["probe-failed", "dead", "suspected"];
    const evidence = others.flatMap((node) => node.why("node-0")!.evidence);
    expect(evidence.filter(({ type }) => unwanted.includes(type))).toEqual([]);
  });
});

test.each([1, 2, 3])("with 20 %% loss all members see a restart and then a leave (seed %i)", async (seed) => {
  await using pool = await poolOf(10, plain, seed);
  await pool.advance("1s");
  const seen = watch(pool);
  pool.setLink(0, { loss: 0.2 });
  const next = await pool.restart(0);
  await pool.advance("20s");
  await pool.until(next.leave());
  expect(seen()).toEqual(["restart leave"]);
});

test("a member that the leaving one does not know yet sees a leave, not a failure", async () => {
  await using pool = await poolOf(4, plain);
  await pool.advance("5s");
  const newcomer = await pool.add(plain, { wait: false });
  expect([newcomer.member("node-3")?.status, pool.nodes[3]!.member("node-4")]).toEqual(["alive", undefined]);
  const events: string[] = [];
  for (const type of ["member-failed", "member-leave"] as const) newcomer.on(type, () => events.push(type));
  await pool.until(pool.nodes[3]!.leave());
  await pool.advance("3s");
  expect(events).toEqual(["member-leave"]);
});

test("a member that missed a restart in a short partition sees it later", async () => {
  await using pool = await poolOf(4, plain);
  await pool.advance("1s");
  const seen = watch(pool);
  pool.partition([0, 1, 2], [3]);
  await pool.restart(0);
  await pool.advance("2s");
  expect(seen()).toEqual(["restart", ""]);
  pool.heal();
  await pool.advance("5s");
  expect(seen()).toEqual(["restart"]);
});

test("a member whose keys are held returns also if it cannot answer", async () => {
  await using pool = await poolOf(3, plain);
  await pool.nodes[0]!.state.set("user", "ann");
  await pool.advance("5s");
  pool.crash(0);
  await pool.advance("10s");
  pool.setLink(0, { blocksUdp: true });
  await pool.restart(0);
  await pool.until(() => pool.nodes[1]!.member("node-0")!.status === "alive", "10s");
});

test.each<[string, TestNodeOptions, (pool: TestPool) => void]>([
  ["no member answers", plain, (pool) => pool.partition([0], [1, 2])],
  ["a member cannot confirm it", { state: false }, () => {}],
])("a leave takes Serf's time if %s", async (_, options, fault) => {
  await using pool = await createTestPool({ nodes: [plain, plain, options] });
  fault(pool);
  const from = pool.now();
  await pool.until(pool.nodes[0]!.leave());
  expect(pool.now() - from).toBeGreaterThan(1000);
});

test.each<[string, TestNodeOptions, number, number]>([
  ["all", plain, 2, 2],
  ["all", plain, 8, 8],
  ["most, with enforced claims,", enforce, 6, 8],
])("%s members leave together in under a second (%#)", async (_, options, leaving, count) => {
  await using pool = await poolOf(count, options);
  await pool.nodes[0]!.shared.set("first", "word");
  await pool.advance("3s");
  const from = pool.now();
  const leave = (node: HearsayNode) => node.shared.set(node.name, 1).then(() => node.leave());
  await pool.until(Promise.all(pool.nodes.slice(0, leaving).map(leave)));
  expect(pool.now() - from).toBeLessThan(1000);
  await pool.advance("3s");
  for (const node of pool.nodes.slice(leaving)) expect(node.shared.entries()).toHaveLength(leaving + 1);
});

test("the keys of a member arrive after it has started with a clock that was years ahead", async () => {
  await using pool = await poolOf(3, plain);
  pool.setClock(0, "20000h");
  const node = await pool.restart(0);
  await pool.advance("5s");
  pool.setClock(0, 0);
  await pool.advance("5s");
  await node.state.set("user", "ann");
  await pool.advance("10s");
  expect(pool.nodes.map(({ state }) => state.of("node-0").get("user"))).toEqual(["ann", "ann", "ann"]);
});

test("messages of a channel that are published just before a short leave arrive", async () => {
  await using pool = await poolOf(8, plain);
  const got: unknown[] = [];
  for (const node of pool.nodes.slice(1))
    void (async () => {
      for await (const message of node.channel("news").subscribe()) got.push(message);
    })().catch(() => {});
  await pool.advance("5s");
  await pool.until(Promise.all(Array.from({ length: 100 }, (_, i) => pool.nodes[0]!.channel("news").publish(i))));
  await pool.until(pool.nodes[0]!.leave());
  await pool.advance("10s");
  expect(got).toHaveLength(700);
});

test("late, repeated and malformed packets cause no event, and a pool at rest sends none", async () => {
  await using pool = (await poolOf(2, plain)) as MemoryPool;
  await pool.advance("20s");
  const [sender, receiver] = pool.world.nodes;
  const deliver = (...body: number[]) => {
    const payload = Uint8Array.of(0xe1, 6, ...Buffer.from("node-0"), 0xe7, ...body);
    pool.world.act(receiver!, (machine, now) =>
      machine.handlePacket(sender!.endpoint, Uint8Array.of(8, ...payload), now),
    );
  };
  const seen = watch(pool);
  const packets = () => pool.nodes[1]!.stats().statePacketsSent;
  const before = packets();
  // A question and an answer of another process; a confirmation of no leave; three malformed messages.
  deliver(0, 0, 0, 0, 1, 9, 9, 9, 9);
  deliver(1, 0, 0, 0, 1, 9, 9, 9, 9, ...Array(8).fill(0));
  for (const body of [[5], [0, 1], [6], [1, ...Array(16).fill(255)]]) deliver(...body);
  await pool.advance("1m");
  expect([seen(), idsOf(pool, "node-0").length]).toEqual([[""], 1]);
  expect(pool.nodes[1]!.stats().drops).toEqual({ "extension-malformed": 3 });
  // An answer, and a question back for each message.
  expect(packets() - before).toBe(3);
  // Many invented ids: a question, and one more for those that came after it.
  for (let id = 0; id < 100; id++) deliver(1, 0, 0, 0, 1, 9, 9, 9, id, ...Array(8).fill(0));
  await pool.advance("1m");
  expect([seen(), packets() - before]).toEqual([[""], 5]);
});

test.each([
  [0, 0],
  [0, 1],
  [2000, 0],
  [2000, 1],
])("after a restart that took %i ms, the crash of node-%i is detected in half a second", async (downMs, crashed) => {
  await using pool = await poolOf(3, plain);
  await pool.advance("3s");
  pool.crash(0);
  await pool.advance(downMs);
  await pool.restart(0);
  await pool.advance(200);
  pool.crash(crashed);
  await pool.until(() => pool.nodes[2]!.member(`node-${crashed}`)?.status === "failed", 500);
});

test("a restart without a failure ends the subscriptions of the earlier process", async () => {
  await using pool = await poolOf(3, plain);
  const channel = pool.nodes[1]!.channel("x");
  await pool.until(pool.nodes[0]!.channel("x").subscribe().ready);
  expect(await pool.until(channel.subscribers())).toEqual(["node-0"]);
  await pool.advance("1s");
  const seen = watch(pool);
  await pool.restart(0);
  await pool.until(() => seen().join() === "restart");
  expect(await pool.until(channel.subscribers())).toEqual([]);
});
