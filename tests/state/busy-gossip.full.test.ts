/** Gossip of many or large writes in whole nodes, on slow links and beside lost machines. */
import { Rng } from "@hearsay/core";
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";

async function start(nodes: number) {
  const pool = await createTestPool(nodes);
  onTestFinished(() => pool.close());
  await pool.advance("5s");
  const rng = new Rng(1);
  /** Random text, which compression hardly shortens. */
  const text = (length: number) => Array.from({ length }, () => rng.below(36).toString(36)).join("");
  return { pool, text };
}

test.each(["state", "shared"] as const)("a burst in node.%s crosses thin links without a suspicion", async (map) => {
  const { pool, text } = await start(6);
  const writer = pool.nodes[0]!;
  const suspects: string[] = [];
  for (const [i, node] of pool.nodes.entries()) {
    pool.setLink(i, { bytesPerSecond: 32_000 });
    node.on("member-suspect", ({ name }) => suspects.push(name));
  }
  for (let i = 0; i < 2000; i++) await writer[map].set(`key-${i}`, text(100));
  await pool.advance("60s");
  const counts = pool.nodes.map((node) => (map === "state" ? node.state.of(writer.name) : node.shared).count());
  expect([counts, suspects]).toEqual([new Array(6).fill(2000), []]);
});

/** Sets shared keys on the first node every `everyMs`, for ten seconds. Returns the delay of each key at each node, in the order of arrival. */
async function writeDelays(pool: TestPool, everyMs: number, values: () => string[]) {
  const setAt = new Map<string, number>();
  const delays: number[] = [];
  for (const node of pool.nodes) node.on("shared-change", ({ key }) => delays.push(pool.now() - setAt.get(key)!));
  for (let ms = 0; ms < 10_000; ms += everyMs) {
    for (const [i, value] of values().entries()) {
      setAt.set(`key-${ms}-${i}`, pool.now());
      await pool.nodes[0]!.shared.set(`key-${ms}-${i}`, value);
    }
    await pool.advance(everyMs);
  }
  await pool.until(() => pool.nodes.every((node) => node.shared.count() === setAt.size));
  return delays;
}

test("bursts that a thin link can carry build no backlog", async () => {
  const { pool, text } = await start(5);
  for (const i of pool.nodes.keys()) pool.setLink(i, { bytesPerSecond: 30_000 });
  const delays = await writeDelays(pool, 1000, () => Array.from({ length: 6 }, () => text(1000)));
  expect(Math.max(...delays)).toBeLessThan(1500);
});

test("lost packets do not leave busy writes to anti-entropy", async () => {
  const { pool, text } = await start(5);
  for (const i of pool.nodes.keys()) pool.setLink(i, { loss: 0.02 });
  const delays = await writeDelays(pool, 10, () => [text(100), text(100), text(100)]);
  expect(Math.max(...delays)).toBeLessThan(1000);
});

test.each([
  ["steady", 50, 400],
  ["rare", 2500, 500],
])("%s values above a packet take few round trips on distant links", async (_, everyMs, limitMs) => {
  const { pool, text } = await start(5);
  for (const i of pool.nodes.keys()) pool.setLink(i, { delayMs: 40 });
  const delays = await writeDelays(pool, everyMs, () => [text(2000)]);
  // The first writes wait for the connections and the windows.
  expect(Math.max(...delays.slice(delays.length / 2))).toBeLessThan(limitMs);
});

test.each([600, 3000])(
  "renewed statuses of %i bytes never expire, also while two machines lose power",
  async (size) => {
    const { pool, text } = await start(12);
    const running = [...pool.nodes];
    const survivors = running.slice(0, 10);
    const expired: string[] = [];
    for (const node of survivors)
      node.on("state-change", ({ member, after }) => {
        if (after === undefined && survivors.some(({ name }) => name === member)) expired.push(member);
      });
    for (let second = 0; second < 20; second++) {
      for (const node of running) await node.state.set("status", text(size), { ttl: 5000 });
      await pool.advance(300);
      if (second === 9 || second === 11) pool.crash(pool.nodes.indexOf(running.pop()!), { powerCut: true });
      await pool.advance(700);
    }
    expect(expired).toEqual([]);
    for (const { name } of survivors) expect(survivors[0]!.state.of(name).get("status")).toHaveLength(size);
  },
);

test("small shared writes do not wait for a large one on a thin link", async () => {
  const { pool, text } = await start(6);
  const writer = pool.nodes[0]!;
  pool.setLink(0, { bytesPerSecond: 32_000 });
  await writer.shared.set("large", text(60_000));
  for (const value of [1, 2]) {
    await writer.shared.set("small", value);
    await pool.advance("1s");
    expect(pool.nodes.map((node) => node.shared.get("small"))).toEqual(new Array(6).fill(value));
  }
  await pool.until(() => pool.nodes.every((node) => node.shared.get("large") !== undefined));
});
