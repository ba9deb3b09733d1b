/** The samples of docs/guides/rate-limit.md with the real libraries, on three servers, and a leave on real sockets. */

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import fastifyLimit from "@fastify/rate-limit";
import express from "express";
import { rateLimit as expressLimit } from "express-rate-limit";
import fastify, { type FastifyInstance } from "fastify";
import type { HearsayNode } from "hearsay";
import { type ExpressStore, expressStore, fastifyStore } from "hearsay/rate-limit";
import { afterEach, expect, onTestFinished, test } from "vitest";
import { Nodes, variants } from "../../../../node/src/testing/variants.ts";
import { keys } from "./testing/stores.ts";

const nodes = new Nodes(variants[0]!);
afterEach(() => nodes.close());
/** A busy machine must not cause local counts. */
const longTimeout = { timeoutMs: 30_000 };
const page = readFileSync(new URL("../../../../../docs/guides/rate-limit.md", import.meta.url), "utf8");
const samples = [...page.matchAll(/^```js\n(.*?)^```/gms)].map(([, code]) => code!.replaceAll(/^import .*/gm, ""));

/** Runs the sample with this index, and returns its `app`. `interop/programs/guides.full.alone.test.ts` runs the first sample. */
function runSample<App>(index: number, names: Record<string, unknown>): Promise<App> {
  const body = `return (async () => { ${samples[index]} return app; })()`;
  return new Function(...Object.keys(names), body)(...Object.values(names));
}

/** Sends a request, and returns its status. */
type Client = (method: "GET" | "POST", path: string) => Promise<number>;

async function withExpress(node: HearsayNode): Promise<Client> {
  const store = (_: HearsayNode, options?: object) => expressStore(node, { ...options, ...longTimeout });
  const app = express();
  await runSample(1, { app, node, rateLimit: expressLimit, expressStore: store });
  const server = app.use((_, response) => response.end()).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return (method, path) =>
    fetch(url + path, { method }).then((response) => response.text().then(() => response.status));
}

async function withFastify(node: HearsayNode): Promise<Client> {
  const names = {
    Fastify: fastify,
    node,
    rateLimit: fastifyLimit,
    fastifyStore: () => fastifyStore(node, longTimeout),
  };
  const app = await runSample<FastifyInstance>(2, names);
  return async (method, url) => (await app.inject({ method, url })).statusCode;
}

test.each([withExpress, withFastify])("five logins pass, whatever other requests came before (%o)", async (serve) => {
  const servers = await Promise.all((await nodes.pool(["a", "b"])).map(serve));
  for (let i = 0; i < 6; i++) await servers[i % 2]!("GET", "/");
  const statuses: number[] = [];
  for (let i = 0; i < 6; i++) statuses.push(await servers[i % 2]!("POST", "/login"));
  expect(statuses).toEqual([200, 200, 200, 200, 200, 429]);
});

test.each([withExpress, withFastify])("exactly 100 of 600 quick requests pass (%o)", async (serve) => {
  const servers = await Promise.all((await nodes.pool(["a", "b", "c"])).map(serve));
  const statuses: number[] = [];
  const client = async (_: unknown, i: number) => {
    for (let n = 0; n < 20; n++) statuses.push(await servers[i % 3]!("GET", "/"));
  };
  await Promise.all(Array.from({ length: 30 }, client));
  expect([200, 429].map((status) => statuses.filter((one) => one === status).length)).toEqual([100, 500]);
});

test("Fastify's routes count separately, and its penalties, reads and refunds work", async () => {
  const [a] = await nodes.pool(["a", "b"]);
  expressLimit({ store: expressStore(nodes.open[1]!) });
  const app = fastify();
  await app.register(fastifyLimit, { max: 1, timeWindow: 100_000, store: fastifyStore(a, longTimeout) });
  const limit = app.createRateLimit({ max: 5 });
  app.get("/one", { config: { rateLimit: { exponentialBackoff: true } } }, async () => "");
  app.get("/two", { config: { rateLimit: { continueExceeding: true } } }, async () => "");
  app.get("/own", async (request) => {
    const results = [
      await limit(request),
      await limit(request, { increment: false }),
      await limit(request, { refund: true }),
    ];
    return results.map((result) => (result.isAllowed ? -1 : result.remaining));
  });
  const waits: unknown[] = [];
  for (const path of ["/one", "/two"])
    for (let i = 0; i < 4; i++) waits.push((await app.inject(path)).headers["retry-after"]);
  expect(waits).toEqual([undefined, "100", "200", "400", undefined, "100", "100", "100"]);
  expect((await app.inject("/own")).json()).toEqual([4, 4, 5]);
});

test.for(variants)("a leave moves the counts, $where", async (variant, { skip }) => {
  skip(variant.missing);
  const own = new Nodes(variant);
  onTestFinished(() => own.close());
  const [a, b] = await own.pool(["a", "b"], () => ({ config: { suspicionMult: 30 } }));
  const { expressStore: open } = variant.isolate
    ? createRequire(import.meta.url)("../../../../../dist/rate-limit.cjs")
    : { expressStore };
  const [leaving, staying]: ExpressStore[] = [open(a, longTimeout), open(b, longTimeout)];
  await Promise.all(keys.map(leaving!.increment));
  await a.leave();
  const counts = await Promise.all(keys.map(staying!.increment));
  expect(counts.map(({ totalHits }) => totalHits)).toEqual(keys.map(() => 2));
});
