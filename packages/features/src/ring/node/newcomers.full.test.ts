/** A newcomer takes keys only once it knows its pool, and its start costs the other members nothing. */
import { type HearsayNode, metricsText } from "hearsay";
import { schedule } from "hearsay/app";
import { createCache } from "hearsay/cache";
import { createTestPool } from "hearsay/testing";
import { expect, test, vi } from "vitest";
import { NodeRing } from "./node-ring.ts";
import { documents, ids, poolWith, sleep } from "./testing/documents.ts";

const open = (node: HearsayNode) => createCache(node, { name: "users", maxBytes: 1 << 22 });
const isSyncing = (node: HearsayNode) => node.health().reasons.some(({ code }) => code === "syncing");
/** Delays only the end of the synchronisation, so that the node answers as usual. */
const delaySync = (node: HearsayNode) =>
  vi.spyOn(NodeRing.hostOf(node.ring()).node, "isSyncing", "get").mockReturnValue(true);

async function warmPool(nodes: number, seed = 1) {
  const { pool } = await poolWith("release-failed", nodes, seed);
  const cache = pool.nodes.map(open)[0]!;
  await pool.advance("2s");
  await pool.until(Promise.all(ids.map((id) => cache.set(id, "x".repeat(2000)))));
  async function missing(reader = cache) {
    const values = await pool.until(Promise.all(ids.map((id) => reader.get(id))));
    return ids.filter((_, i) => values[i] === undefined);
  }
  return { pool, cache, missing };
}

test.each([1, 2, 3])("newcomers beside busy members form no pool of their own: seed %i", async (seed) => {
  const { pool, missing } = await warmPool(2, seed);
  const reasons: string[] = [];
  function serve(node: HearsayNode) {
    open(node);
    node.ring({}).onRelease(({ reason }) => reasons.push(reason));
  }
  pool.nodes.forEach(serve);
  for (const index of [0, 1]) pool.setTurn(index, 150);
  await pool.advance("3s");
  await Promise.all([1, 2].map(() => pool.add({}, { wait: false }).then(serve)));
  await pool.advance("6s");
  for (const index of [0, 1]) pool.setTurn(index, 0);
  await pool.advance("2s");
  expect([await missing(), reasons.includes("lost")]).toEqual([[], false]);
});

test.each([undefined, "enforce"] as const)("a newcomer waits for a suspect (signed: %s)", async (signedClaims) => {
  const more = signedClaims ? { signedClaims, identityFile: "/identity.json" } : {};
  const { pool, servers, add, edit, editAll } = await documents({ nodes: 2, saveMs: 1, more });
  const [replaced, frozen] = servers.map(({ node }) => node);
  await editAll();
  await pool.until(pool.nodes[2]!.leave());
  await pool.advance("2s");
  const held = servers[1]!.open;
  pool.pause(1, "5s");
  await pool.until(() => replaced!.member(frozen!.name)!.state === "suspect");
  // Whenever the suspicion begins, the pause outlasts the newcomer's wait for proofs, and ends within the suspicion timeout.
  pool.pause(1, 3800);
  const { node, ring } = await add();
  await pool.until(node.ready());
  expect(node.member(frozen!.name)?.state).toBe(signedClaims ? undefined : "suspect");
  const hasTwoOwners = (id: string) => edit(id, 1, ring).then(() => held.has(id) && servers[2]!.open.has(id));
  expect(await pool.until(Promise.all([replaced!.leave(), ...ids.map(hasTwoOwners)]))).not.toContain(true);
});

test("during a long synchronisation the old owners serve caches and jobs, and the newcomer runs no handler", async () => {
  const { pool, cache } = await warmPool(2);
  const first = pool.nodes[0]!;
  const ran = new Set<string>();
  let early = 0;
  function serve(node: HearsayNode) {
    open(node);
    node.ring({}).onRelease(() => {});
    node.handle("use", () => (early += Number(isSyncing(node))));
    for (const name of "abcdef") schedule(node, name, { everyMs: 500 }, () => ran.add(name));
  }
  pool.nodes.forEach(serve);
  await pool.advance("3s");
  const newcomer = await pool.add({}, { wait: false });
  const slow = delaySync(newcomer);
  serve(newcomer);
  await pool.advance("4s");
  ran.clear();
  const requests = Promise.all(ids.map((id) => first.ring({}).request(id, "use")));
  await pool.until(Promise.all(ids.map((id) => cache.set(id, 1))), "1s");
  await pool.until(() => ran.size === 6, "2s");
  slow.mockRestore();
  await pool.until(requests);
  await pool.advance("2s");
  await pool.until(Promise.all([first.leave(), pool.nodes[1]!.leave()]));
  expect([early, await pool.until(open(newcomer).get(ids[0]!))]).toEqual([0, 1]);
});

test.each([0, 1300, 2500])("a newcomer that blocks for %i ms receives the entries of the last member", async (ms) => {
  const { pool, missing } = await warmPool(1);
  const newcomer = await pool.add({}, { wait: false });
  const cache = open(newcomer);
  if (ms > 0) {
    pool.setLink(1, { bytesPerSecond: 200_000 });
    await pool.advance(20);
    pool.pause(1, ms);
    await pool.advance("5s");
  }
  await pool.until(newcomer.ready());
  await pool.until(pool.nodes[0]!.leave());
  expect(await missing(cache)).toEqual([]);
});

test.each([300, 350, 400, 500])("a deploy with turns of %i ms keeps the cache", async (turnMs) => {
  const { pool, missing } = await warmPool(2);
  // With data to fetch, the synchronisation ends shortly before or after the newcomer steps out of the ring.
  await pool.until(Promise.all([pool.nodes[0]!.shared.set("a", 1), pool.nodes[0]!.counter("c").add()]));
  for (const index of [0, 1]) pool.setTurn(index, turnMs + 7 * index);
  for (const index of [0, 1]) {
    await pool.advance("2s");
    const newcomer = await pool.add({}, { wait: false });
    pool.setTurn(2 + index, turnMs + 5 * index);
    open(newcomer);
    await pool.until(newcomer.ready());
    await pool.advance("1s");
    await pool.until(pool.nodes[index]!.leave({ timeoutMs: 8500 }));
  }
  for (const index of [2, 3]) pool.setTurn(index, 0);
  await pool.advance("3s");
  expect(await missing(open(pool.nodes[3]!))).toEqual([]);
});

test.each([1900, 2300, 2800, 3500, 6000])("a synchronisation of %i ms loses and revives no entry", async (ms) => {
  const { pool, cache, missing } = await warmPool(2);
  const newcomer = await pool.add({}, { wait: false });
  pool.setLink(2, { bytesPerSecond: 200 * ids.length });
  const slow = delaySync(newcomer);
  open(newcomer);
  await pool.advance(ms);
  slow.mockRestore();
  // The entries in transit arrive before the old owners learn of the newcomer's return.
  pool.setLink(2, { bytesPerSecond: 1e9, blocksUdp: true });
  const deleted = ids.filter((_, i) => i % 3 === 0);
  const deletes = Promise.all(deleted.map((id) => cache.delete(id)));
  await pool.advance(800);
  pool.setLink(2, { bytesPerSecond: 1e9, blocksUdp: false });
  await pool.until(deletes);
  await pool.advance("5s");
  expect(await missing()).toEqual(deleted);
});

test.each([2, 3, 8])("a newcomer whose mark has reached none of %i members can write", async (nodes) => {
  const { pool, missing } = await warmPool(nodes);
  const newcomer = await pool.add({}, { wait: false });
  await pool.advance("3s");
  pool.partition([nodes]);
  const cache = open(newcomer);
  await pool.advance(300);
  pool.heal();
  await pool.until(Promise.all(ids.map((id) => cache.delete(id))), "3s");
  expect(await missing()).toEqual(ids);
});

test("a short stall is no loss, even if the last peer crashes during it", async () => {
  const { pool, servers, editAll } = await documents({ nodes: 2 });
  await editAll();
  pool.pause(0, 2000);
  pool.crash(1);
  await pool.advance("15s");
  expect(servers[0]!.reasons).not.toContain("lost");
});

test.each([2100, 2350])("the end of a release of %i ms is known at once, without polling", async (saveMs) => {
  const { pool, servers, add, editAll } = await documents({ nodes: 1, saveMs });
  const old = servers[0]!;
  const handled = () =>
    [...metricsText(old.node.metrics()).matchAll(/^hearsay_requests_handled_total\S* (\d+)/gm)].reduce(
      (sum, [, count]) => sum + Number(count),
      0,
    );
  await editAll();
  old.reasons.length = 0;
  await add();
  await pool.until(() => old.reasons.length > 0);
  const [beganAt, before] = [pool.now(), handled()];
  await pool.advance("2s");
  expect(handled() - before).toBeLessThan(12);
  await editAll();
  expect(pool.now() - beganAt).toBeLessThan(saveMs + 100);
});

test.each([1, 2].flatMap((count) => [5, 1990, 2010, 3000].map((ms) => [count, ms] as const)))(
  "the last %i owners leave %i ms into the synchronisation of their successors, and lose no entry",
  async (count, ms) => {
    const { pool, missing } = await warmPool(count);
    const old = [...pool.nodes];
    const newcomers = await Promise.all(old.map(() => pool.add({}, { wait: false })));
    const delays = newcomers.map(delaySync);
    const [cache] = newcomers.map(open);
    await pool.advance(ms);
    await pool.until(Promise.all(old.map((node) => node.leave())));
    await pool.advance("3s");
    for (const delay of delays) delay.mockRestore();
    await pool.advance("1s");
    expect(await missing(cache)).toEqual([]);
  },
);

test.each([4, 34, 49, 54])(
  "a busy member that leaves just after the caches start loses no entry: seed %i",
  async (seed) => {
    await using pool = await createTestPool({ nodes: [{ state: false }, { state: false }], seed });
    const [leaving, staying] = [await pool.add({}, { wait: false }), await pool.add({}, { wait: false })];
    for (const index of pool.nodes.keys()) pool.setTurn(index, 500);
    const [writer, reader] = [open(leaving), open(staying)];
    await pool.until(Promise.all(ids.map((id) => writer.set(id, id))));
    await pool.until(leaving.leave());
    pool.setTurn(3, 0);
    await pool.until(staying.ready());
    await pool.advance("3s");
    expect(await pool.until(Promise.all(ids.map((id) => reader.get(id))))).toEqual(ids);
  },
);

test.each(["join", "leave"])("reads wait for no round of gossip in a %s, and stay hits", async (change) => {
  const { pool, cache } = await warmPool(4);
  const changed = change === "join" ? pool.add({}, { wait: false }).then(open) : pool.nodes[3]!.leave();
  for (let step = 0; step < 20; step++) {
    await pool.advance(20);
    expect(await pool.until(Promise.all(ids.map((id) => cache.get(id))), 100)).not.toContain(undefined);
  }
  await pool.until<unknown>(changed);
});

test("a newcomer with a short join learns of a frozen holder, although the other holder leaves at once", async () => {
  const more = { signedClaims: "enforce", identityFile: "/identity.json" } as const;
  const { pool, servers, add, edit, editAll } = await documents({ nodes: 2, saveMs: 0, more });
  const [replaced, frozen] = [servers[0]!.node, servers[1]!];
  await editAll();
  await pool.until(pool.nodes[2]!.leave());
  pool.pause(1, "5s");
  const { node, ring, open } = await add();
  const delay = delaySync(node);
  await pool.until(() => node.member(replaced.name) !== undefined);
  await pool.advance(20);
  await pool.until(replaced.leave({ timeoutMs: 500 }));
  delay.mockReturnValue(false);
  const hasTwoOwners = (id: string) => edit(id, 1, ring).then(() => frozen.open.has(id) && open.has(id));
  expect(await pool.until(Promise.all(ids.map(hasTwoOwners)))).not.toContain(true);
});

test("a newcomer that has inherited the entries passes them on to a ready owner", async () => {
  const { pool, missing } = await warmPool(1);
  const [slow, ready] = [await pool.add({}, { wait: false }), await pool.add({}, { wait: false })];
  delaySync(slow);
  open(slow);
  await pool.advance("3s");
  await pool.until(pool.nodes[0]!.leave());
  const cache = open(ready);
  await pool.advance("2s");
  expect(await missing(cache)).toEqual([]);
});

test.each([false, true])("a paused last owner awaits the join of a newcomer (has stalled: %s)", async (hasStalled) => {
  const { pool, cache } = await warmPool(1);
  const paused = pool.nodes[0]!;
  if (hasStalled) pool.pause(0, "5s");
  await pool.advance(5300);
  pool.pause(0, "20s");
  pool.partition([0]);
  const newcomer = await pool.add({}, { wait: false });
  await pool.advance("15s");
  await pool.until(open(newcomer).clear());
  await pool.until(sleep(paused, 1));
  await pool.advance(50);
  const reads = Promise.all(ids.map((id) => cache.get(id)));
  const { address, port } = paused.member(paused.name)!;
  pool.heal();
  await pool.until(newcomer.join([`${address}:${port}`]));
  expect(new Set(await pool.until(reads))).toEqual(new Set([undefined]));
  await pool.advance("1s");
  expect(await pool.until(Promise.all(ids.map((id) => cache.get(id))))).toEqual(ids.map(() => undefined));
});

test.each([
  [3500, false],
  [12_000, true],
])("the last peer leaves during a pause of %i ms; the member is lost: %s", async (ms, isLost) => {
  const { pool, servers, editAll } = await documents({ nodes: 2, saveMs: 1 });
  await editAll();
  await pool.until(pool.nodes[2]!.leave());
  await pool.advance("2s");
  pool.pause(0, ms);
  await pool.until(pool.nodes[1]!.leave({ timeoutMs: 300 }));
  await pool.advance("15s");
  expect(servers[0]!.reasons.includes("lost")).toBe(isLost);
});

test.each([1, 2, 3])("both sides lose the keys that a cut-off newcomer has served: seed %i", async (seed) => {
  const { pool, servers, add, edit, editAll } = await documents({ seed });
  await editAll();
  pool.partition([...pool.nodes.keys()]);
  const node = await pool.add({ tags: { role: "editor" } }, { wait: false });
  const newcomer = await add(node);
  await pool.until(Promise.all(ids.map((id) => edit(id, 1, newcomer.ring))));
  expect(newcomer.open.size).toBe(ids.length);
  await editAll();
  pool.heal();
  await pool.until(() => node.alive().length > 1);
  await pool.advance("3s");
  expect(newcomer.reasons[0]).toBe("lost");
  expect(servers.map(({ reasons, open }) => [reasons.includes("lost"), open.size])).toEqual(Array(4).fill([true, 0]));
  await editAll();
});

test("a newcomer that has served keys alone saves them for a member that has no listener yet", async () => {
  const { pool, add, edit, lostEdits } = await documents({ nodes: 0 });
  const client = pool.nodes[0]!;
  pool.partition([0]);
  const newcomer = await add(await pool.add({ tags: { role: "editor" } }, { wait: false }));
  await pool.until(Promise.all(ids.map((id) => edit(id, 1, newcomer.ring))));
  await pool.until(client.setTags({ role: "editor" }));
  pool.heal();
  await pool.until(newcomer.node.ready());
  await pool.advance("2s");
  await add(client);
  expect(await lostEdits()).toEqual([]);
  expect(newcomer.reasons).not.toContain("lost");
});

test("a newcomer that serves keys in its long start beside a Serf agent saves them for a new owner", async () => {
  const { pool, add, edit, lostEdits } = await documents({ nodes: 0 });
  await pool.add({ state: false });
  const successor = await add(pool.nodes[0]);
  const newcomer = await add(await pool.add({ tags: { role: "editor" } }, { wait: false }));
  await pool.until(Promise.all(ids.map((id) => edit(id, 1, newcomer.ring))));
  // The tags and the mark of the new owner arrive together.
  pool.pause(2, 500);
  await pool.until(successor.node.setTags({ role: "editor" }));
  await pool.advance("6s");
  expect(await lostEdits()).toEqual([]);
  expect(newcomer.reasons).not.toContain("lost");
});
