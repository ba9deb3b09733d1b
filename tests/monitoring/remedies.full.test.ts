/** The remedies in health reasons work with the checklist's settings: encryption, `enforce`, and files on disk. Time is virtual. */
import { reconfigure } from "@hearsay/node/reconfigure";
import type { HearsayNode } from "hearsay";
import { createCache } from "hearsay/cache";
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, test } from "vitest";

const options = {
  keys: [new Uint8Array(32).fill(7)],
  signedClaims: "enforce",
  identityFile: "/identity",
  snapshotPath: "/snapshot",
  stateFile: "/state",
} as const;
const lost = ["node-2", "node-3", "node-4"];

const startPool = () => createTestPool({ nodes: Array(5).fill(options), disk: "memory" });
const survivors = (pool: TestPool) => pool.nodes.slice(0, 2);
const reasonsOf = (pool: TestPool, code: string) =>
  survivors(pool).flatMap((node) => node.health().reasons.filter((reason) => reason.code === code));

/** Loses three of five machines, and follows the remedy that both survivors name. `wordsByCode` has the remedy's words in each reason. */
async function expectRemedy(pool: TestPool, wordsByCode: Record<string, string>, follow: () => Promise<unknown>) {
  await pool.advance("5s");
  for (const index of [2, 3, 4]) pool.crash(index, { powerCut: true });
  await pool.until(() => survivors(pool).every((node) => node.stats().failed === lost.length), "2m");
  for (const [code, words] of Object.entries(wordsByCode))
    expect(reasonsOf(pool, code)).toMatchObject(Array(2).fill({ message: expect.stringContaining(words) }));
  await follow();
  await pool.advance("45s");
  for (const code of Object.keys(wordsByCode)) expect(reasonsOf(pool, code)).toEqual([]);
}

/** The members exchange their lists between two calls, as they do while an operator types. */
async function forceLeaveOnEach(pool: TestPool): Promise<void> {
  for (const node of survivors(pool)) {
    await pool.until(Promise.all(lost.map((name) => node.forceLeave(name))));
    await pool.advance("35s");
  }
}

test.each(["forceLeave", "restarts"])("cache-minority ends after %s", async (remedy) => {
  await using pool = await startPool();
  const open = (node: HearsayNode) => createCache(node, { name: "logins", maxBytes: 1e6, majority: true });
  const caches = pool.nodes.map(open);
  async function restartEach() {
    for (const [index, node] of survivors(pool).entries()) {
      await pool.until(node.leave());
      caches[index] = open(await pool.restart(index));
      await pool.until(pool.nodes[index]!.ready());
    }
  }
  const call = `on each live member: Promise.all(${JSON.stringify(lost)}.map((name) => node.forceLeave(name)))`;
  const calls = { "cache-minority": call, minority: "forceLeave on each live member" };
  if (remedy === "forceLeave") await expectRemedy(pool, calls, () => forceLeaveOnEach(pool));
  else await expectRemedy(pool, { "cache-minority": "restart all live members one at a time" }, restartEach);
  for (const key of "abcdefgh") {
    await pool.until(caches[0]!.set(key, 1));
    expect(await pool.until(caches[1]!.get(key))).toBe(1);
  }
});

test.each(["force-leave", "restarts", "rollback"] as const)("rollout-halted ends after %s", async (remedy) => {
  await using pool = await startPool();
  const { rollouts } = pool.nodes[0]!;
  const rolloutOperators = [(await pool.until(rollouts.key())).publicKey];
  async function takePart(node: HearsayNode) {
    await reconfigure(node, { ...options, name: node.name, rolloutOperators });
    await pool.until(node.rollout("app", { version: "1", apply() {} }));
  }
  async function restartLost() {
    for (const index of [2, 3, 4]) await takePart(await pool.restart(index));
  }
  for (const node of pool.nodes) await takePart(node);
  await pool.advance("5s");
  await pool.until(rollouts.start("app", "2", { stages: [1], healthy: 0.3, forMs: 120_000 }));
  const remedies = {
    "force-leave": ['"hearsay force-leave NAME" on each live member', () => forceLeaveOnEach(pool)],
    restarts: ["restart or reconnect", restartLost],
    rollback: [`"hearsay rollout rollback app" on an operator's agent`, () => pool.until(rollouts.back("app"))],
  } as const;
  const [words, follow] = remedies[remedy];
  await expectRemedy(pool, { "rollout-halted": words }, follow);
});
