/** Replicated state, counters, aggregates and channels over HTTP. */

import { NodeError } from "@hearsay/node";
import { expect, test, vi } from "vitest";
import { changeMessages } from "../../../../agent/test/examples.ts";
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

test("counters", async () => {
  const { agent, b } = await pool();
  await using _ = agent;
  await b.counter("visits").add(5);
  await agent.pool.settle();
  expect(await agent.ask("POST /v1/counters/visits")).toEqual({
    status: 200,
    body: { name: "visits", value: "6", own: "1" },
  });
  await agent.ask("POST /v1/counters/visits", { body: { amount: -2 } });
  expect(await agent.ask("GET /v1/counters")).toEqual({
    status: 200,
    body: { counters: [{ name: "visits", value: "4", own: "-1" }] },
  });
  const full = "stateFile lacks what was counted: the disk is full; it counts all the same, so do not repeat it";
  const counter = agent.node.counter("visits");
  const add = () => Promise.reject(new NodeError("STATE_FILE", full));
  const failing = { name: "visits", value: () => counter.value(), contribution: () => counter.contribution(), add };
  const spy = vi.spyOn(agent.node, "counter").mockReturnValue(failing as unknown as typeof counter);
  expect(await agent.ask("POST /v1/counters/visits")).toMatchObject({ status: 200, body: { unsaved: full } });
  failing.add = () => Promise.reject(new NodeError("COUNTER_OVERFLOW", "too large"));
  expect(await agent.ask("POST /v1/counters/visits")).toMatchObject({
    status: 409,
    body: { code: "COUNTER_OVERFLOW" },
  });
  spy.mockRestore();
  expect(await agent.ask("GET /v1/counters/none")).toMatchObject({ body: { value: "0" } });
  expect(await agent.ask("POST /v1/counters/visits", { body: { amount: 0.5 } })).toMatchObject({ status: 400 });
  expect(await agent.ask("DELETE /v1/counters/visits")).toMatchObject({ status: 204 });
  expect(await agent.ask("DELETE /v1/counters/visits")).toMatchObject({
    status: 404,
    body: { code: "UNKNOWN_COUNTER" },
  });
});

test("aggregates", async () => {
  const { agent, b } = await pool();
  await using _ = agent;
  b.aggregate("load", () => 3, { roundMs: 100 });
  expect(await agent.ask("PUT /v1/aggregates/load", { body: { value: 1, roundMs: 100 } })).toMatchObject({
    status: 204,
  });
  await agent.pool.world.advance("30s");
  expect(await agent.ask("GET /v1/aggregates/load")).toMatchObject({
    status: 200,
    body: { name: "load", value: 1, reading: { count: expect.closeTo(2, 0), mean: expect.closeTo(2) } },
  });
  expect(await agent.ask("GET /v1/aggregates")).toMatchObject({ body: { aggregates: [{ name: "load" }] } });
  expect(await agent.ask("DELETE /v1/aggregates/load")).toMatchObject({ status: 204 });
  for (const route of ["GET /v1/aggregates/load", "DELETE /v1/aggregates/load"]) {
    expect(await agent.ask(route)).toMatchObject({ status: 404, body: { code: "UNKNOWN_AGGREGATE" } });
  }
});

test("channels, and a subscription that continues", async () => {
  const { agent } = await pool();
  await using _ = agent;
  const publish = (value: unknown) => agent.ask("POST /v1/channels/news", { body: { value } });
  const messages = agent.events("GET /v1/channels/news");
  const first = messages.next();
  await expect.poll(() => agent.pool.subscribed).toEqual(["news"]);
  expect(await publish("one")).toMatchObject({ status: 204 });
  const { value: one } = await first;
  expect(one).toMatchObject({ event: "message", data: { from: "a", seq: 1, value: "one" } });
  await publish("two");
  const again = agent.events("GET /v1/channels/news", { headers: { "last-event-id": one!.id! } });
  expect((await again.next()).value).toMatchObject({ data: { seq: 2, value: "two" } });
  expect(await agent.ask("GET /v1/channels/news?after=x")).toMatchObject({ status: 400 });
});

test("a subscription ends with its client, and names missed messages and restarts", async () => {
  const { agent, b } = await pool();
  await using _ = agent;
  changeMessages(agent.node, "b", { seq: 8, missed: 7, restarted: true });
  const gone = new AbortController();
  const messages = agent.events("GET /v1/channels/news", { signal: gone.signal });
  const first = messages.next();
  await expect.poll(() => agent.pool.subscribed).toEqual(["news"]);
  await b.channel("news").publish(1);
  expect((await first).value).toMatchObject({
    event: "missed",
    data: { reason: "7 messages of b: no member keeps them" },
  });
  expect((await messages.next()).value.data).toEqual({ from: "b", seq: 8, value: 1, restarted: true });
  const end = messages.next().catch(() => {});
  gone.abort();
  await end;
  await expect.poll(() => agent.pool.subscribed).toEqual([]);
});

test("the stream of changes ends with the state of the node", async () => {
  const { agent } = await pool();
  await using _ = agent;
  const first = agent.events("GET /v1/shared-changes").next();
  await expect.poll(() => agent.pool.watchers).toBe(1);
  await agent.node.close();
  expect(await first).toMatchObject({ done: true });
});

test("a subscription continues although many members have published", async () => {
  const { agent } = await pool();
  await using _ = agent;
  // A pool of 800 members would take too long.
  const { channel } = agent.node;
  const sent = Array.from({ length: 800 }, (_, i) => ({ from: `member-${i}`, seq: 1, value: i, missed: 0 }));
  const position: Record<string, number[]> = {};
  async function* many() {
    for (const message of sent) {
      position[message.from] = [Date.now(), 1, 1];
      yield message;
    }
  }
  agent.node.channel = () =>
    ({ subscribe: () => Object.assign(many(), { position, ready: Promise.resolve(), close() {} }) }) as never;
  const messages = agent.events("GET /v1/channels/news");
  const first = messages.next();
  let { value: message } = await first;
  let last = message!.id!;
  let [content, longIds] = [0, 0];
  while (message!.data.value !== 799) {
    ({ value: message } = await messages.next());
    last = message!.id ?? last;
    content += JSON.stringify(message!.data).length;
    if (message!.id && last.length > 2048) longIds += last.length;
  }
  // Long ids take at most half of the stream, but for the latest.
  expect(longIds).toBeLessThan(content + 2 * last.length);
  // More than Node.js allows for headers by default.
  expect(last.length).toBeGreaterThan(16_384);
  agent.node.channel = channel;
  const again = agent.events("GET /v1/channels/news", { headers: { "last-event-id": last } }).next();
  await expect.poll(() => agent.pool.subscribed).toEqual(["news"]);
  await agent.node.channel("news").publish("new");
  expect((await again).value).toMatchObject({ data: { value: "new" } });
});

test("replicated state that is off", async () => {
  await using agent = await HttpTest.start({ members: [{ name: "a", state: false }] });
  for (const route of ["GET /v1/shared", "GET /v1/state-changes", "GET /v1/counters", "GET /v1/channels/news"]) {
    expect(await agent.ask(route)).toMatchObject({ status: 501, body: { code: "UNSUPPORTED" } });
  }
});
