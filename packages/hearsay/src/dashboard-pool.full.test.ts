/** The poll of a mounted dashboard: its reports of other members, its forwarding, and its cost. */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Page } from "@hearsay/agent/http/page-data";
import { expect, onTestFinished, test } from "vitest";
import { schedule } from "./app.ts";
import { createCache } from "./cache.ts";
import { createDashboard } from "./dashboard.ts";
import type { HearsayNode } from "./index.ts";
import { createTestPool } from "./test-pool/index.ts";

const HANDLER = "hearsay:dashboard";
const well = { latenessMs: 0, warnings: [], omitted: 0 };
const mount = (node: HearsayNode) => createDashboard(node, { guarded: true });
const outcomes = ({ findings }: Page) => Object.fromEntries(findings.map(({ member, outcome }) => [member, outcome]));

/** The members are `n0`, `n1` and so on. `poll` reaches `n0`. */
async function start(length: number, withoutState = -1) {
  const pool = await createTestPool({
    nodes: Array.from({ length }, (_, i) => ({ name: `n${i}`, state: i !== withoutState })),
  });
  onTestFinished(() => pool.until(pool.close()));
  const dashboard = mount(pool.nodes[0]!);
  const send = (query = "") =>
    new Promise<Page>((resolve) => {
      const response = { setHeader() {}, writeHead() {}, end: (text: string) => resolve(JSON.parse(text)) };
      const request = { method: "GET", url: `/v1/page?${query}`, headers: {} };
      dashboard(request as IncomingMessage, response as unknown as ServerResponse);
    });
  return { pool, nodes: pool.nodes, send, poll: (query?: string) => pool.until(send(query)) };
}

test("troubled, silent and older members are not reported as well, and cause no request errors", async () => {
  const { pool, nodes, poll } = await start(5, 4);
  for (const node of nodes.slice(1, 3)) mount(node);
  await pool.until(nodes[1]!.channel("orders").subscribe().ready);
  expect(outcomes(await poll())).toMatchObject({ n1: { warnings: [] }, n2: { warnings: [] } });
  await pool.until(Promise.all(Array.from({ length: 100 }, () => nodes[0]!.channel("orders").publish(1))));
  await pool.advance("5s");
  pool.pause(2, "2s");
  const n1 = { warnings: [["reader", "orders", 100]] };
  expect(outcomes(await poll())).toMatchObject({ n1, n2: "silent", n3: "absent", n4: "absent" });
  mount(nodes[3]!);
  await pool.until(nodes[1]!.leave());
  await pool.advance("30s");
  const later = await poll("read=v1/activity");
  expect(outcomes(later)).toEqual({ n2: expect.any(Object), n3: expect.any(Object), n4: "absent" });
  expect(JSON.stringify(later.results)).toMatch(/"replies":0,.*"errors":\{\}/);
});

test("a cache reports the reads of the last minute beside its totals", async () => {
  const { pool, nodes, poll } = await start(1);
  const cache = createCache(nodes[0]!, { name: "users", maxBytes: 1000 });
  const expectRow = async (row: object) =>
    expect((await poll("read=v1/activity")).results).toMatchObject([{ answer: { features: { ring: [row] } } }]);
  await pool.until(cache.set("a", 1));
  await pool.until(cache.get("a"));
  await pool.advance("50s");
  await pool.until(cache.fetch("b", () => 2));
  await expectRow({ lastMinute: { hits: 1, misses: 1 } });
  await pool.advance("10s");
  await pool.until(cache.get("c"));
  await expectRow({ lastMinute: { hits: 0, misses: 2 } });
  await pool.advance("60s");
  await expectRow({ hits: 1, misses: 2, lastMinute: { hits: 0, misses: 0 } });
});

test("a node without requests serves its own page", async () => {
  const { poll } = await start(2, 0);
  expect(await poll("member=n1")).toMatchObject({ self: "n0", findings: [{ outcome: "absent" }] });
});

test("a poll reaches the member that it names, and otherwise says which member has answered", async () => {
  const { pool, nodes, poll } = await start(3);
  const other = nodes[1]!;
  mount(other);
  const [cache] = nodes.map((node) => createCache(node, { name: "users", maxBytes: 1000 }));
  const job = schedule(other, "report", { everyMs: 1000 }, () => {});
  await pool.until(Promise.all([other.state.set("a", Buffer.of(1)), other.shared.set("b", 1)]));
  await pool.until(Promise.resolve(other.counter("c").add(1)));
  await pool.advance("10s");
  await pool.until(Promise.all([..."abcdefgh"].map((key) => cache!.get(key))));
  const paths = ["activity", "state", "shared", "counters", "rollouts", "coordinates", "members/n2", "stats/history"];
  const first = await poll(`member=n1&${paths.map((path) => `read=v1/${path}`).join("&")}`);
  expect(first).toMatchObject({ self: "n1", isContinued: false, results: paths.map(() => ({ answer: {} })) });
  const ring = [{ name: "users" }, { name: "report", owner: "n1" }];
  const jobs = [{ name: "report", success: { endedAt: expect.any(Number) }, nextTick: expect.any(Number) }];
  expect(first.results[0]).toMatchObject({
    answer: { features: { ring, schedule: jobs, requests: { handlers: [] } } },
  });
  await pool.until(nodes[2]!.setTags({ role: "db" }));
  await pool.until(job.close());
  await pool.advance("5s");
  const second = await poll(`member=n1&after=${first.lastEventId}&read=v1/keys&read=v1/page&read=v1/activity`);
  const refused = { problem: expect.stringContaining("no route matches") };
  const withoutJob = { answer: { features: { ring: [ring[0]] } } };
  expect(second).toMatchObject({ isContinued: true, results: [refused, refused, withoutJob] });
  expect(second.events.map(({ type, member }) => `${type} ${member.name}`)).toContain("member-update n2");
  pool.cut(0, 1);
  for (const member of ["n1", "n2", "unknown"])
    expect(await poll(`member=${member}&after=${first.lastEventId}`)).toMatchObject({ self: "n0", isContinued: false });
  expect(await poll("read=v1/self&".repeat(9))).toMatchObject({ code: "BAD_REQUEST" });
});

test("malformed and oversized answers do not reach the page, and malformed questions are refused", async () => {
  const { pool, nodes, poll } = await start(2);
  let answer: unknown;
  nodes[1]!.handle(HANDLER, () => answer);
  const lists = [[["health", "x".repeat(301), 0]], [["health", { type: "b" }, 0]], Array(5).fill(["health", "", 0])];
  for (answer of [undefined, "absent", [], Buffer.of(1), ...lists.map((warnings) => ({ ...well, warnings }))]) {
    await pool.advance("5s");
    expect(await poll("member=n1")).toMatchObject({ self: "n0", findings: [{ outcome: "invalid" }] });
  }
  const valid = await poll();
  for (const members of [[], valid.members.slice(0, 1)]) {
    answer = { ...valid, members };
    expect(await poll("member=n1")).toMatchObject({ self: "n0" });
  }
  answer = { ...valid, results: [{ answer: { features: { channels: 1 } } }] };
  const { results } = await poll("member=n1&read=v1/activity&read=v1/state");
  expect(results).toEqual(Array(2).fill({ problem: "the member sent an invalid response" }));
  for (const question of [null, "other", { read: [1] }, { read: Array(9).fill("v1/self") }])
    await expect(pool.until(nodes[1]!.request("n0", HANDLER, question))).rejects.toThrow("the handler threw");
});

test("all tabs share a round of 30 members, the rounds take turns, and none runs without a page", async () => {
  const { pool, nodes, send, poll } = await start(36);
  let asked = 0;
  for (const node of nodes.slice(1)) node.handle(HANDLER, () => ++asked && well);
  await pool.advance("10s");
  expect(asked).toBe(0);
  const pages = await pool.until(Promise.all(Array.from({ length: 50 }, () => send())));
  expect([asked, ...new Set(pages.map(({ findings }) => findings.length))]).toEqual([30, 30]);
  await pool.advance("5s");
  expect((await poll()).findings).toHaveLength(35);
  await pool.advance("3m");
  expect(asked).toBe(60);
  expect((await poll()).findings).toHaveLength(30);
});
