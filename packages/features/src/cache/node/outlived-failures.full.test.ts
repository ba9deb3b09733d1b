/** Losses of machines that a majority has outlived cost a cache no write and no further entry, and still hide no partition. */
import type { HearsayNode } from "hearsay";
import { expect, test } from "vitest";
import { codeOf, keys, setUp } from "./testing/caches.ts";

type Scene = Awaited<ReturnType<typeof setUp>>;

const codes = (node: HearsayNode) => node.health().reasons.map(({ code }) => code);

/** The distinct outcomes of a `delete` of each key. */
async function deleteAll({ all, caches }: Scene, i: number) {
  return [...new Set(await all(keys.map((key) => codeOf(caches[i]!.delete(key).then(() => "ok")))))];
}

/** Switches these machines off, and waits for the verdicts of member 0. */
async function lose({ pool }: Scene, lost: readonly number[]): Promise<void> {
  for (const i of lost) pool.crash(i, { powerCut: true });
  await pool.until(() => lost.every((i) => pool.nodes[0]!.member(`node-${i}`)!.status === "failed"), "3m");
}

/** The keys of member 0, which stay with it while other owners come and go under the same names. */
const keysOfFirst = ({ pool }: Scene) => keys.filter((key) => pool.nodes[0]!.owner(key)!.name === "node-0");

test.each([
  { losses: [[5, 6]], leavers: [1, 2, 3, 4] },
  { losses: [[6], [5], [4], [3], [2]], leavers: [1] },
])("after the losses $losses and the leaves $leavers, the last owner confirms writes", async ({ losses, leavers }) => {
  const scene = await setUp({ nodes: 7 });
  const { pool, write, read } = scene;
  for (const lost of losses) await lose(scene, lost).then(() => pool.advance("1s"));
  for (const i of leavers) await pool.until(pool.nodes[i]!.leave());
  await pool.advance("3s");
  await write(0, "new");
  expect(await read(0)).toEqual(["new"]);
  expect(codes(pool.nodes[0]!)).not.toContain("cache-isolated");
});

test("owners that are lost and replaced one by one leave the other entries alone", async () => {
  const scene = await setUp({ nodes: 3 });
  const { pool, open, write, all, caches } = scene;
  await write(0, "kept");
  let kept = keysOfFirst(scene);
  for (let old = 1; old <= 4; old++) {
    await lose(scene, [old]);
    open(await pool.add());
    await pool.advance("3s");
    kept = kept.filter((key) => keysOfFirst(scene).includes(key));
  }
  expect(kept).not.toEqual([]);
  expect(await all(kept.map((key) => caches[0].get(key)))).toEqual(kept.map(() => "kept"));
});

test("a cut-off owner of a shrunken pool confirms no write", async () => {
  const scene = await setUp({ nodes: 6 });
  for (const i of [5, 4, 3]) await lose(scene, [i]).then(() => scene.pool.advance("1s"));
  scene.pool.partition([2]);
  await scene.pool.advance("30s");
  expect([await deleteAll(scene, 0), await deleteAll(scene, 2)]).toEqual([["ok"], ["TIMED_OUT"]]);
});

test("overlapping reboots of single machines cost only their own entries", async () => {
  const scene = await setUp({ nodes: 6 });
  const { pool, write, read, restart } = scene;
  const kept = keysOfFirst(scene);
  await write(0, "kept");
  await lose(scene, [5]);
  await pool.advance("20s");
  await lose(scene, [4]);
  await pool.advance("70s");
  for (const i of [5, 4]) await restart(i).then(() => pool.advance("5s"));
  expect(await read(0, kept)).toEqual(["kept"]);
});

test.each([
  { side: [4], outcome: "TIMED_OUT", afterwards: "old" },
  { side: [3, 4], outcome: "ok", afterwards: undefined },
])("a long cut of $side of five owners, and their restart, undo no write", async ({ side, outcome, afterwards }) => {
  const scene = await setUp({ nodes: 5 });
  const { pool, write, read, restart } = scene;
  const kept = keysOfFirst(scene);
  await write(0, "old");
  pool.partition(side);
  await pool.advance("150s");
  expect(await deleteAll(scene, 4)).toEqual([outcome]);
  for (const i of side) pool.crash(i, { powerCut: true });
  pool.heal();
  await restart(4);
  await pool.advance("10s");
  expect(await read(0, kept)).toEqual([afterwards]);
});

test.each(["a second owner", "forceLeave"])("the only survivor of five owners asks for %s", async (remedy) => {
  const scene = await setUp({ nodes: 5 });
  const { pool, open, caches } = scene;
  const survivor = pool.nodes[0]!;
  await lose(scene, [1, 2, 3, 4]);
  await pool.advance("100s");
  await expect(pool.until(caches[0].delete("k"))).rejects.toThrow(remedy);
  const { message } = survivor.health().reasons.find(({ code }) => code === "cache-isolated")!;
  expect(message).toContain(remedy);
  if (remedy === "forceLeave") {
    const names: string[] = JSON.parse(/\[.*\]/.exec(message)![0]);
    await pool.until(Promise.all(names.map((name) => survivor.forceLeave(name))));
  } else {
    const second = await pool.add();
    open(second);
    await pool.advance("5s");
    expect(await deleteAll(scene, 0)).toEqual(["ok"]);
    // The old failures do not count again.
    await pool.until(second.leave());
  }
  await pool.advance("5s");
  expect(await deleteAll(scene, 0)).toEqual(["ok"]);
  expect(codes(survivor)).not.toContain("cache-isolated");
});

test("two survivors of six owners need no operator, also if one of them leaves", async () => {
  const scene = await setUp({ nodes: 6 });
  await lose(scene, [2, 3, 4, 5]);
  await scene.pool.advance("5s");
  await scene.pool.until(scene.pool.nodes[1]!.leave());
  await scene.pool.advance("90s");
  expect(await deleteAll(scene, 0)).toEqual(["ok"]);
});

test("two survivors need no operator, also if one is blocked during the last verdicts", async () => {
  const scene = await setUp({ nodes: 8 });
  const { pool } = scene;
  const lost = [2, 3, 4, 5, 6, 7];
  for (const i of lost) pool.crash(i, { powerCut: true });
  await pool.advance("24s");
  pool.pause(1, "15s");
  await pool.advance("150s");
  expect(await deleteAll(scene, 0)).toEqual(["ok"]);
});

test("a second owner that starts before the verdicts ends the survivor's wait", async () => {
  const scene = await setUp({ nodes: 6 });
  const { pool, open } = scene;
  for (const i of [1, 2, 3, 4, 5]) pool.crash(i, { powerCut: true });
  await pool.advance("15s");
  open(await pool.add());
  await pool.advance("150s");
  expect(await deleteAll(scene, 0)).toEqual(["ok"]);
});
