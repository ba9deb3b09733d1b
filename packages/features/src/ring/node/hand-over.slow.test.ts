/** The promises of docs/guides/hand-over.md, through the public API. */
import { rendezvous } from "hearsay";
import { expect, test } from "vitest";
import { deploy, documents, ids, sleep } from "./testing/documents.ts";

type Pool = Awaited<ReturnType<typeof documents>>["pool"];
const codeOf = (call: Promise<unknown>) => call.catch(({ code }) => code);
const lostCounts = (servers: { reasons: string[] }[]) =>
  servers.map(({ reasons }) => reasons.filter((reason) => reason === "lost").length);

async function timed(pool: Pool, work: Promise<unknown>) {
  const began = pool.now();
  await pool.until(work);
  return pool.now() - began;
}

async function inUse(options?: Parameters<typeof documents>[0]) {
  const all = await documents(options);
  await all.editAll();
  await all.pool.advance("2s");
  return { ...all, a: all.servers[0]!, b: all.servers[1]! };
}

test.each([undefined, "enforce"] as const)("overlapping changes lose no edit (signed: %s)", async (mode) => {
  expect(await deploy(mode ? 1 : 5, mode && { signedClaims: mode, identityFile: "/identity.json" })).toEqual([]);
});

test("a member whose turns take over a second still serves its keys", async () => {
  const { pool, lostEdits } = await inUse();
  pool.setTurn(0, 1400);
  await pool.advance("5s");
  expect(await lostEdits()).toEqual([]);
});

test("a frozen member delays a newcomer's other keys by at most a second", async () => {
  const { pool, b, add, edit, client } = await inUse({ saveMs: 1 });
  pool.pause(1, "4s");
  await add();
  await pool.advance(1300);
  const others = ids.filter((id) => client.owners(id, 2).every(({ name }) => name !== b.node.name));
  expect(await timed(pool, Promise.all(others.map((id) => edit(id))))).toBeLessThan(300);
});

test("a restart under the same name, and tags that change back during the release, lose no edit", async () => {
  const { pool, a, b, add, during, lostEdits, servers } = await inUse();
  await during(a.node.leave());
  await add(await pool.restart(0));
  for (const ms of [100, 1500]) {
    void b.node.setTags({});
    await during(ms);
    await during(b.node.setTags({ role: "editor" }));
  }
  expect([await lostEdits(), lostCounts(servers)]).toEqual([[], [0, 0, 0, 0]]);
});

test("a slow listener delays only the keys that it releases, and these keep their order", async () => {
  const { pool, a, add, edit, client } = await inUse({ saveMs: 1 });
  a.save = () => sleep(a.node, 8000);
  const { node } = await add();
  await pool.advance("2s");
  const isSlow = (id: string) =>
    client
      .owners(id, 2)
      .map(({ name }) => name)
      .join() === `${node.name},${a.node.name}`;
  expect(await timed(pool, Promise.all(ids.filter((id) => !isSlow(id)).map((id) => edit(id))))).toBeLessThan(300);
  const waiting = [1, 2, 3].map(() => edit(ids.find(isSlow)!));
  expect(await timed(pool, Promise.all(waiting))).toBeGreaterThan(5000);
  const edits = await waiting[2]!;
  expect([edits.length, edits]).toEqual([4, edits.toSorted((x, y) => x - y)]);
});

test("a leave awaits a running handler, then the listener", async () => {
  const { pool, a, edit, idOf, lostEdits } = await inUse();
  const slow = edit(idOf(a), 3000);
  await pool.advance(100);
  await pool.until(Promise.all([a.node.leave(), slow]));
  expect(await lostEdits()).toEqual([]);
});

test("a handler that overruns a leave is not confirmed, and the listener still saves", async () => {
  const { pool, a, edit, idOf, lostEdits, warnings } = await inUse();
  const slow = codeOf(edit(idOf(a), 1600));
  await pool.advance(100);
  expect(await timed(pool, a.node.leave({ timeoutMs: 3000 }))).toBeLessThanOrEqual(3000);
  expect([await pool.until(slow), await lostEdits(), warnings.length]).toEqual(["HANDLER_FAILED", [], 1]);
});

test.each(["HANDLER_FAILED", "TIMED_OUT"])("a failed listener warns, and rejects drain with %s", async (code) => {
  const { pool, a, warnings, editAll } = await inUse();
  let signal: AbortSignal | undefined;
  a.save = (given) => {
    signal = given;
    return code === "TIMED_OUT" ? new Promise(() => {}) : Promise.reject(new Error("no database"));
  };
  expect(await pool.until(codeOf(a.ring.drain({ timeoutMs: 20_000 })))).toBe(code);
  await editAll();
  await pool.until(a.node.leave());
  expect([warnings.length, signal!.aborted]).toEqual([1, code === "TIMED_OUT"]);
});

test("a crash during a release frees the keys", async () => {
  const { pool, a, idOf, edit } = await inUse({ saveMs: 9000 });
  const id = idOf(a);
  a.ring.drain().catch(() => {});
  await pool.advance("1s");
  pool.crash(0);
  await pool.until(() => pool.nodes.slice(1).every((node) => node.member(a.node.name)!.status === "failed"));
  expect(await timed(pool, edit(id))).toBeLessThan(300);
});

test("a paused member serves no old copy, and is lost only after a take-over", async () => {
  const { pool, a, servers, idOf, edit, lostEdits } = await inUse();
  const id = idOf(a);
  pool.pause(0, 1500);
  await pool.advance("5s");
  expect([await lostEdits(), a.reasons]).toEqual([[], []]);
  pool.pause(0, "30s");
  await pool.advance("25s");
  const [meanwhile] = await pool.until(edit(id));
  expect(await pool.until(edit(id, 1, a.ring))).toContain(meanwhile);
  await pool.advance("10s");
  expect(lostCounts(servers)).toEqual([1, 0, 0]);
});

test.each([false, true])("a member that was forced to leave is lost at its return (prune: %s)", async (prune) => {
  const { pool, a, b } = await inUse();
  pool.pause(0, "30s");
  await pool.until(b.node.forceLeave(a.node.name, { prune }));
  await pool.until(() => a.reasons.includes("lost"), "2m");
});

test("a member that has refuted its death serves no old copy", async () => {
  const { pool, a, b, idOf, edit } = await inUse();
  const id = idOf(a);
  a.node.setHealthy(false);
  await pool.until(() => b.node.member(a.node.name)!.status === "failed");
  await pool.advance("1s");
  const [meanwhile] = await pool.until(edit(id));
  a.node.setHealthy(true);
  expect(await pool.until(edit(id, 1, a.ring))).toContain(meanwhile);
});

test("a newcomer that is suspected for long gives up on no member that answers", async () => {
  const { pool, a, add, servers, lostEdits } = await inUse({ more: { config: { suspicionMult: 30 } } });
  const node = await pool.add({ tags: {}, config: { suspicionMult: 30 } });
  await add(node);
  await pool.advance("2s");
  pool.setLink(4, { blocksUdp: true });
  node.setHealthy(false);
  await pool.until(() => a.node.member(node.name)!.state === "suspect");
  void codeOf(node.setTags({ role: "editor" }));
  await pool.advance("15s");
  pool.pause(0, 2400);
  node.setHealthy(true);
  pool.heal();
  await pool.advance("8s");
  expect([lostCounts(servers), await lostEdits()]).toEqual([[0, 0, 0, 0], []]);
});

test("both sides of a partition are lost when they meet", async () => {
  const { pool, servers, during, editAll } = await inUse();
  pool.partition([0]);
  await pool.advance("60s");
  await during(500);
  pool.heal();
  await pool.advance("90s");
  await editAll();
  expect(lostCounts(servers)).not.toContain(0);
  expect(servers.flatMap(({ open }) => [...open.keys()]).length).toBe(ids.length);
});

test.each([3, 40])(
  "a member that enters on the other side of a partition for %i s keeps no old copy",
  async (seconds) => {
    const { pool, a, b, servers, idOf, edit } = await inUse({ nodes: 5, saveMs: 1 });
    const own = ids.filter((id) => b.ring.owner(id)!.name === b.node.name);
    await pool.until(b.node.setTags({}));
    await pool.advance("2s");
    const id = idOf(a);
    pool.partition([0, 1]);
    await pool.until(() => servers[2]!.ring.owner(id)!.name !== a.node.name);
    void b.node.setTags({ role: "editor" });
    await pool.advance(100);
    for (const one of own) edit(one, 1, b.ring).catch(() => {});
    await pool.advance(seconds * 1000);
    const copies = [...b.open.values()];
    pool.heal();
    await pool.advance("90s");
    expect([...b.open.values()].filter((copy) => copies.includes(copy))).toEqual([]);
  },
);

test("a cut pair hands over through a third member", async () => {
  const { pool, a, b, during, lostEdits, servers, editAll } = await inUse();
  await during(b.node.setTags({}));
  await editAll();
  pool.cut(0, 1);
  await during(b.node.setTags({ role: "editor" }));
  expect(await timed(pool, editAll())).toBeLessThan(4000);
  await during(a.node.leave());
  expect([await lostEdits(), lostCounts(servers)]).toEqual([[], [0, 0, 0]]);
});

test("a member without a listener does not wait, and delays no hand-over", async () => {
  const { pool, servers, edit } = await inUse({ saveMs: 5000 });
  const plain = await pool.add({ tags: { role: "editor" } });
  plain.handle("edit", () => []);
  await pool.advance("1s");
  const names = [plain.name, ...servers.map(({ node }) => node.name)];
  const id = ids.find((one) => rendezvous(one, names)[0] === plain.name)!;
  expect(await timed(pool, edit(id))).toBeLessThan(300);
  await pool.advance("5s");
  await pool.until(plain.ring({ role: "editor" }).drain());
  expect(await timed(pool, edit(id))).toBeLessThan(300);
});

test("wrong calls and malformed questions are refused", async () => {
  const { pool, a, b, lostEdits } = await inUse();
  expect(() => a.ring.onRelease(() => {})).toThrow(expect.objectContaining({ code: "ALREADY_OPEN" }));
  expect(() => a.node.ring().onRelease(1 as never)).toThrow(expect.objectContaining({ code: "BAD_OPTION" }));
  const question = { ring: "r", from: "x", to: a.node.name, digest: "" };
  for (const value of [
    null,
    [],
    question,
    { ...question, standing: { term: "t", state: "out", failed: [], note: "1" } },
  ])
    expect(await pool.until(codeOf(b.node.request(a.node.name, "hearsay:hand-over", value)))).toBe("HANDLER_FAILED");
  expect(await lostEdits()).toEqual([]);
});
