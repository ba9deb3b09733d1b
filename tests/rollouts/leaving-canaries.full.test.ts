/** A version that makes its members leave is rolled back, and a deploy that replaces members is no fault. */
import type { HearsayNode, RolloutStartOptions } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { fullOnly } from "../tiers.ts";

const size = 6;

/** @param onVersion2 called for each process that gets the version 2, or starts with it */
async function rollOut(options: RolloutStartOptions, onVersion2: (node: HearsayNode) => void = () => {}) {
  const pool = await createTestPool({ nodes: size + 1 });
  const [desk, ...first] = pool.nodes as [HearsayNode, ...HearsayNode[]];
  const takePart = async (node: HearsayNode, version: string) => {
    await pool.until(node.rollout("app", { version, apply: (wanted) => void (wanted === "2" && onVersion2(node)) }));
    if (version === "2") onVersion2(node);
  };
  for (const node of first) await takePart(node, "1");
  await pool.advance("6s");
  await pool.until(desk.rollouts.start("app", "2", { forMs: 60_000, ...options }));
  const status = async () => (await desk.rollouts.status("app"))!;
  return {
    pool,
    desk,
    first,
    takePart,
    leave: (node: HearsayNode) => pool.until(node.leave()),
    /** Calls `step` every five seconds until the roll-out ends. */
    async end(step: () => Promise<unknown> = async () => {}) {
      for (let i = 0; i < 150 && (await status()).phase === "running"; i++) await pool.advance("5s").then(step);
      return status();
    },
    [Symbol.asyncDispose]: () => pool.close(),
  };
}

test.each([{ successor: undefined, most: 2 }, ...fullOnly({ successor: "1", most: 3 }), { successor: "2", most: 1 }])(
  "a version that stops its program, whose successor has the version $successor",
  async (story) => {
    const doomed: HearsayNode[] = [];
    await using site = await rollOut({}, (node) => doomed.push(node));
    const stopped = new Set<HearsayNode>();
    const status = await site.end(async () => {
      const node = doomed.shift();
      if (!node) return;
      await site.pool.advance("15s");
      await site.leave(node);
      stopped.add(node);
      if (story.successor) await site.takePart(await site.pool.add(), story.successor);
    });
    expect(status).toMatchObject({ phase: "back", stage: 1, reason: expect.stringContaining("left the pool") });
    expect(site.first.filter((node) => stopped.has(node)).length).toBeLessThanOrEqual(story.most);
  },
);

test.each([
  ...fullOnly({ leaving: 1, phase: "complete" }),
  { leaving: 2, phase: "complete" },
  { leaving: 3, phase: "back" },
])("$leaving of six members leave in the last stage: $phase", async ({ leaving, phase }) => {
  await using site = await rollOut({ stages: [1] });
  await site.pool.advance("20s");
  for (const node of site.first.slice(0, leaving)) await site.leave(node);
  expect((await site.end()).phase).toBe(phase);
});

test("a second deploy in the last stage causes no rollback", async () => {
  await using site = await rollOut({ stages: [1], forMs: 120_000 });
  const nodes = [...site.first];
  for (let replaced = 0; replaced < 2 * size; replaced++) {
    await site.pool.advance("7s");
    await site.leave(nodes.shift()!);
    nodes.push(await site.pool.add());
    await site.takePart(nodes.at(-1)!, "1");
  }
  expect(await site.end()).toMatchObject({ phase: "complete", versions: [{ version: "2", members: size }] });
});

test("an apply that replaces its member under a new name completes", async () => {
  const replaced: HearsayNode[] = [];
  await using site = await rollOut({ stages: [0.3, 1] }, (node) => site.first.includes(node) && replaced.push(node));
  const status = await site.end(async () => {
    for (const node of replaced.splice(0)) {
      await site.leave(node);
      await site.takePart(await site.pool.add(), "2");
    }
  });
  expect(status).toMatchObject({ phase: "complete", versions: [{ version: "2", members: size }] });
});

test.each([
  { stages: [0.3, 1], isPaused: true },
  ...fullOnly({ stages: [0.3, 1], isPaused: false }, { stages: [1], isPaused: false }),
])("a deploy replaces all members, canaries first: stages $stages, paused $isPaused", async ({ stages, isPaused }) => {
  const canaries: HearsayNode[] = [];
  await using site = await rollOut({ stages }, (node) => canaries.push(node));
  await site.pool.advance("20s");
  if (isPaused) await site.pool.until(site.desk.rollouts.pause("app"));
  for (const node of new Set([...canaries, ...site.first])) {
    await site.leave(node);
    await site.takePart(await site.pool.add(), "1");
    await site.pool.advance("10s");
  }
  if (isPaused) await site.pool.until(site.desk.rollouts.resume("app"));
  expect(await site.end()).toMatchObject({ phase: "complete", versions: [{ version: "2", members: size }] });
});
