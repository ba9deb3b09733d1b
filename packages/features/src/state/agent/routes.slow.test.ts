import { expect, test } from "vitest";
import { HttpTest } from "../../../../agent/test/http-server.ts";

async function pool() {
  const agent = await HttpTest.start({ members: ["a", "b"] });
  return { agent, b: agent.pool.of("b") };
}

test("own keys, and those of other members", async () => {
  const { agent, b } = await pool();
  await using _ = agent;
  const key = "/v1/state/load%2Fcpu";
  expect(await agent.ask(`PUT ${key}`, { body: { value: { percent: 31 }, ttlMs: 60_000 } })).toMatchObject({
    status: 204,
  });
  expect(await agent.ask(`GET ${key}`)).toEqual({
    status: 200,
    body: { member: "a", key: "load/cpu", value: { percent: 31 } },
  });
  await agent.pool.settle();
  expect(b.state.of("a").get("load/cpu")).toEqual({ percent: 31 });
  await agent.ask(`PUT ${key}`, { body: { value: null } });
  expect(await agent.ask(`GET ${key}`)).toMatchObject({ body: { value: null } });
  await b.state.set("raw", Uint8Array.of(255));
  await agent.pool.settle();
  expect(await agent.ask("GET /v1/state/raw?member=b")).toMatchObject({ body: { member: "b", valueBase64: "/w==" } });
  expect(await agent.ask("GET /v1/state")).toMatchObject({ body: { entries: [{ member: "a" }, { member: "b" }] } });
  expect(await agent.ask("GET /v1/state?member=b")).toMatchObject({ body: { entries: [{ member: "b" }] } });
  expect(await agent.ask(`DELETE ${key}`)).toMatchObject({ status: 204 });
  for (const route of [`DELETE ${key}`, `GET ${key}`, "GET /v1/shared/none"]) {
    expect(await agent.ask(route)).toMatchObject({ status: 404, body: { code: "UNKNOWN_KEY" } });
  }
  for (const route of ["GET /v1/state?member=c", "GET /v1/state/raw?member=c"]) {
    expect(await agent.ask(route)).toMatchObject({ status: 404, body: { code: "UNKNOWN_MEMBER" } });
  }
  for (const body of [{}, { value: 1, valueBase64: "/w==" }, { value: 1, ttlMs: 0 }]) {
    expect(await agent.ask(`PUT ${key}`, { body })).toMatchObject({ status: 400, body: { code: "BAD_REQUEST" } });
  }
});

test("a value that JSON lacks is answered in its JSON form", async () => {
  await using agent = await HttpTest.start();
  await agent.node.shared.set("row", [new Date(0), new Set([5n]), new Map([[1, Buffer.of(7)]])]);
  const value = ["1970-01-01T00:00:00.000Z", ["5"], [[1, { type: "Buffer", data: [7] }]]];
  expect(await agent.ask("GET /v1/shared/row")).toMatchObject({ body: { value } });
  expect(await agent.ask("GET /v1/shared")).toMatchObject({ body: { entries: [{ value }] } });
});

test.each(["state", "shared"] as const)("a key in /v1/%s may keep its inner slashes", async (map) => {
  await using agent = await HttpTest.start();
  for (const key of ["a/b/c", "a/", "a//c", "/a"]) {
    const { status } = await agent.ask(`PUT /v1/${map}/${key}`, { body: { value: 1 } });
    expect(status).toBe(key === "a/b/c" ? 204 : 404);
  }
  expect(await agent.ask(`GET /v1/${map}/a%2Fb/c`)).toMatchObject({ body: { key: "a/b/c" } });
  await agent.ask(`DELETE /v1/${map}/a/b/c`);
  expect(agent.node[map].count()).toBe(0);
});

test.each([
  ["PUT /v1/shared/k", { value: 1, EX: 5 }, "value, valueBase64, ttl, ttlMs, wait, timeoutMs"],
  ["POST /v1/counters/c", { EX: 5 }, "amount, ttl, ttlMs, wait, timeoutMs"],
])("%s answers an unknown field with the known ones", async (route, body, known) => {
  await using agent = await HttpTest.start();
  expect((await agent.ask(route, { body })).body.message).toBe(`unknown field "EX"; this route accepts ${known}`);
});

test("a key with a time to live", async () => {
  const { agent } = await pool();
  await using _ = agent;
  const changes = agent.node.shared.watch("k")[Symbol.asyncIterator]();
  const written = changes.next();
  await agent.ask("PUT /v1/shared/k", { body: { value: 1, ttlMs: 20 } });
  expect(await written).toMatchObject({ value: { after: 1 } });
  await agent.pool.settle();
  expect(await changes.next()).toMatchObject({ value: { before: 1, after: undefined } });
});

test("the deletion of a shared key that has not arrived answers 404, and takes effect", async () => {
  const { agent, b } = await pool();
  await using _ = agent;
  for (const key of ["ended", "kept"]) await b.shared.set(key, 1);
  await agent.pool.world.advance(2);
  expect(await agent.ask("DELETE /v1/shared/ended")).toMatchObject({ status: 404 });
  await agent.pool.settle();
  for (const { shared } of [agent.node, b]) expect(shared.entries().map(({ key }) => key)).toEqual(["kept"]);
});

test("shared keys, in pages", async () => {
  const { agent, b } = await pool();
  await using _ = agent;
  for (let i = 100; i < 130; i++) await b.shared.set(`k${i}`, "x".repeat(60_000));
  await agent.pool.settle();
  await agent.ask("PUT /v1/shared/other", { body: { valueBase64: "/w==" } });
  const first = await agent.ask("GET /v1/shared?prefix=k");
  expect(first.body.entries[0]).toMatchObject({ key: "k100", writer: "b", time: expect.any(String) });
  const second = await agent.ask(`GET /v1/shared?prefix=k&after=${first.body.next}`);
  const keys = [...first.body.entries, ...second.body.entries].map(({ key }) => key);
  expect(keys).toEqual(Array.from({ length: 30 }, (_, i) => `k${100 + i}`));
  expect(second.body).not.toHaveProperty("next");
  expect(await agent.ask("GET /v1/shared?after=k100")).toMatchObject({ status: 400, body: { code: "BAD_REQUEST" } });
  expect(await agent.ask("GET /v1/shared/other")).toMatchObject({
    body: { key: "other", valueBase64: "/w==", writer: "a" },
  });
});

test("changes, and all keys again after an interruption", async () => {
  const { agent, b } = await pool();
  await using _ = agent;
  await b.shared.set("old", 1);
  await agent.pool.settle();
  const changes = agent.events("GET /v1/shared-changes?initial=true");
  const next = async () => (await changes.next()).value;
  expect(await next()).toMatchObject({ event: "set", data: { key: "old", value: 1, writer: "b" } });
  await b.shared.set("new", 2);
  await agent.pool.settle();
  await b.shared.delete("old");
  await agent.pool.settle();
  expect(await next()).toMatchObject({ event: "set", data: { key: "new", value: 2 } });
  expect(await next()).toMatchObject({ event: "delete", data: { key: "old", writer: "b" } });
  const again = agent.events("GET /v1/shared-changes", { headers: { "last-event-id": "0" } });
  expect((await again.next()).value).toMatchObject({ event: "missed" });
  expect((await again.next()).value).toMatchObject({ event: "set", data: { key: "new" } });

  await b.state.set("load", 3);
  await agent.pool.settle();
  await agent.node.state.set("load", 4);
  const own = agent.events("GET /v1/state-changes?member=a&initial=true");
  expect((await own.next()).value).toMatchObject({ event: "set", data: { member: "a", key: "load", value: 4 } });
});

test("the keys of a failed member are deleted in a stream, and missing in reads", async () => {
  const { agent } = await pool();
  await using _ = agent;
  await agent.pool.write("b", "load", 3);
  const changes = agent.events("GET /v1/state-changes?initial=true");
  expect((await changes.next()).value).toMatchObject({ event: "set", data: { member: "b", key: "load" } });
  await agent.pool.fail("b");
  expect((await changes.next()).value).toMatchObject({ event: "delete", data: { member: "b", key: "load" } });
  expect(await agent.ask("GET /v1/state/load?member=b")).toMatchObject({ status: 404, body: { code: "UNKNOWN_KEY" } });
  for (const route of ["GET /v1/state", "GET /v1/state?member=b"])
    expect(await agent.ask(route)).toEqual({ status: 200, body: { entries: [] } });
});

test("a client that is too slow for the changes receives all keys", async () => {
  const { agent, b } = await pool();
  await using _ = agent;
  const changes = agent.events("GET /v1/shared-changes?initial=true");
  await b.shared.set("a", 0);
  await agent.pool.settle();
  expect((await changes.next()).value).toMatchObject({ event: "set", data: { key: "a" } });
  // More than a watch keeps for its reader.
  for (let i = 1; i <= 3000; i++) await agent.node.shared.set("a", i);
  let wasMissed = false;
  for await (const { event, data } of changes) {
    if (event === "missed") wasMissed = true;
    if (data.value === 3000) break;
  }
  expect(wasMissed).toBe(true);
});

test("the stream of changes ends with the state of the node", async () => {
  const { agent } = await pool();
  await using _ = agent;
  const first = agent.events("GET /v1/shared-changes").next();
  await expect.poll(() => agent.pool.watchers).toBe(1);
  await agent.node.close();
  expect(await first).toMatchObject({ done: true });
});

test("replicated state that is off", async () => {
  await using agent = await HttpTest.start({ members: [{ name: "a", state: false }] });
  for (const route of ["GET /v1/shared", "GET /v1/state-changes", "GET /v1/counters", "GET /v1/channels/news"]) {
    expect(await agent.ask(route)).toMatchObject({ status: 501, body: { code: "UNSUPPORTED" } });
  }
});

test.each([
  ["PUT /v1/shared/k", { value: 1 }, 204],
  ["PUT /v1/state/k", { value: 1 }, 204],
  ["POST /v1/counters/k", {}, 200],
])("%s and its deletion wait for the other members", async (route, body, status) => {
  const { agent, b } = await pool();
  await using _ = agent;
  const isThere = () => b.shared.count() + b.state.of("a").count() + b.counters().length > 0;
  const deletion = route.replace(/^\w+/, "DELETE");
  expect([(await agent.ask(route, { body: { ...body, wait: true } })).status, isThere()]).toEqual([status, true]);
  expect([(await agent.ask(`${deletion}?wait=true`)).status, isThere()]).toEqual([status, false]);
  expect(await agent.ask(route, { body: { ...body, timeoutMs: 5 } })).toMatchObject({ status: 400 });
});

test("a change that a member does not confirm is answered with 504", async () => {
  const { agent } = await pool();
  await using _ = agent;
  agent.pool.silence("b");
  expect(await agent.ask("POST /v1/counters/k", { body: { wait: true, timeoutMs: 100 } })).toMatchObject({
    status: 504,
    body: { code: "TIMED_OUT", message: expect.stringContaining('"b" did not confirm it') },
  });
});
