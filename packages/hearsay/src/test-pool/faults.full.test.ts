/** The faults of processes, clocks and links that a test pool offers. */

import { expect, test } from "vitest";
import type { HearsayNode } from "../index.ts";
import { createTestPool } from "./test-pool.ts";

const statusAt = (node: HearsayNode, name: string) => node.members().find((one) => one.name === name)?.status;

function failuresAt(node: HearsayNode): string[] {
  const names: string[] = [];
  node.on("member-failed", ({ name }) => names.push(name));
  return names;
}

test("a paused node is declared failed, accuses nobody, and returns by itself", async () => {
  const pool = await createTestPool(4);
  const [a, b] = pool.nodes as [HearsayNode, HearsayNode];
  const [atA, atB] = [failuresAt(a), failuresAt(b)];
  const { packetsSent, packetsReceived } = b.stats();
  pool.pause(1, "30s");
  await pool.advance("29s");
  expect(b.stats()).toMatchObject({ packetsSent, packetsReceived });
  expect(atA).toEqual(["node-1"]);
  await pool.until(() => statusAt(a, "node-1") === "alive");
  await pool.advance("30s");
  expect([atA, atB]).toEqual([["node-1"], []]);
});

test("what a test writes at a paused node, or sends to it, arrives after the pause", async () => {
  const pool = await createTestPool(2);
  const [a, b] = pool.nodes as [HearsayNode, HearsayNode];
  const seen: string[] = [];
  for (const node of [a, b]) node.on("user-event", ({ name }) => seen.push(`${name} at ${node.name}`));
  pool.pause(1, "900ms");
  await a.userEvent("x");
  await b.userEvent("y");
  await pool.advance("899ms");
  expect(seen.sort()).toEqual(["x at node-0", "y at node-1"]);
  await pool.until(() => seen.length === 4, "2s");
});

test("a paused device wakes up late, and a restart ends the pause of a node", async () => {
  const pool = await createTestPool({ nodes: [{ devices: true }, {}] });
  const device = await pool.addDevice({ awakeMs: 1000, periodMs: 10_000 });
  await pool.until(() => device.stats().wakeUps === 1 && !device.isAwake);
  pool.pause(device, "1m");
  await pool.advance("59s");
  expect(device.stats().wakeUps).toBe(1);
  await pool.until(() => device.isAwake, "2s");
  pool.pause(1, "1h");
  expect((await pool.restart(1)).alive()).toHaveLength(1);
});

test.each([
  ["2h", 7_200_000, "120 minutes ahead of"],
  [-7_200_000, -7_200_000, "120 minutes behind"],
  ["-2h", -7_200_000, "120 minutes behind"],
])("a clock that is wrong by %s dates events, survives a restart, and starts no roll-out", async (offset, ms, text) => {
  const pool = await createTestPool(3);
  await pool.nodes[1]!.rollout("app", { version: "1", apply() {} });
  pool.setClock(0, offset);
  const node = await pool.restart(0);
  const times: number[] = [];
  node.on("member-failed", ({ since }) => times.push(since.getTime() - pool.now()));
  pool.crash(2);
  await pool.until(() => times.length > 0);
  expect(Math.abs(times[0]! - ms)).toBeLessThan(10);
  await expect(pool.until(node.rollouts.start("app", "2"))).rejects.toThrow(`the clock on node-0 is ${text}`);
  pool.setClock(0, 0);
  await pool.advance("2s");
  await pool.until(node.rollouts.start("app", "2"));
});

test("a small MTU loses the large packets of one node, in both directions", async () => {
  const pool = await createTestPool(3);
  const answers = async (from: number, bytes: number) => {
    const names: string[] = [];
    const payload = Uint8Array.from({ length: bytes }, (_, i) => (i * i * 7919) % 251);
    const read = async () => {
      for await (const answer of pool.nodes[from]!.query("q", payload, { timeoutMs: 5000 })) names.push(answer.from);
    };
    await pool.until(read());
    return names.sort().join(" ");
  };
  for (const node of pool.nodes) node.on("query", (query) => void query.respond("ok"));
  pool.setLink(2, { mtu: 400 });
  expect([await answers(0, 10), await answers(0, 800), await answers(2, 800)]).toEqual([
    "node-0 node-1 node-2",
    "node-0 node-1",
    "node-2",
  ]);
  pool.setLink(2, {});
  expect(await answers(0, 800)).toBe("node-0 node-1 node-2");
});

test("a node without UDP stays a member by TCP, until `heal` lets its packets pass", async () => {
  const pool = await createTestPool(3);
  const failures = pool.nodes.map(failuresAt);
  const received = () => pool.nodes[2]!.stats().packetsReceived;
  pool.setLink(2, { blocksUdp: true });
  await pool.advance("10ms");
  const before = received();
  await pool.advance("1m");
  expect([received(), failures.flat()]).toEqual([before, []]);
  pool.heal();
  await pool.until(() => received() > before, "5s");
});

test("a link loses its share of the packets", async () => {
  const pool = await createTestPool(2);
  const [a, b] = pool.nodes as [HearsayNode, HearsayNode];
  pool.setLink(1, { loss: 0.25 });
  await pool.advance("10m");
  expect(b.stats().packetsReceived / a.stats().packetsSent).toBeCloseTo(0.75, 1);
});

/** Three nodes that answer requests, and the time of one request. */
async function answeringPool() {
  const pool = await createTestPool(3);
  for (const node of pool.nodes) node.handle("ask", () => "ok");
  const requestMs = async (from: number, to: number, bytes = 1) => {
    const start = pool.now();
    await pool.until(pool.nodes[from]!.request(`node-${to}`, "ask", new Uint8Array(bytes), { timeoutMs: 10_000 }));
    return pool.now() - start;
  };
  return { pool, requestMs };
}

test("connections share the bandwidth of a link in each direction, and probes still pass", async () => {
  const { pool, requestMs } = await answeringPool();
  const failures = pool.nodes.map(failuresAt);
  pool.setLink(1, { bytesPerSecond: 25_000 });
  const seconds = async (from: number, to: number) => Math.round((await requestMs(from, to, 50_000)) / 1000);
  // Alone, a request takes 2 s. The first request to fill the link's buffer keeps that lead of one second.
  expect(await Promise.all([seconds(0, 1), seconds(2, 1), seconds(0, 2)])).toEqual([4, 3, 0]);
  expect(await Promise.all([seconds(0, 1), seconds(1, 2)])).toEqual([2, 2]);
  pool.heal();
  expect(await requestMs(0, 1, 50_000)).toBeLessThan(50);
  expect(failures.flat()).toEqual([]);
});

test("a cut separates two nodes only, across a restart and until `heal`", async () => {
  const { pool, requestMs } = await answeringPool();
  pool.cut(0, 1);
  await expect(requestMs(1, 0)).rejects.toThrow();
  await pool.restart(0);
  await expect(requestMs(0, 1)).rejects.toThrow();
  await Promise.all([requestMs(0, 2), requestMs(2, 1)]);
  pool.heal();
  await pool.advance("30s");
  await requestMs(0, 1);
});

test("nodes with slow turns answer once per turn, each in its own phase", async () => {
  const { pool, requestMs } = await answeringPool();
  const phases: number[] = [];
  for (const node of [1, 2]) pool.setTurn(node, "300ms");
  for (const node of [1, 2]) {
    await requestMs(0, node);
    for (let i = 0; i < 5; i++) expect(await requestMs(0, node)).toBeCloseTo(300, -1);
    phases.push(pool.now() % 300);
  }
  expect(phases[0]).not.toBe(phases[1]);
  pool.setTurn(1, 0);
  await pool.advance("300ms");
  expect(await requestMs(0, 1)).toBeLessThan(10);
});

test("a crash refuses connections and a power cut does not, so it is noticed later", async () => {
  const noticedMs = async (powerCut: boolean) => {
    const pool = await createTestPool(3);
    await pool.advance("10s");
    const at = pool.now();
    pool.crash(1, { powerCut });
    await pool.until(() => statusAt(pool.nodes[0]!, "node-1") === "failed");
    return pool.now() - at;
  };
  expect(await noticedMs(false)).toBeLessThan(2000);
  expect(await noticedMs(true)).toBeGreaterThan(3000);
});

test("faults refuse what they cannot do", async () => {
  const pool = await createTestPool(1);
  expect(() => pool.pause(1, "1s")).toThrow("node must be an index from 0 to 0, received 1");
  expect(() => pool.pause(0, "soon")).toThrow(
    'duration must be a number of milliseconds or a string such as "10s", received "soon"',
  );
  expect(() => pool.setClock(0, Number.NaN)).toThrow(/^offset must be a number of milliseconds .* received NaN$/);
  expect(() => pool.setLink(0, { loss: 5 })).toThrow(/^link\.loss must be .* received 5$/);
  expect(() => pool.setLink(0, { mtu: 1 })).toThrow(/^link\.mtu must be .* received 1$/);
  expect(() => pool.setLink(0, { udp: false } as never)).toThrow("udp");
  expect(() => pool.setLink(0, { bytesPerSecond: 0 })).toThrow(/^link\.bytesPerSecond must be .* received 0$/);
  expect(() => pool.cut(0, 0)).toThrow("node must differ from the node at the other end of the link, received 0");
  expect(() => pool.cut(0, 1)).toThrow("node must be an index from 0 to 0, received 1");
  expect(() => pool.setTurn(0, -1)).toThrow(/^duration must be a number of milliseconds .* received -1$/);
  expect(() => pool.setTurn(0, 0.2)).toThrow("duration must be 0 or at least 1 ms, received 0.2");
  expect(() => pool.disk(0)).toThrow('pass disk: "memory" to createTestPool');
  await expect(pool.add({ stateFile: "/state" })).rejects.toThrow('requires createTestPool({ disk: "memory" })');
  await expect(createTestPool({ nodes: 1, disk: true as never })).rejects.toThrow('must be "real" or "memory"');
});
