/** Stories of the features whose keys have one owner: the cache, rate limits, the ring's hand-over and scheduled jobs. */
import type { HearsayNode } from "hearsay";
import { schedule } from "hearsay/app";
import { createCache } from "hearsay/cache";
import { expressStore } from "hearsay/rate-limit";
import { expect } from "vitest";
import { ignore, plain, range, type Story } from "./sweep.ts";

const keys = range(9).map((i) => `key-${i}`);

/** No read returns a value that a resolved `set` has replaced, and the cache hits again afterwards. */
const cache: Story = {
  nodes: plain(3),
  async begin(stage) {
    const { pool } = stage;
    const open = (node: HearsayNode) => createCache<number>(node, { name: "pages", maxBytes: 1e6 });
    const caches = pool.nodes.map(open);
    const writes = new Map<string, Promise<unknown>>();
    const written = new Map<string, number>();
    const faults: string[] = [];
    const write = async (key: string, value: number) => {
      await caches[0]!.set(key, value).catch((error) => faults.push(`${error}`));
      written.set(key, value);
      writes.delete(key);
    };
    const read = async (at: number, key: string, least = 0) => {
      if (((await caches[at]!.get(key)) ?? least) < least) faults.push(`member ${at} has read an old ${key}`);
    };
    await pool.advance("2s");
    const stop = stage.every(200, () => {
      for (const key of keys) {
        if (!writes.has(key)) writes.set(key, write(key, pool.now()));
        for (const at of stage.isDown ? [2] : [1, 2]) read(at, key, written.get(key)).catch(ignore);
      }
    });
    await pool.advance(300);
    return {
      lasts: 1200,
      victim: () => 1,
      onStart: (node) => caches.splice(1, 1, open(node)),
      async check() {
        await pool.advance("3s");
        stop();
        await stage.all([...writes.values()]);
        expect(faults).toEqual([]);
        await stage.all(keys.map((key) => caches[0]!.set(key, 1)));
        expect(await stage.all(keys.map((key) => caches[2]!.get(key)))).toEqual(keys.map(() => 1));
      },
    };
  },
};

/** After a leave the counts are exact. After any restart, all servers share the counts of new keys again. */
const rateLimits: Story = {
  nodes: plain(3),
  async begin(stage) {
    const { pool } = stage;
    const open = (node: HearsayNode) => {
      const store = expressStore(node);
      store.init({ windowMs: 600_000 });
      return store;
    };
    const stores = pool.nodes.map(open);
    const hit = (at: number, prefix = "") =>
      keys.map(async (key) => (await stores[at]!.increment(prefix + key)).totalHits);
    let hits = 0;
    await pool.advance("4s");
    const stop = stage.every(100, () => void Promise.all(hit(hits++ % 2 === 0 ? 0 : 2)).catch(ignore));
    await pool.advance(300);
    return {
      lasts: 1200,
      victim: () => 1,
      onStart: (node) => stores.splice(1, 1, open(node)),
      async check() {
        await pool.until(stage.node(1).ready());
        for (const at of range(3)) await stage.all(hit(at, "new "));
        stop();
        await pool.advance("5s");
        expect(await stage.all(hit(0, "new "))).toEqual(keys.map(() => 4));
        if (stage.restart.ending === "leave") expect(await stage.all(hit(0))).toEqual(keys.map(() => hits + 1));
      },
    };
  },
};

/** A newcomer takes keys meanwhile. No key has two owners, and only a crash makes a request fail. */
const handOver: Story = {
  nodes: plain(3),
  async begin(stage) {
    const { pool } = stage;
    const isLeave = stage.restart.ending === "leave";
    const owners = new Map<string, HearsayNode>();
    const calls: Promise<unknown>[] = [];
    const faults: string[] = [];
    const old = stage.node(1);
    let hasCrashed = false;
    let readyAt = Number.POSITIVE_INFINITY;
    const serve = (node: HearsayNode) => {
      const ring = node.ring();
      ring.onRelease(async ({ isReleased }) => {
        await stage.sleep(600);
        for (const [key, owner] of owners) if (owner === node && isReleased(key)) owners.delete(key);
      });
      node.handle("edit", (key) => {
        const owner = owners.get(key as string) ?? node;
        if (owner !== node && !(hasCrashed && owner === old)) faults.push(`${owner.name} and ${node.name} own ${key}`);
        owners.set(key as string, node);
      });
      return ring;
    };
    const rings = pool.nodes.map(serve);
    await pool.advance("2s");
    const stop = stage.every(200, () => {
      const mustSucceed = isLeave || pool.now() > readyAt;
      const onError = (error: unknown) => mustSucceed && faults.push(`${error}`);
      calls.push(...keys.map((key, i) => rings[2 * (i % 2)]!.request(key, "edit", key).catch(onError)));
    });
    await pool.advance(400);
    serve(await stage.add());
    return {
      lasts: 1200,
      victim: () => 1,
      onStop() {
        hasCrashed = !isLeave;
      },
      async onStart(node) {
        serve(node);
        await pool.until(node.ready());
        readyAt = pool.now();
      },
      async check() {
        await pool.advance("3s");
        stop();
        await stage.all(calls);
        expect(faults).toEqual([]);
      },
    };
  },
};

/** The job's owner restarts. Each later tick finishes once, and with a leave, each tick does. */
const jobs: Story = {
  nodes: plain(3),
  async begin(stage) {
    const { pool } = stage;
    const everyMs = 2000;
    const ticks: number[] = [];
    let owner = -1;
    const open = (node: HearsayNode) =>
      schedule(node, "report", { everyMs }, async ({ time }) => {
        owner = pool.nodes.indexOf(node);
        await stage.sleep(500);
        if (pool.nodes.includes(node)) ticks.push(Number(time));
      });
    pool.nodes.forEach(open);
    await pool.advance("6s");
    return {
      lasts: everyMs,
      victim: () => owner,
      onStart: open,
      async check() {
        const since = stage.restart.ending === "leave" ? 0 : pool.now() + 100;
        await pool.advance("12s");
        const promised = ticks.filter((tick) => tick > since);
        expect(promised.length).toBeGreaterThanOrEqual(5);
        expect(promised).toEqual(promised.map((_, i) => promised[0]! + i * everyMs));
      },
    };
  },
};

export const ownerStories = {
  "an owner of cache entries": cache,
  "an owner of rate limit counts": rateLimits,
  "an owner in a ring's hand-over": handOver,
  "the owner of a job": jobs,
};
