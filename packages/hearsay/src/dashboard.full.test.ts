/** `hearsay/dashboard` in `node:http`, Express and Fastify: what it serves, and to whom. The page's files come from `dist`. */
import { once } from "node:events";
import { createServer, type RequestListener, request } from "node:http";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Page } from "@hearsay/agent/http/page-data";
import express from "express";
import fastify from "fastify";
import { describe, expect, onTestFinished, test } from "vitest";
import { ROUTES } from "../../agent/test/routes.ts";
import { createDashboard, type DashboardOptions } from "./dashboard.ts";
import type { HearsayNode } from "./index.ts";
import { createTestPool, type TestPool } from "./test-pool/index.ts";

const token = "sesame";
const authorized = { authorization: `Bearer ${token}` };
const path = "/admin/v1/pool";

async function startPool() {
  const pool = await createTestPool({ nodes: [{ name: "wéb/1" }, { name: "b" }] });
  onTestFinished(() => pool.until(pool.close()));
  return { pool, node: pool.nodes[0] as HearsayNode, other: pool.nodes[1] as HearsayNode };
}

/** Returns a client that sends each path unchanged. @param pool its time passes during each request */
async function serve(listener: RequestListener, pool?: TestPool) {
  const server = createServer(listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  return async (target: string, headers: Record<string, string> = {}, method = "GET") => {
    const sent = request({ host: "127.0.0.1", port, path: target, headers, method }).end();
    let isOpen = true;
    const answered = once(sent, "response").finally(() => (isOpen = false));
    // The socket needs real time, and the questions to other members virtual time.
    while (pool && isOpen) await Promise.all([pool.advance(1), nextTurn()]);
    const [response] = await answered;
    const text = Buffer.concat(await response.toArray()).toString();
    return { status: response.statusCode as number, headers: response.headers, text };
  };
}

const servers: Record<string, (node: HearsayNode) => Promise<RequestListener>> = {
  "node:http": async (node) => createDashboard(node, { token, path }),
  Express: async (node) => express().use(path, createDashboard(node, { token })),
  "Express, with a needless path": async (node) =>
    express().use(path, createDashboard(node, { token, path: `${path}/` })),
  async Fastify(node) {
    const dashboard = createDashboard(node, { token, path });
    const app = fastify().get(`${path}*`, (request, reply) => dashboard(request.raw, reply.hijack().raw));
    await app.ready();
    return app.routing;
  },
  CommonJS: async (node) =>
    createRequire(import.meta.url)("../../../dist/commonjs/dashboard.cjs").createDashboard(node, { token, path }),
};

test.each(Object.keys(servers))("below a path in %s", async (kind) => {
  const { pool, node } = await startPool();
  const get = await serve(await servers[kind]!(node), pool);
  expect(await get(`${path}?member=b`)).toMatchObject({ status: 302, headers: { location: "./pool/?member=b" } });
  const page = await get(`${path}/`, { host: "<script>" });
  expect(page.headers["content-security-policy"]).toContain("default-src 'none'");
  expect(page.text).toContain("<body data-program>");
  expect(JSON.stringify(page)).not.toMatch(/<script>|admin|w%C3%A9b/);
  expect((await get(`${path}/${/src="\.\/(.*?)"/.exec(page.text)![1]}`)).status).toBe(200);
  const member = await get(`${path}/v1/members/${encodeURIComponent(node.name)}`, authorized);
  expect(JSON.parse(member.text).member.name).toBe(node.name);
  expect(await get(`${path}/v1/self`, authorized, "HEAD")).toMatchObject({ status: 200, text: "" });
  for (const outside of [
    `${path}x/v1/self`,
    "/v1/self",
    `${path}/../../../package.json`,
    `${path}/assets/..%2F..%2Findex.js`,
  ])
    expect((await get(outside, authorized)).status, outside).toBe(404);
});

test("of the agent's routes, only these answer; none without the token, and no change", async () => {
  const { pool, node } = await startPool();
  const get = await serve(createDashboard(node, { token }), pool);
  const served: string[] = [];
  for (const route of ROUTES) {
    const target = route.path.replace(/\{\w+\}/g, "b");
    const { status } = await get(target, authorized, route.method);
    if (route.method !== "GET") expect(status, target).toBe(405);
    else if (status !== 404) served.push(route.path);
    for (const headers of [
      {},
      { authorization: "Bearer " },
      { authorization: `Bearer ${token}x` },
      { authorization: token },
    ]) {
      const refused = await get(target, headers);
      expect([refused.status, refused.headers["hearsay-member"]], target).toEqual([401, undefined]);
    }
  }
  expect(served.sort()).toEqual([
    ...["/v1/activity", "/v1/coordinates", "/v1/counters", "/v1/health", "/v1/members"],
    ...["/v1/members/{name}", "/v1/rollouts", "/v1/self", "/v1/shared", "/v1/state", "/v1/stats/history", "/v1/zones"],
  ]);
});

test("events continue after an id, and no answer has the content of a message", async () => {
  const { pool, node, other } = await startPool();
  const get = await serve(createDashboard(node, { guarded: true }), pool);
  const pageAfter = async (id: string): Promise<Page> => JSON.parse((await get(`/v1/page?after=${id}`)).text);
  const start = (await pageAfter("")).lastEventId;
  await pool.until(node.channel("orders").subscribe().ready);
  node.handle("price", () => "private");
  await pool.until(other.channel("orders").publish("private"));
  await pool.until(other.request(node.name, "price", "private"));
  await pool.until(other.userEvent("private", "private"));
  other.query("private", "private");
  await pool.until(other.setTags({ role: "db" }));
  await pool.advance("5s");
  const page = await pageAfter(start);
  expect([new Set(page.events.map(({ type }) => type)), page.isContinued]).toEqual([new Set(["member-update"]), true]);
  expect((await pageAfter(page.lastEventId)).events).toEqual([]);
  expect((await pageAfter("earlier-1")).isContinued).toBe(false);
  const activity = (await get("/v1/activity")).text;
  expect(JSON.parse(activity).features).toMatchObject({
    channels: { subscribed: [{ name: "orders", unread: 1 }] },
    requests: { handlers: [{ name: "price" }] },
  });
  expect(JSON.stringify(page) + activity).not.toContain("private");
  expect([node.listenerCount("query"), node.listenerCount("user-event")]).toEqual([0, 0]);
});

test("an answer names its member; no data for another site, or after the node's end", async () => {
  const { pool, node } = await startPool();
  const get = await serve(createDashboard(node, { guarded: true }));
  const own = { "hearsay-member": encodeURIComponent(node.name) };
  expect(await get("/v1/self")).toMatchObject({ status: 200, headers: own });
  expect((await get("/v1/self", { "sec-fetch-site": "cross-site", "sec-fetch-mode": "cors" })).status).toBe(403);
  expect((await get("/v1/members/%")).status).toBe(400);
  await pool.until(node.close());
  expect([(await get("/v1/self")).status, node.listenerCount("member-join")]).toEqual([503, 0]);
  expect(() => createDashboard(node, { token })).toThrow("the node is closed");
});

describe("options", () => {
  test.each([
    undefined,
    {},
    { token: undefined },
    { token: "" },
    { token: "", guarded: true },
    { token: "top secret" },
    { guarded: "yes" },
    { token, path: "pool" },
  ])("%j is refused", async (options) => {
    const { node } = await startPool();
    const refusal = expect.objectContaining({ code: "BAD_OPTION", message: expect.not.stringContaining("secret") });
    expect(() => createDashboard(node, options as DashboardOptions)).toThrow(refusal);
  });
});
