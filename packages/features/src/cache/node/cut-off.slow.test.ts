/** Without the option `majority`, a write that has resolved is not undone by a cut, also if the cut-off process ends. */
import { expect, test, vi } from "vitest";
import { NodeRequests } from "../../requests/node/node-requests.ts";
import { codeOf, keys, setUp } from "./testing/caches.ts";

type Scene = Awaited<ReturnType<typeof setUp>>;

/** The distinct outcomes of a `delete` of each key. */
async function deleteAll({ all, caches }: Scene, i: number) {
  return [...new Set(await all(keys.map((key) => codeOf(caches[i]!.delete(key).then(() => "ok")))))];
}

/** All keys are "old" on the side of member 0, and these members have been cut off for 20 s. */
async function cutOff(nodes: number, side: number[]) {
  const scene = await setUp({ nodes });
  await scene.write(0, "old");
  scene.pool.partition(side);
  await scene.pool.advance("20s");
  await scene.write(0, "old");
  return scene;
}

test("a minority applies its writes, rejects them at once, and keeps serving reads and fetch", async () => {
  const scene = await cutOff(5, [3, 4]);
  const { pool, caches, all, read } = scene;
  const fetchAll = (value: string) => all(keys.map((key) => caches[4]!.fetch(key, () => value)));
  const beganAt = pool.now();
  expect(await deleteAll(scene, 4)).toEqual(["TIMED_OUT"]);
  expect(await read(3)).toEqual([undefined]);
  await pool.advance(100);
  await fetchAll("loaded");
  expect(await read(3)).toEqual(["loaded"]);
  expect(await all([codeOf(caches[4]!.set("k", 1)), codeOf(caches[4]!.clear())])).toEqual(["TIMED_OUT", "TIMED_OUT"]);
  await expect(pool.until(caches[3]!.delete("k"))).rejects.toThrow("reaches fewer than half of the owners");
  expect(pool.now() - beganAt).toBeLessThan(1000);
  pool.heal();
  await pool.until(() => pool.nodes.every((node) => node.alive().length === 4), "2m");
  expect(await deleteAll(scene, 4)).toEqual(["ok"]);
});

test.each([0, 6])(
  "no write resolves once the others have taken over, beside %i members without the cache",
  async (others) => {
    const { pool, caches, keyAt } = await setUp({ nodes: 3 });
    const key = keyAt(2);
    for (let i = 0; i < others; i++) await pool.add();
    await pool.advance("3s");
    pool.partition([2]);
    await pool.until(() => pool.nodes[0]!.member("node-2")!.status === "failed");
    expect(await pool.until(codeOf(caches[2].delete(key)))).toBe("TIMED_OUT");
  },
);

test("after the loss of two of three machines, writes reject for 90 s", async () => {
  const scene = await setUp({ nodes: 3 });
  const { pool } = scene;
  for (const i of [1, 2]) pool.crash(i, { powerCut: true });
  await pool.until(() => pool.nodes[0]!.members().some(({ status }) => status === "failed"));
  await pool.advance("89s");
  expect(await deleteAll(scene, 0)).toEqual(["TIMED_OUT"]);
  await pool.advance("2s");
  expect(await deleteAll(scene, 0)).toEqual(["ok"]);
});

test("proven crashes reject no write", async () => {
  const scene = await setUp({ nodes: 3 });
  await scene.pool.advance("5s");
  for (const i of [1, 2]) scene.pool.crash(i);
  await scene.pool.advance("5s");
  expect(await deleteAll(scene, 0)).toEqual(["ok"]);
});

test.each([
  { nodes: 2, side: [1], moreSeconds: 0, replacement: "its name" },
  { nodes: 2, side: [1], moreSeconds: 120, replacement: "a new name" },
  { nodes: 4, side: [2, 3], moreSeconds: 0, replacement: "a new name" },
  { nodes: 3, side: [2], moreSeconds: 90, replacement: "its name, after a newcomer" },
  { nodes: 3, side: [2], moreSeconds: 90, replacement: "its name, behind the cut" },
])(
  "deletes of $side of $nodes hold after $moreSeconds s more, and a replacement under $replacement",
  async ({ nodes, side, moreSeconds, replacement }) => {
    const scene = await cutOff(nodes, side);
    const { pool, open, read, restart, write } = scene;
    await pool.advance(moreSeconds * 1000);
    expect(await deleteAll(scene, nodes - 1)).toEqual(["ok"]);
    for (const i of side) pool.crash(i, { powerCut: true });
    if (replacement === "its name, behind the cut") await restart(nodes - 1).then(() => pool.advance("15s"));
    pool.heal();
    if (/new/.test(replacement)) open(await pool.add());
    if (replacement === "its name, after a newcomer") await pool.advance("5s").then(() => restart(nodes - 1));
    if (replacement === "its name") await restart(nodes - 1);
    await pool.advance("40s");
    expect(await read(0)).toEqual([undefined]);
    await write(0, "new");
    open(await pool.add());
    await pool.advance("5s");
    expect(await read(0)).toEqual(["new"]);
  },
);

test.each([false, true])("deletes of one of two servers hold after its forced leave, with prune %s", async (prune) => {
  const scene = await cutOff(2, [1]);
  const { pool, read, write } = scene;
  expect(await deleteAll(scene, 1)).toEqual(["ok"]);
  pool.crash(1, { powerCut: true });
  await pool.until(pool.nodes[0]!.forceLeave("node-1", { prune }));
  await pool.advance("5s");
  expect(await read(0)).toEqual([undefined]);
  await pool.advance("1s");
  await write(0, "new");
  scene.open(await pool.add());
  await pool.advance("5s");
  expect(await read(0)).toEqual(["new"]);
});

test.each(["restarts soon", "is replaced", "returns after a long pause"])(
  "the majority keeps its entries if a silent owner %s",
  async (fate) => {
    const { pool, open, read, restart, write, all, caches } = await setUp({ nodes: 3 });
    const kept = keys.filter((key) => pool.nodes[0]!.owner(key)!.name !== "node-2");
    if (fate === "returns after a long pause") pool.pause(2, "100s");
    else pool.crash(2, { powerCut: true });
    await pool.advance("20s");
    await write(0, "kept", kept);
    await all(keys.filter((key) => !kept.includes(key)).map((key) => caches[1].delete(key)));
    if (fate === "restarts soon") await restart(2);
    await pool.advance("100s");
    if (fate === "is replaced") open(await pool.add());
    await pool.advance("5s");
    expect(await read(0, kept)).toEqual(["kept"]);
  },
);

test("a write asks no further owner in a healthy pool, and each owner at most once a second while failures count", async () => {
  const { pool, caches, keyAt } = await setUp({ nodes: 4 });
  const key = keyAt(0);
  const send = vi.spyOn(NodeRequests.prototype, "request");
  async function countRequests() {
    send.mockClear();
    for (let i = 0; i < 50; i++) await pool.until(caches[0].set(key, i)).then(() => pool.advance(100));
    return send.mock.calls.filter(([, handler]) => handler.startsWith("hearsay:cache")).length;
  }
  expect(await countRequests()).toBe(0);
  for (const i of [2, 3]) pool.crash(i, { powerCut: true });
  await pool.until(() => pool.nodes.slice(0, 2).every((node) => node.stats().failed === 2), "2m");
  await pool.advance("15s");
  expect(await countRequests()).toBeOneOf([5, 6]);
  await pool.advance("90s");
  expect(await countRequests()).toBe(0);
});
