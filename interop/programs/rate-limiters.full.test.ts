/** Each tested version of the rate limiters answers with Hearsay's store, on two servers, as it does with its own store on one. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import { createRequire } from "node:module";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import express from "express";
import type { FastifyInstance } from "fastify";
import type { HearsayNode } from "hearsay";
import { expressStore, fastifyStore, nestStorage } from "hearsay/rate-limit";
import { afterEach, describe, expect, onTestFinished, test } from "vitest";
import { Nodes, variants } from "../../packages/node/src/testing/variants.ts";
import { findLimiters } from "../../scripts/peers.mjs";

const folder = findLimiters();
const fromProject = createRequire(import.meta.url);
const fromCache = createRequire(join(folder ?? "/", "package.json"));
const nodes = new Nodes(variants[0]!);
afterEach(() => nodes.close());
/** A busy machine must not cause local counts. */
const patient = { timeoutMs: 30_000 };
const timeWindow = 600_000;
const page = readFileSync(new URL("../../docs/guides/rate-limit.md", import.meta.url), "utf8");

/** Sends a request, and returns its status, the remaining requests, and the time until the reset in tens of minutes. */
type Client = (path: string, headers?: Record<string, string>) => Promise<string>;

async function clientOf(server: Server): Promise<Client> {
  onTestFinished(() => server.close().closeAllConnections());
  if (!server.listening) await once(server.listen(0, "127.0.0.1"), "listening");
  return async (path, headers = {}) => {
    const response = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`, { headers });
    await response.text();
    const {
      "retry-after": wait,
      "ratelimit-reset": reset,
      "x-ratelimit-reset": legacyReset,
    } = Object.fromEntries(response.headers);
    const seconds = wait ?? reset ?? legacyReset;
    const remaining = response.headers.get("x-ratelimit-remaining");
    return `${path} ${response.status} ${remaining} ${Math.round(Number(seconds) / 600)}`;
  };
}

/** @param serve without a node, it uses the limiter's own store */
async function compare(serve: (node?: HearsayNode) => Promise<Client>, requests: readonly Parameters<Client>[]) {
  const run = async (servers: Client[]) => {
    const answers: string[] = [];
    for (const request of requests)
      for (let i = 0; i < 5; i++) answers.push(await servers[i % servers.length]!(...request));
    return answers;
  };
  const expected = await run([await serve()]);
  expect(new Set(expected.map((answer) => answer.split(" ")[1]))).toContain("429");
  expect(await run(await Promise.all((await nodes.pool(["a", "b"])).map(serve)))).toEqual(expected);
}

describe.skipIf(folder === undefined)("rate limiters", () => {
  test.each([8, 9, 10, 11])("@fastify/rate-limit %i", async (version) => {
    const fastify = version < 10 ? fromCache("fastify-4") : fromProject("fastify");
    const plugin = version < 11 ? fromCache(`fastify-rate-limit-${version}`) : fromProject("@fastify/rate-limit");
    const routes = {
      "/function": { max: () => 3, continueExceeding: true },
      "/ban": { max: 1, ban: 1, timeWindow: "20 minutes" },
      "/backoff": { max: 2, exponentialBackoff: version >= 10 },
      "/window": { max: 2, timeWindow: version >= 10 ? () => 3 * timeWindow : timeWindow },
    };
    const limiters = [
      { max: 1 },
      { max: 3 },
      { max: 1, timeWindow: 2 * timeWindow },
      { max: 1, timeWindow: 2 * timeWindow },
    ];
    const serve = async (node?: HearsayNode) => {
      const app: FastifyInstance = fastify();
      const handler = async () => "";
      await app.register(plugin, { max: 2, timeWindow, ...(node && { store: fastifyStore(node, patient) }) });
      app.get("/global", handler);
      for (const [path, rateLimit] of Object.entries(routes)) app.get(path, { config: { rateLimit } }, handler);
      for (const version of ["1.0.0", "2.0.0"])
        app.get("/versions", { constraints: { version }, config: { rateLimit: { max: 3 } } }, handler);
      for (const [i, settings] of limiters.entries()) {
        app.get(`/hook-${i}`, { config: { rateLimit: false }, preHandler: app.rateLimit(settings) }, handler);
        const limit = app.createRateLimit?.(settings);
        app.get(`/created-${i}`, { config: { rateLimit: false } }, async (request, reply) => {
          const result = await limit?.(request);
          return reply.code(result?.isAllowed === false && result.isExceeded ? 429 : 200).send();
        });
      }
      await app.ready();
      return clientOf(app.server);
    };
    const paths = ["/global", ...Object.keys(routes), ...limiters.flatMap((_, i) => [`/hook-${i}`, `/created-${i}`])];
    await compare(serve, [
      ...paths.map((path): [string] => [path]),
      ["/versions", { "accept-version": "1.0.0" }],
      ["/versions", { "accept-version": "2.0.0" }],
    ]);
  });

  test.each([6, 7, 8])("express-rate-limit %i", async (version) => {
    const { rateLimit } = version < 8 ? fromCache(`express-rate-limit-${version}`) : fromProject("express-rate-limit");
    const serve = (node?: HearsayNode) => {
      const limiter = () =>
        rateLimit({
          windowMs: timeWindow,
          max: 3,
          standardHeaders: true,
          ...(node && { store: expressStore(node, patient) }),
        });
      const login = limiter();
      const app = express()
        .get("/search", limiter(), (_, response) => response.end())
        .get("/login", login, (_, response) => response.end())
        .get("/reset", async (request, response) => response.end(await login.resetKey(request.ip)));
      return clientOf(createServer(app));
    };
    await compare(serve, [["/search"], ["/login"], ["/reset"], ["/login"], ["/search"]]);
  });

  test.each([5, 6])("@nestjs/throttler %i", async (version) => {
    fromCache("reflect-metadata");
    const { Controller, Get, Module } = fromCache("@nestjs/common");
    const { APP_GUARD, NestFactory } = fromCache("@nestjs/core");
    const { Throttle, ThrottlerGuard, ThrottlerModule } = fromCache(`throttler-${version}`);
    const serve = async (node?: HearsayNode) => {
      class Routes {
        search() {}
        login() {}
      }
      class App {}
      const decorate = (name: keyof Routes, decorator: MethodDecorator) =>
        decorator(Routes.prototype, name, Object.getOwnPropertyDescriptor(Routes.prototype, name)!);
      for (const name of ["search", "login"] as const) decorate(name, Get(name));
      decorate("login", Throttle({ default: { limit: 1, blockDuration: 3 * timeWindow } }));
      Controller()(Routes);
      const throttlers = [{ ttl: timeWindow, limit: 3 }];
      const imports = [ThrottlerModule.forRoot({ throttlers, ...(node && { storage: nestStorage(node, patient) }) })];
      Module({ imports, controllers: [Routes], providers: [{ provide: APP_GUARD, useClass: ThrottlerGuard }] })(App);
      const app = await (await NestFactory.create(App, { logger: false, abortOnError: false })).init();
      onTestFinished(() => app.close());
      return clientOf(app.getHttpServer());
    };
    await compare(serve, [["/search"], ["/login"]]);
  });

  test("the manual's sample for NestJS makes a module", async () => {
    const sample = /^const throttler = .*/m.exec(page)![0];
    const run = new Function("ThrottlerModule", "nestStorage", "node", `${sample} return throttler;`);
    const { ThrottlerModule } = fromCache("throttler-6");
    expect(run(ThrottlerModule, nestStorage, await nodes.start("a")).module).toBe(ThrottlerModule);
  });

  test("the manual names the tested versions", () => {
    const { dependencies } = fromCache("./package.json") as { dependencies: Record<string, string> };
    for (const [name, range] of Object.entries(dependencies))
      if (/limit|throttler/.test(name)) expect(page).toContain(/[\d.]+$/.exec(range)![0]);
  });
});
