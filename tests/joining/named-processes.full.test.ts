/** Claims and leaves name their process. In a large pool that replaces the questions for ids, and a few members confirm a leave. */

import { MessageType, type PacketMessage, processMessageType, withProcessId } from "@hearsay/core";
import type { ExtendedPool } from "@hearsay/sim/pools/extended-pool";
import { describe, expect, test } from "vitest";
import { aliveOf } from "../../packages/core/src/model/member.ts";
import type { TestNodeOptions } from "../../packages/hearsay/src/test-pool/api.ts";
import { MemoryPool } from "../../packages/hearsay/src/test-pool/test-pool.ts";
import { encodeLeave } from "../../packages/serf/src/model/encode.ts";

const plain: TestNodeOptions = { flapDamping: false };
const observe: TestNodeOptions = { ...plain, signedClaims: "observe", identityFile: "/identity" };
const enforce: TestNodeOptions = { ...observe, signedClaims: "enforce" };
const modes = Object.entries({ plain, observe, enforce });

/** A pool that is large from five members on. */
async function poolOf(count: number, options = plain) {
  const pool = new MemoryPool(1, undefined, true, 4);
  await pool.start(Array(count).fill(options));
  await pool.advance("3s");
  return pool;
}

const worldOf = (pool: MemoryPool) => (pool as unknown as ExtendedPool).world;
const machineOf = (pool: MemoryPool, index: number) => worldOf(pool).nodes[index]!.machine;
const ownId = (pool: MemoryPool) => pool.nodes[0]!.local().processId!;
const shownIds = ({ nodes }: MemoryPool) => [...new Set(nodes.map((node) => node.member("node-0")!.processId))];

function deliver(pool: MemoryPool, to: number, message: PacketMessage): void {
  const world = worldOf(pool);
  const from = world.nodes.at(-1)!.endpoint;
  world.act(world.nodes[to]!, (machine, now) => machine.handlePacket(from, machine.codec.encode(message), now));
}

/** The present claim of node-0, with another process id or without any. */
function claimWith(pool: MemoryPool, id: number | undefined) {
  const member = machineOf(pool, 0).swim.member("node-0")!;
  return aliveOf({ ...member, state: 0, vsn: withProcessId(member.vsn, id) });
}

/** The events about node-0, as a line for each other node. */
function watch(pool: MemoryPool): () => string[] {
  const lines = pool.nodes.slice(1).map((node) => {
    const events: string[] = [];
    for (const type of ["join", "leave", "failed", "update", "restart"] as const)
      node.on(`member-${type}`, ({ name }) => name === "node-0" && events.push(type));
    return events;
  });
  return () => [...new Set(lines.map((events) => events.join(" ")))];
}

/** The indexes of the members that node-0 asks to confirm its leave. */
function confirmersIn(pool: MemoryPool, onAsked?: (index: number) => void): Set<number> {
  const asked = new Set<number>();
  const { scope } = machineOf(pool, 0);
  const send = scope.send.bind(scope);
  scope.send = (to, body) => {
    send(to, body);
    if (body[0] !== processMessageType || body[1] !== 3 || typeof to === "string") return;
    const index = pool.world.nodes.findIndex(({ endpoint }) => endpoint.address === to.address);
    asked.add(index);
    onAsked?.(index);
  };
  return asked;
}

describe.each(modes)("%s", (_, options) => {
  test("the leave of a predecessor does not end the new process, whatever its incarnation and time", async () => {
    await using pool = await poolOf(3, options);
    const processId = Number.parseInt(ownId(pool), 16) | 0;
    await pool.until(pool.nodes[0]!.leave());
    await pool.restart(0);
    await pool.advance("3s");
    const seen = watch(pool);
    const payload = encodeLeave({ lTime: 50, node: "node-0", prune: false, processId });
    deliver(pool, 1, { type: MessageType.user, payload });
    deliver(pool, 1, { type: MessageType.dead, incarnation: 5, node: "node-0", from: "node-0", processId });
    expect(pool.nodes[1]!.member("node-0")!.status).toBe("alive");
    await pool.advance("2s");
    expect(seen()).toEqual([""]);
  });

  test("a forged id makes no restart, and hides no leave", async () => {
    await using pool = await poolOf(6, options);
    const seen = watch(pool);
    const claim = claimWith(pool, 7);
    for (const step of [0, 1])
      for (const to of [0, 1, 2]) deliver(pool, to, { ...claim, incarnation: claim.incarnation + step });
    await pool.advance("3s");
    expect([seen(), shownIds(pool)]).toEqual([[""], [ownId(pool)]]);
    await pool.until(pool.nodes[0]!.leave());
    await pool.advance("1s");
    expect(seen()).toEqual(["leave"]);
  });
});

test("with enforced claims, a joiner takes no id from its seed's list", async () => {
  await using pool = await poolOf(5, enforce);
  for (const index of [0, 2, 3, 4]) machineOf(pool, index).swim.setProcessId("node-1", 7);
  const joiner = await pool.add(enforce);
  const ids = new Set<string | undefined>();
  for (let ms = 0; ms < 1000; ms += 5) {
    ids.add(joiner.member("node-1")?.processId);
    await pool.advance(5);
  }
  expect([...ids].filter(Boolean)).toEqual([pool.nodes[1]!.local().processId]);
});

test("a node does not refute the echo of its claim that has lost the id", async () => {
  await using pool = await poolOf(2);
  const echo = claimWith(pool, undefined);
  deliver(pool, 0, echo);
  expect(claimWith(pool, undefined).incarnation).toBe(echo.incarnation);
});

describe("in a large pool", () => {
  // A member learns of the new process before, during or after the time in which it is starting.
  const quickRestart = ["restart update update join", "update update join restart", "restart"];

  test.each<[string, string[], (pool: MemoryPool) => Promise<unknown>]>([
    ["at once", quickRestart, async () => {}],
    ["after a leave", ["leave join restart"], (pool) => pool.until(pool.nodes[0]!.leave())],
    ["with 20 % loss", quickRestart, async (pool) => pool.setLink(0, { loss: 0.2 })],
  ])("all members see a restart %s, and the leave of the new process", async (_, events, end) => {
    await using pool = await poolOf(12);
    const seen = watch(pool);
    await end(pool);
    const next = await pool.restart(0);
    await pool.advance("8s");
    const before = seen();
    expect(events).toEqual(expect.arrayContaining(before));
    expect(shownIds(pool)).toEqual([ownId(pool)]);
    await pool.until(next.leave());
    expect(seen()).toEqual(before.map((line) => `${line} leave`));
  });

  test("a few members and the connected ones confirm a leave, and no request fails", async () => {
    await using pool = await poolOf(16);
    for (const node of pool.nodes) node.handle("work", () => true);
    const rings = pool.nodes.map((node) => node.ring());
    const key = Array.from({ length: 500 }, (_, i) => `${i}`).find((one) => rings[0]!.owner(one)!.name === "node-0")!;
    await pool.until(Promise.all([1, 2, 3].map((index) => rings[index]!.request(key, "work", 0))));
    const [asked, seen] = [confirmersIn(pool), watch(pool)];
    const left = pool.nodes[0]!.leave();
    const calls: Promise<unknown>[] = [];
    for (let i = 0; i < 60; i++) {
      calls.push(rings[1 + (i % 15)]!.request(key, "work", i, { timeoutMs: 1000 }));
      await pool.advance(10);
    }
    await pool.until(Promise.all([left, ...calls]), 400);
    expect(seen()).toEqual(["leave"]);
    expect([...asked]).toEqual(expect.arrayContaining([1, 2, 3]));
    expect(asked.size).toBeLessThan(12);
  });

  test("all members confirm a leave if claims are enforced", async () => {
    await using pool = await poolOf(10, enforce);
    const asked = confirmersIn(pool);
    await pool.until(pool.nodes[0]!.leave());
    expect(asked.size).toBe(9);
  });

  test("the other members confirm a leave if the first few are silent", async () => {
    await using pool = await poolOf(12);
    const seen = watch(pool);
    const asked: Set<number> = confirmersIn(pool, (index) => asked.size <= 4 && pool.cut(0, index));
    await pool.until(pool.nodes[0]!.leave(), 1000);
    expect([asked.size, seen()]).toEqual([11, ["leave"]]);
  });
});
