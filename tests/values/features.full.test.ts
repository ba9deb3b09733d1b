/** Keys, channels, requests and the cache treat values alike: each arrives equal, or the call rejects. The isolated nodes come from `testing/variants`. */

import { deepStrictEqual } from "node:assert";
import { once } from "node:events";
import { connect, createServer } from "node:http2";
import type { AddressInfo } from "node:net";
import { inspect } from "node:util";
import fc from "fast-check";
import type { HearsayNode } from "hearsay";
import { createCache } from "hearsay/cache";
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";
import { Nodes, variants } from "../../packages/node/src/testing/variants.ts";
import { carried, refused } from "./generated.ts";

/** Sends a value from one member to the other, and resolves to the value that has arrived. */
type Route = (value: never) => Promise<unknown>;

async function routesBetween(a: HearsayNode, b: HearsayNode): Promise<Record<string, Route>> {
  const writer = createCache(a, { name: "values", maxBytes: 0 });
  const reader = createCache(b, { name: "values", maxBytes: 10_000_000 });
  const messages = b.channel("values").subscribe();
  const own = b.state.watch()[Symbol.asyncIterator]();
  const shared = b.shared.watch()[Symbol.asyncIterator]();
  let handled: unknown;
  b.handle("take", (value) => void (handled = value));
  b.handle("give", () => handled);
  await messages.ready;
  let count = 0;
  return {
    "own key": (value) => a.state.set(`k${count++}`, value).then(async () => (await own.next()).value.after),
    "shared key": (value) => a.shared.set(`k${count++}`, value).then(async () => (await shared.next()).value.after),
    async channel(value) {
      await a.channel("values").publish(value);
      return (await messages.next()).value.value;
    },
    request: (value) => a.request(b.name, "take", value).then(() => handled),
    "ring request": (value) =>
      a
        .ring({ role: "b" })
        .request("key", "take", value)
        .then(() => handled),
    reply(value) {
      handled = value;
      return a.request(b.name, "give").catch((error) => Promise.reject(error.cause));
    },
    "cache.fetch": (value) => writer.fetch(`k${count++}`, () => value),
    "cache.set": (value) => writer.set("key", value).then(() => reader.get("key")),
  };
}

type Send = (route: Route, value: unknown) => Promise<unknown>;

async function checkGenerated(routes: Record<string, Route>, send: Send, numRuns: number): Promise<void> {
  const arrives = fc.asyncProperty(carried, async (value) => {
    for (const route of Object.values(routes)) deepStrictEqual(await send(route, value), value);
  });
  await fc.assert(arrives, { numRuns });
  const rejects = fc.asyncProperty(refused, async (value) => {
    for (const [name, route] of Object.entries(routes))
      await expect(send(route, value), name).rejects.toMatchObject({ code: "BAD_VALUE" });
  });
  await fc.assert(rejects, { numRuns });
}

async function inTestPool() {
  const pool = await createTestPool({ nodes: [{}, { tags: { role: "b" } }] });
  onTestFinished(() => pool.close());
  const routes = await pool.until(routesBetween(pool.nodes[0]!, pool.nodes[1]!));
  await pool.advance("3s");
  const send: Send = (route, value) => pool.until(route(value as never));
  /** The value or the error's code, by route. */
  async function outcomes(value: unknown) {
    const found: Record<string, unknown> = {};
    for (const [name, route] of Object.entries(routes))
      found[name] = await send(route, value).catch(({ code }) => code);
    return found;
  }
  const everywhere = (outcome: unknown) => Object.fromEntries(Object.keys(routes).map((name) => [name, outcome]));
  return { routes, send, outcomes, everywhere };
}

test("generated values arrive equal, or are refused", async () => {
  const { routes, send } = await inTestPool();
  await checkGenerated(routes, send, 100);
});

const isolated = variants.find(({ isolate }) => isolate)!;

test.skipIf(isolated.missing)("generated values arrive equal, or are refused, with isolate", async () => {
  const nodes = new Nodes(isolated);
  onTestFinished(() => nodes.close());
  const [a, b] = await nodes.pool(["a", "b"], (role) => ({ tags: { role } }));
  const routes = await routesBetween(a, b);
  await expect.poll(() => routes["cache.set"]!(1 as never), { timeout: 20_000 }).toBe(1);
  await checkGenerated(routes, (route, value) => route(value as never), 30);
});

test("the exceptions: toJSON decides first, and only keys refuse an instance", async () => {
  const { outcomes, everywhere } = await inTestPool();
  class Users extends Array {
    toJSON = () => "users";
  }
  class Settings extends Map {
    toJSON = () => new Set(["settings"]);
  }
  class Day extends Date {
    override toJSON() {
      return "day";
    }
  }
  const converted = [Users.of(1), new Settings(), new Day(), new URL("file:///a"), { toJSON: () => new Date(0) }];
  const results = ["users", new Set(["settings"]), "day", "file:///a", new Date(0)];
  expect(await outcomes(converted)).toStrictEqual(everywhere(results));

  class Row {
    at = new Date(0);
    save = () => {};
  }
  const keys = { "own key": "BAD_VALUE", "shared key": "BAD_VALUE" };
  expect(await outcomes([new Row()])).toStrictEqual({ ...everywhere([{ at: new Date(0) }]), ...keys });
});

test("a toJSON of all bigints changes no value", async () => {
  const { outcomes, everywhere } = await inTestPool();
  const prototype = BigInt.prototype as { toJSON?: (this: bigint) => number };
  prototype.toJSON = function () {
    return Number(this);
  };
  onTestFinished(() => void delete prototype.toJSON);
  const id = 1234567890123456789n;
  for (const value of [id, { id, ids: [id], byId: new Map([[id, new Set([id])]]) }])
    deepStrictEqual(await outcomes(value), everywhere(value));
});

test("a row with a hook for console.log arrives, unless another symbol key holds data", async () => {
  const { outcomes, everywhere } = await inTestPool();
  // Prisma makes a row with computed fields in this way.
  const rowOf = (fields: object) => new Proxy({ ...fields, [inspect.custom]: () => "row" }, {});
  for (const fields of [{ id: 1 }, { id: 1, at: new Date(0) }])
    expect(await outcomes([rowOf(fields)])).toStrictEqual(everywhere([fields]));
  for (const symbol of [Symbol.for("or"), Symbol("sensitiveHeaders")])
    expect(await outcomes(rowOf({ [symbol]: [1] }))).toStrictEqual(everywhere("BAD_VALUE"));
});

test("the headers of an HTTP/2 request arrive", async () => {
  const server = createServer((_, response) => response.end()).listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  onTestFinished(() => client.close(() => server.close()));
  client.request({ cookie: "user=1" }).resume();
  const [{ headers }] = await once(server, "request");
  const { outcomes, everywhere } = await inTestPool();
  const fields = Object.fromEntries(Object.entries(headers));
  for (const value of [headers, { ...headers }]) expect(await outcomes(value)).toStrictEqual(everywhere(fields));
});

test("a Uint8Array arrives as a Buffer, and a property that is undefined is omitted", async () => {
  const { outcomes, everywhere } = await inTestPool();
  expect(await outcomes(Uint8Array.of(7))).toStrictEqual(everywhere(Buffer.of(7)));
  expect(await outcomes({ a: Uint8Array.of(7), b: undefined })).toStrictEqual(everywhere({ a: Buffer.of(7) }));
});

test("a value that is small in memory and huge as JSON is refused", async () => {
  const { outcomes, everywhere } = await inTestPool();
  let graph: unknown = "x".repeat(1000);
  for (let i = 0; i < 30; i++) graph = { left: graph, right: graph };
  for (const value of [graph, new Array(2 ** 32 - 1)])
    expect(await outcomes(value)).toStrictEqual(everywhere("VALUE_TOO_LARGE"));
});
