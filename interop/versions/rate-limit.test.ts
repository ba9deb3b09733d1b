/** One rate limit on servers of a release and of the current version. */
import { createRequire } from "node:module";
import { join } from "node:path";
import * as present from "hearsay";
import * as presentStores from "hearsay/rate-limit";
import { expect, onTestFinished, test } from "vitest";
import { fourthRelease, released, thirdRelease } from "../../scripts/released.mjs";
import { loopback } from "../../tests/loopback.ts";
import { fullOnly } from "../../tests/tiers.ts";
import { waitFor } from "../harness.ts";

type Library = typeof present & typeof presentStores;

const keys = Array.from({ length: 60 }, (_, i) => `client-${i}`);

const hit = async (store: presentStores.ExpressStore, group = "") => [
  ...new Set(await Promise.all(keys.map(async (key) => (await store.increment(group + key)).totalHits))),
];

async function poolWith(release: string) {
  const load = createRequire(join(await released(release), "package.json"));
  const old: Library = { ...load("./dist/index.cjs"), ...load("./dist/rate-limit.cjs") };
  const current: Library = { ...present, ...presentStores };
  const nodes: present.HearsayNode[] = [];
  const start = async (library: Library, name: string) => {
    const seeds = nodes.map(({ address, port }) => `${address}:${port}`);
    const node = await library.createNode({ name, bind: `${loopback}:0`, seeds, config: { suspicionMult: 30 } });
    onTestFinished(() => node.close());
    nodes.push(node);
    await waitFor(() => nodes.every((one) => one.alive().length === nodes.length - 1));
    const openStore = () => {
      const store = library.expressStore(node, { timeoutMs: 30_000 });
      store.init({ windowMs: 600_000 });
      return store;
    };
    return { node, openStore };
  };
  return { old, current, start };
}

test.each([...fullOnly(["0.3.0", thirdRelease]), ["0.4.0", fourthRelease]])(
  "both versions share each count, and a member of %s owns keys only with a store",
  async (_, release) => {
    const { old, current, start } = await poolWith(release);
    const oldStore = (await start(old, "old")).openStore();
    expect(await hit(oldStore)).toEqual([1]);
    const [a, b] = [(await start(current, "a")).openStore(), (await start(current, "b")).openStore()];
    let round = 0;
    /** Hits new keys through each store in turn. A store learns of another one a moment after it has opened. */
    const countInTurn = async (stores: readonly presentStores.ExpressStore[]) => {
      const group = `round ${++round} `;
      const counts = [];
      for (const store of stores) counts.push(await hit(store, group));
      return counts.join(" ");
    };
    await waitFor(async () => (await countInTurn([a, b, oldStore])) === "1 2 3");
    await Promise.all(keys.map(a.resetKey));
    expect([await hit(a), await hit(oldStore), await hit(b)]).toEqual([[1], [2], [3]]);
    await Promise.all(keys.map(oldStore.resetKey));
    expect([await hit(b), await hit(oldStore), await hit(a)]).toEqual([[1], [2], [3]]);

    const late = await start(old, "late");
    expect([await hit(a), await hit(b)]).toEqual([[4], [5]]);
    const lateStore = late.openStore();
    await waitFor(async () => (await countInTurn([a, lateStore, b])) === "1 2 3");
    expect(await countInTurn([b, lateStore, a])).toBe("1 2 3");
  },
);

test.each([
  ["old", "current"],
  ["current", "old"],
] as const)("beside 0.4.0, the counts of a leaving %s server move to the %s one", async (from, to) => {
  const pool = await poolWith(fourthRelease);
  const [leaver, stayer] = [await pool.start(pool[from], from), await pool.start(pool[to], to)];
  const [first, second] = [leaver.openStore(), stayer.openStore()];
  let round = 0;
  await waitFor(async () => `${await hit(first, `${++round} `)} ${await hit(second, `${round} `)}` === "1 2");
  expect([await hit(first), await hit(second)]).toEqual([[1], [2]]);
  await leaver.node.leave();
  expect(await hit(second)).toEqual([3]);
});
