/** Headers of requests, and the tracing channels of requests and messages: docs/production/tracing.md. */
import { tracingChannel } from "node:diagnostics_channel";
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";

async function setUp() {
  const pool = await createTestPool(2);
  onTestFinished(() => pool.close());
  for (const node of pool.nodes) node.handle("headers", (_, { headers }) => headers);
  return { pool, a: pool.nodes[0]!, b: pool.nodes[1]! };
}

function onStart(name: string, listener: (message: { headers: Record<string, unknown> }) => void) {
  const { start } = tracingChannel(`hearsay:${name}`);
  start.subscribe(listener as never);
  onTestFinished(() => start.unsubscribe(listener as never));
}

test("headers reach the handler of a member, of the node itself, and of a key's owner", async () => {
  const { pool, a, b } = await setUp();
  const options = { headers: { tenant: "é", ["__proto__"]: "text" } };
  const calls = [
    a.request(b.name, "headers", 0, options),
    a.request(a.name, "headers", 0, options),
    a.ring().request("key", "headers", 0, options),
  ];
  for (const headers of await pool.until(Promise.all(calls)))
    expect(Object.entries(headers as object)).toEqual(Object.entries(options.headers));
  expect(await pool.until(a.request(b.name, "headers"))).toEqual({});
});

test.each([null, "text", ["text"], new Map(), { n: 1 }, { long: "é".repeat(512) }])(
  "the headers %j are refused, with and without a tracer",
  async (headers) => {
    const { a, b } = await setUp();
    for (const isTraced of [false, true]) {
      if (isTraced) onStart("request", () => {});
      await expect(a.request(b.name, "headers", 0, { headers: headers as never })).rejects.toMatchObject({
        code: "BAD_OPTION",
        option: "headers",
      });
    }
  },
);

test("a tracer sees each call once, under the program's names, and adds headers", async () => {
  const { pool, a, b } = await setUp();
  const seen: object[] = [];
  onStart("request", ({ headers }) => Object.assign(headers, { traceparent: "00" }));
  for (const name of ["request", "handler", "publish", "delivery"])
    onStart(name, (message) => seen.push({ on: name, ...message }));
  const [node, name, headers] = [a.name, "headers", { tenant: "x", traceparent: "00" }];
  const options = { headers: Object.freeze({ tenant: "x" }) };
  await pool.until(a.request(b.name, name, 0, options));
  await pool.until(a.ring().request("key", name, 0, options));
  const messages = b.channel("news").subscribe();
  await pool.until(messages.ready);
  await pool.until(Promise.all([a.channel("news").publish(1), messages.next()]));
  expect(seen).toEqual([
    { on: "request", node, member: b.name, name, headers },
    { on: "handler", node: b.name, from: node, name, headers },
    { on: "request", node, key: "key", name, headers },
    { on: "handler", node: a.ring().owner("key")!.name, from: node, name, headers },
    { on: "publish", node, channel: "news" },
    { on: "delivery", node: b.name, channel: "news", from: node, seq: 1, missed: 0 },
  ]);
});

test("a request goes without a tracer's headers that are too long", async () => {
  const { pool, a, b } = await setUp();
  onStart("request", ({ headers }) => Object.assign(headers, { baggage: "x".repeat(2000) }));
  expect(await pool.until(a.request(b.name, "headers", 0, { headers: { tenant: "x" } }))).toEqual({ tenant: "x" });
});
