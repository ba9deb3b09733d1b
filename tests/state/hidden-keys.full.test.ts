/** A member's own keys disappear while it is failed or has left, and come back with the same process. */
import type { HearsayNode } from "hearsay";
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, test } from "vitest";

/** The changes that a watch and a listener of a node report. Both must agree. */
function follow(node: HearsayNode): () => string[] {
  const [watched, heard]: [string[], string[]] = [[], []];
  node.on("state-change", ({ key, before, after }) => heard.push(`${key}: ${before} to ${after}`));
  void (async () => {
    for await (const { key, before, after } of node.state.watch()) watched.push(`${key}: ${before} to ${after}`);
  })();
  return () => {
    expect(watched).toEqual(heard);
    watched.length = 0;
    return heard.splice(0).sort();
  };
}

/** Node 2 has the keys `a` and `b`, and node 0 reads them. */
async function withKeys(pool: TestPool) {
  const [reader, owner] = [pool.nodes[0]!, pool.nodes[2]!];
  await Promise.all([owner.state.set("a", 1), owner.state.set("b", 2)]);
  await pool.advance("2s");
  const keys = reader.state.of(owner.name);
  const reads = () => [
    keys.get("a"),
    keys.entries().length,
    [...keys.scan()].length,
    keys.count(),
    reader.state.members(),
  ];
  const reaches = async (status: string) => {
    await pool.until(() => reader.member(owner.name)?.status === status, "2m");
    await pool.advance("3s");
  };
  return { reader, owner, reads, reaches, changes: follow(reader) };
}

const NONE = [undefined, 0, 0, 0, []];
const DELETIONS = ["a: 1 to undefined", "b: 2 to undefined"];

test.each(["failed", "left"] as const)("the keys go once when their member has %s", async (status) => {
  await using pool = await createTestPool({
    nodes: [{ config: { reconnectTimeoutMs: 60_000 }, tombstoneTimeoutMs: 60_000 }, {}, {}],
  });
  const { reader, owner, reads, reaches, changes } = await withKeys(pool);
  let inListener: unknown;
  reader.on(status === "left" ? "member-leave" : "member-failed", () => (inListener ??= reads()));
  if (status === "left") await pool.until(owner.leave());
  else pool.crash(2);
  await reaches(status);
  expect([inListener, reads(), changes()]).toEqual([[1, 2, 2, 2, [owner.name]], NONE, DELETIONS]);

  await reader.state.set("mine", 1);
  const initial = await reader.state.watch("", { initial: true })[Symbol.asyncIterator]().next();
  expect(initial.value).toMatchObject({ key: "mine" });
  await pool.until(() => reader.member(owner.name) === undefined, "5m");
  await pool.advance("1s");
  expect(changes()).toEqual(["mine: undefined to 1"]);
});

test("the keys return with the same process, with the changes that it has made meanwhile", async () => {
  await using pool = await createTestPool(3);
  const { reader, owner, reads, reaches, changes } = await withKeys(pool);
  pool.partition([0, 1], [2]);
  await reaches("failed");
  expect([reads(), changes()]).toEqual([NONE, DELETIONS]);

  await Promise.all([owner.state.delete("b"), owner.state.set("c", 3)]);
  let inListener: unknown;
  const watched = new Map<string, unknown>();
  reader.once("member-join", async () => {
    inListener = reader.state.of(owner.name).get("a");
    for await (const { key, before, after } of reader.state.watch("", { initial: true }))
      watched.set(key, before === watched.get(key) ? after : "reported twice");
  });
  pool.heal();
  await reaches("alive");
  expect([inListener, reads()]).toEqual([1, [1, 2, 2, 2, [owner.name]]]);
  expect([...watched].filter(([, value]) => value !== undefined)).toEqual([
    ["a", 1],
    ["c", 3],
  ]);
  expect(changes()).toEqual(expect.arrayContaining(["a: undefined to 1", "c: undefined to 3"]));
});

test("the keys do not return with another process", async () => {
  await using pool = await createTestPool(3);
  const { reaches, changes } = await withKeys(pool);
  pool.crash(2);
  await reaches("failed");
  expect(changes()).toEqual(DELETIONS);
  await (await pool.restart(2)).state.set("b", 5);
  await reaches("alive");
  expect(changes()).toEqual(["b: undefined to 5"]);
});

test("a key that expires while it is hidden is deleted once, and does not return", async () => {
  await using pool = await createTestPool(3);
  const { owner, reaches, changes } = await withKeys(pool);
  await owner.state.set("b", 2, { ttl: 30_000 });
  await pool.advance("1s");
  changes();
  pool.partition([0, 1], [2]);
  await pool.advance("40s");
  pool.heal();
  await reaches("alive");
  expect(changes()).toEqual(["a: 1 to undefined", "a: undefined to 1", "b: 2 to undefined"]);
});

test("a suspect keeps its keys, and so does a node that has left", async () => {
  await using pool = await createTestPool(3);
  const { reader, owner, reads, changes } = await withKeys(pool);
  pool.partition([0, 1], [2]);
  await pool.until(() => reader.member(owner.name)?.state === "suspect");
  await pool.advance(10);
  expect([reads(), changes()]).toEqual([[1, 2, 2, 2, [owner.name]], []]);
  pool.heal();
  await pool.until(owner.leave());
  expect(owner.state.get("a")).toBe(1);
});

test("the keys follow a member whose events are damped", async () => {
  await using pool = await createTestPool(3);
  const { reader, owner, reads, reaches } = await withKeys(pool);
  for (let flaps = 0; flaps < 6; flaps++) {
    pool.partition([0, 1], [2]);
    await pool.until(() => reader.member(owner.name)?.status === "failed", "2m");
    await pool.advance(10);
    expect(reads()).toEqual(NONE);
    pool.heal();
    await reaches("alive");
    expect(reads()[0]).toBe(1);
  }
  expect(reader.member(owner.name)?.damped).toBe(true);
});
