/** Which failed members count as replaced, in the member list and in the metrics. */
import { shellKey } from "@hearsay/node/options/options";
import { expect, test } from "vitest";
import { createTestPool } from "../../packages/hearsay/src/test-pool/index.ts";

/** The pool has the nodes 0 to 3, and new nodes count on from 4. The last column has the members that node 0 misses at the end. */
const STORIES: readonly [title: string, steps: string, missing: number[]][] = [
  ["a crash", "crash 3", [3]],
  ["a successor", "crash 3, join", []],
  ["a successor before the crash", "join, crash 3", []],
  ["a successor before the crash, after a script", "join, leave 4, join, crash 3", []],
  ["old pods that are killed after their grace period", "join, grace, crash 3, join, grace, crash 2", []],
  ["a crash long after a join", "join, wait, crash 3", [3]],
  ["a crash of a newcomer", "join, crash 4", [4]],
  ["a crash during a deploy", "wait, leave 1, join, crash 3", [3]],
  ["one successor for two crashes", "crash 2, crash 3, join", [2]],
  ["a crash after a replacement", "crash 2, join, crash 3", [3]],
  ["a crash loop", "crash 3, join, crash 4, join, crash 5, join", []],
  ["a restart of another failed member", "crash 2, crash 3, restart 2", [3]],
  ["a script", "crash 3, join, leave 4", [3]],
  ["a script that runs during the crash", "join, crash 3, leave 4", [3]],
  ["a script after a replacement", "crash 3, join, join, leave 5", []],
  ["a deploy that stops first", "crash 3, leave 1, join, leave 2, join", [3]],
  ["a deploy that starts first", "crash 3, join, leave 1, join, leave 2", [3]],
  ["a deploy after a replacement", "crash 3, join, leave 1, join, join, leave 2", []],
  ["scaling down long after a replacement", "crash 3, join, wait, leave 4, leave 2", []],
  ["a killed shell", "shell, crash 4", []],
  ["a shell after a crash", "crash 3, shell", [3]],
  ["a shell after a replacement", "crash 3, join, shell, leave 5", []],
  ["a partition, and a restart", "cut, leave 1, restart 1", [2, 3]],
];

test.each(STORIES)("%s: %s", async (_, steps, missing) => {
  await using pool = await createTestPool(4);
  const observer = pool.nodes[0]!;
  const shell = { name: "shell", [shellKey]: true };
  const actions: Record<string, (node: number) => unknown> = {
    join: () => pool.add(),
    shell: () => pool.add(shell),
    leave: (node) => pool.until(pool.nodes[node]!.leave()),
    restart: (node) => pool.restart(node),
    grace: () => pool.advance("45s"),
    wait: () => pool.advance("6m"),
    crash(node) {
      pool.crash(node);
      return pool.until(() => observer.member(pool.nodes[node]!.name)?.status === "failed");
    },
    cut() {
      pool.partition([0, 1], [2, 3]);
      return pool.until(() => observer.stats().failed === 2);
    },
  };
  await pool.advance("40s");
  for (const step of steps.split(", ")) {
    const [verb, node] = step.split(" ");
    await actions[verb!]!(Number(node));
    await pool.advance("3s");
  }
  const failed = observer.members().filter(({ status }) => status === "failed");
  expect(failed.filter(({ replaced }) => !replaced).map(({ name }) => name)).toEqual(missing.map((i) => `node-${i}`));
  const gauge = observer.metrics().find(({ name }) => name === "hearsay_members_replaced");
  expect(gauge?.samples).toMatchObject([{ value: failed.length - missing.length }]);
});

test("a successor that joins before the verdict knows that it has replaced the member", async () => {
  await using pool = await createTestPool(3);
  await pool.advance("40s");
  pool.crash(2, { powerCut: true });
  const nodes = [pool.nodes[0]!, pool.nodes[1]!, await pool.add()];
  await pool.until(() => nodes.every((node) => node.stats().failed === 1));
  expect(nodes.map((node) => node.member("node-2")?.replaced)).toEqual([true, true, true]);
});

test.each([0, 2, 4])("members that start together do not replace node %i", async (crashed) => {
  await using pool = await createTestPool(5);
  await pool.advance("1s");
  pool.crash(crashed);
  const others = pool.nodes.toSpliced(crashed, 1);
  await pool.until(() => others.every((node) => node.stats().failed === 1));
  expect(others.flatMap((node) => node.members()).filter(({ replaced }) => replaced)).toEqual([]);
});
