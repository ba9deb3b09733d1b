/** The programs in examples/replicated, through crashes, restarts and partitions of a pool in memory. */
import { createTestPool, type TestNodeOptions } from "hearsay/testing";
import { afterEach, expect, test, vi } from "vitest";
import { openDocument } from "../../examples/replicated/document.mjs";
import { openStore } from "../../examples/replicated/store.mjs";

const everyone = [0, 1, 2, 3, 4];

afterEach(() => void vi.useRealTimers());

function startPool(options: TestNodeOptions) {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval", "Date"] });
  return createTestPool({ nodes: everyone.map(() => options), advanceTimers: (ms) => vi.advanceTimersByTime(ms) });
}

test("every member's document gets all edits", async () => {
  // The channel retains fewer messages than a partition holds back.
  await using pool = await startPool({ channels: { maxMessages: 4 } });
  const open = (i: number) => openDocument(pool.nodes[i], "notes", () => {});
  const replicas = await pool.until(Promise.all(everyone.map(open)));
  const contentOf = (i: number) => replicas[i]!.doc.getMap("edits");
  let edits = 0;
  async function edit(members: readonly number[]) {
    for (let round = 0; round < 6; round++) {
      for (const i of members) contentOf(i).set(`edit ${edits++}`, i);
      await pool.advance(50);
    }
  }
  const haveAll = (members: readonly number[]) => members.every((i) => contentOf(i).size === edits);
  function crash(i: number) {
    pool.crash(i);
    replicas[i]!.close();
  }
  async function restart(i: number) {
    await pool.restart(i);
    replicas[i] = await pool.until(open(i));
  }

  await edit(everyone);
  expect(haveAll(everyone)).toBe(true);

  crash(4);
  await edit([0, 1, 2, 3]);
  await pool.until(() => haveAll([0, 1, 2, 3]));
  await restart(4);
  expect(haveAll(everyone)).toBe(true);

  pool.partition([0, 1]);
  await pool.advance("40s");
  await edit(everyone);
  expect(everyone.some((i) => haveAll([i]))).toBe(false);
  // Only member 0 has the edits of member 1 now, so the repair from their sender fails.
  crash(1);
  pool.heal();
  await pool.until(() => haveAll([0, 2, 3, 4]), "2m");
  await restart(1);
  for (const i of everyone) expect(contentOf(i).toJSON()).toEqual(contentOf(0).toJSON());
});

test("the document survives rolling restarts of two servers, of which one opens it alone", async () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  await using pool = await createTestPool(2);
  const open = (i: number) => pool.until(openDocument(pool.nodes[i], "notes", () => {}));
  const replicas = [await open(0), await open(1)];
  replicas[0]!.doc.getText("title").insert(0, "Hello");
  await pool.advance("1s");
  for (const i of [0, 1, 0, 1]) {
    replicas[i]!.close();
    await pool.until(pool.nodes[i]!.leave());
    if (i === 0) pool.cut(0, 1);
    await pool.restart(i);
    replicas[i] = await open(i);
    pool.heal();
    await pool.until(() => pool.nodes.every((node) => node.alive().length === 1));
    await pool.advance("1s");
    expect(replicas.map(({ doc }) => doc.getText("title").toString())).toEqual(["Hello", "Hello"]);
  }
});

test("the store serves calls, and returns to three replicas of each confirmed write", async () => {
  const tags = { role: "store" };
  await using pool = await startPool({ tags });
  const stores = pool.nodes.map((node) => openStore(node));
  const keys = Array.from({ length: 30 }, (_, i) => `key ${i}`);
  const confirmed = new Map<string, string>();
  async function write(via: number, some: readonly string[], value: string) {
    await pool.until(Promise.all(some.map((key) => stores[via]!.set(key, value))), "1s");
    for (const key of some) confirmed.set(key, value);
  }
  async function expectThreeReplicas() {
    const node = pool.nodes[0]!;
    for (const [key, value] of confirmed) {
      const copies = node.owners(key, 3, tags).map(({ name }) => node.request(name, "store/read", key));
      expect(await pool.until(Promise.all(copies)), key).toMatchObject([{ value }, { value }, { value }]);
      expect(await pool.until(stores[0]!.get(key))).toBe(value);
    }
  }

  await write(0, keys, "calm");
  await pool.advance("3s");
  pool.crash(4, { powerCut: true });
  stores[4]!.close();
  await write(1, keys.slice(0, 10), "beside a silent replica");
  await pool.advance("40s");
  await expectThreeReplicas();

  for (const i of [4, 3, 2]) {
    stores[i]!.close();
    const node = await pool.restart(i);
    // The first repairs find no handler.
    await pool.advance("3s");
    stores[i] = openStore(node);
    await pool.advance("10s");
    await expectThreeReplicas();
  }

  pool.partition([0, 1], [2, 3], [4]);
  await pool.advance("90s");
  await write(0, keys.slice(0, 20), "earlier");
  await pool.advance("1s");
  await write(2, keys.slice(10, 25), "later");
  await expect(pool.until(stores[4]!.set("key 0", "alone"))).rejects.toThrow("no quorum");
  pool.heal();
  await pool.until(() => pool.nodes.every((node) => node.alive().length === 4), "2m");
  await pool.advance("15s");
  await expectThreeReplicas();

  vi.setSystemTime(Date.now() - 3_600_000);
  await write(3, keys, "with a clock that is behind");
  await pool.advance("1s");
  await expectThreeReplicas();
  await expect(stores[0]!.set("large", "x".repeat(20_000))).rejects.toThrow("want at most 16384");
});
