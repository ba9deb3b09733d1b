/** Each kind of data that a leave moves, crossed with each kind of trouble at its heir. */
import { createCache } from "hearsay/cache";
import { expressStore } from "hearsay/rate-limit";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { Archive } from "../../packages/features/src/channels/protocol/resume/archive.ts";
import { NodeRing } from "../../packages/features/src/ring/node/node-ring.ts";
import { range, startCluster } from "../../packages/features/src/socket-io/node/testing/cluster.ts";

const SPARE = { timeoutMs: 25_000 };
const ITEMS = 60;
const keys = range(ITEMS).map((i) => `key-${i}`);
const nothing = { sessions: 0, counts: 0, messages: 0, sharedKeys: 0, counters: 0, entries: 0 };

/** Member 0 has the only copy of data of each kind. */
async function start(size: number) {
  const warnings: string[] = [];
  const warn = (_: object, text: string) => /^"s0" has left|failed to release keys/.test(text) && warnings.push(text);
  const logger = { trace() {}, debug() {}, info() {}, error() {}, warn };
  const server = { connectionStateRecovery: { maxDisconnectionDuration: 600_000 } };
  const cluster = await startCluster({ size, server, node: { logger } });
  const { pool } = cluster;
  const leaver = pool.nodes[0]!;
  const all = <T>(calls: Promise<T>[]) => pool.until(Promise.all(calls));
  const stores = pool.nodes.map((node) => expressStore(node));
  for (const store of stores) store.init({ windowMs: 3_600_000 });
  const caches = pool.nodes.map((node) => createCache(node, { name: "pages", maxBytes: 2 ** 24 }));
  const clients = [await cluster.client(0), await cluster.client(0)];
  const stream = leaver.channel("news").subscribe();
  await pool.advance("4s");
  stream.close();
  cluster.servers[0]!.emit("said", 1);
  const ownersOf = (key: string) => leaver.owners(key, 2).map(({ name }) => name);
  const counted = keys.filter((key) => ownersOf(stores[0]!.prefix + key)[0] === "s0");
  const cached = keys.filter((key) => ownersOf(key)[0] === "s0");
  await all(counted.map((key) => stores[0]!.increment(key)));
  await all(cached.map((key) => caches[0]!.set(key, key.padEnd(2000))));
  await all(keys.map((key) => leaver.channel("news").publish(key.padEnd(10_000))));
  await pool.advance("1s");

  function leave(options?: typeof SPARE) {
    const began = pool.now();
    for (const key of keys) void leaver.shared.set(key, key.padEnd(2000));
    for (const key of keys) void leaver.counter(key).add(1);
    return leaver.leave(options).then(() => pool.now() - began);
  }

  async function lostAt(at: number): Promise<typeof nothing> {
    const node = pool.nodes[at]!;
    let messages = ITEMS;
    void (async () => {
      for await (const _ of node.channel("news").subscribe({ position: stream.position })) messages--;
    })().catch(() => {});
    for (const client of clients) await client.connect(at);
    await pool.advance("5s");
    const counts = await all(counted.map((key) => stores[at]!.increment(key)));
    const entries = await all(cached.map((key) => caches[at]!.get(key)));
    return {
      sessions: clients.filter(({ recovered }) => !recovered).length,
      counts: counts.filter(({ totalHits }) => totalHits !== 2).length,
      messages,
      sharedKeys: keys.filter((key) => node.shared.get(key) === undefined).length,
      counters: keys.filter((key) => node.counter(key).value() !== 1n).length,
      entries: entries.filter((value) => value === undefined).length,
    };
  }
  const entriesFor = (heir: number) => cached.filter((key) => ownersOf(key)[1] === `s${heir}`);
  return { cluster, pool, caches, warnings, leave, lostAt, entriesFor };
}

type Scene = Awaited<ReturnType<typeof start>>;

/** The member answers pings, but refuses sessions, counts and entries. The first heir of the messages has no space for them. */
function refuse({ cluster, pool }: Scene, heir: number): void {
  onTestFinished(() => void vi.restoreAllMocks());
  void cluster.servers[heir]!.close();
  const { requests } = NodeRing.hostOf(pool.nodes[0]!.ring());
  const request = requests.request.bind(requests);
  vi.spyOn(requests, "request").mockImplementation(async (to, name, ...rest) => {
    if (to !== `s${heir}` || !/cache|rate-limit/.test(name)) return request(to, name, ...rest);
    throw Object.assign(new Error("refused"), { code: "OVERLOADED" });
  });
  const { add } = Archive.prototype;
  let full: Archive | undefined;
  vi.spyOn(Archive.prototype, "add").mockImplementation(function (this: Archive, ...call) {
    full ??= this;
    return this === full && call[0] === "s0" ? undefined : add.apply(this, call);
  });
}

const troubles: Record<string, (scene: Scene, heir: number) => unknown> = {
  stalls: ({ pool }, heir) => pool.pause(heir, 1500),
  "stalls long": ({ pool }, heir) => pool.pause(heir, 3000),
  "is slow": ({ pool }, heir) => pool.setLink(heir, { bytesPerSecond: 200_000 }),
  "is frozen": ({ pool }, heir) => pool.pause(heir, "5m"),
  "is cut off": ({ pool }, heir) => pool.cut(0, heir),
  refuses: refuse,
  "leaves too": ({ pool }, heir) => pool.nodes[heir]!.leave(SPARE),
};
const unreachable = ["is frozen", "is cut off", "refuses"];

// Each kind of data chooses its heir in its own way, so both members take their turn.
describe.each([1, 2])("beside a healthy member, heir %i", (heir) => {
  test.each(Object.keys(troubles))("%s: only the entries of an unreachable owner are lost", async (trouble) => {
    const scene = await start(3);
    const { pool, warnings, leave, lostAt, entriesFor } = scene;
    const entries = unreachable.includes(trouble) ? entriesFor(heir).length : 0;
    troubles[trouble]!(scene, heir);
    expect(await pool.until(leave(SPARE))).toBeLessThan(7000);
    await pool.advance("15s");
    expect(await lostAt(3 - heir)).toEqual({ ...nothing, entries });
    const named = new RegExp(`behind: ${entries} entries of the cache "pages"[^,]*;`);
    expect(warnings).toEqual(entries > 0 ? [expect.stringMatching(named)] : []);
  });

  test.each(["is frozen", "is cut off"])("%s: a leave without a deadline waits for it once", async (trouble) => {
    const scene = await start(3);
    const { pool, warnings, leave, lostAt, entriesFor } = scene;
    const entries = entriesFor(heir).length;
    troubles[trouble]!(scene, heir);
    expect(await pool.until(leave())).toBeLessThan(1200);
    await pool.advance("15s");
    expect(await lostAt(3 - heir)).toEqual({ ...nothing, entries });
    expect(warnings).toEqual([expect.stringContaining(`"pages"; find out why "s${heir}" did not respond, or pass`)]);
  });

  test("is frozen: the wait for it takes no time from the other transfers", async () => {
    const { pool, warnings, leave, lostAt, entriesFor } = await start(3);
    const entries = entriesFor(heir).length;
    pool.pause(heir, "5m");
    pool.setLink(3 - heir, { bytesPerSecond: 600_000 });
    await pool.until(leave({ timeoutMs: 3000 }));
    await pool.advance("15s");
    expect(await lostAt(3 - heir)).toEqual({ ...nothing, entries });
    expect(warnings).toEqual([expect.stringContaining('"pages"; the leave timed out')]);
  });

  test("is frozen: the healthy member serves its new entries during the wait", async () => {
    const { pool, caches, leave, entriesFor } = await start(3);
    const [key] = entriesFor(3 - heir);
    pool.pause(heir, "5m");
    const left = leave(SPARE);
    await pool.advance(200);
    await pool.until(caches[3 - heir]!.set(key!, "new"), "1s");
    await pool.until(left);
    expect(await pool.until(caches[3 - heir]!.get(key!))).toBe("new");
  });
});

describe("the only heir", () => {
  test.each([
    ["stalls", SPARE],
    ["stalls long", SPARE],
    ["is slow", SPARE],
    ["is slow", undefined],
  ])("%s: nothing is lost with %o", async (trouble, options) => {
    const scene = await start(2);
    troubles[trouble]!(scene, 1);
    await scene.pool.until(scene.leave(options));
    await scene.pool.advance("5s");
    expect([await scene.lostAt(1), scene.warnings]).toEqual([nothing, []]);
  });

  test("is silent while a handler ends, and then answers again: nothing is lost without a deadline", async () => {
    const { pool, warnings, leave, lostAt } = await start(2);
    pool.nodes[0]!.handle("endless", () => new Promise(() => {}));
    pool.nodes[1]!.request("s0", "endless").catch(() => {});
    await pool.advance(100);
    pool.pause(1, 430);
    await pool.until(leave());
    await pool.advance("5s");
    expect([await lostAt(1), warnings]).toEqual([nothing, [expect.stringContaining(": 1 running request handlers;")]]);
  });

  test.each(["is frozen", "is cut off"])("%s: the leave ends at its failure, and names each kind", async (trouble) => {
    const scene = await start(2);
    troubles[trouble]!(scene, 1);
    expect(await scene.pool.until(scene.leave(SPARE))).toBeLessThan(20_000);
    for (const kind of [
      "2 Socket.IO sessions",
      "rate limit keys",
      "entries of the cache",
      "60 retained",
      "replicated data",
    ])
      expect(scene.warnings).toEqual([expect.stringContaining(kind)]);
  });

  test("leaves too: the pool ends promptly", async () => {
    const scene = await start(2);
    troubles["leaves too"]!(scene, 1);
    expect(await scene.pool.until(scene.leave(SPARE))).toBeLessThan(2000);
    expect(scene.warnings).toEqual([]);
  });
});
