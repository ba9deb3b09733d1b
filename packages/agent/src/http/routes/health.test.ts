/** `/livez`, `/readyz` and `/v1/health`. */

import { afterEach, beforeEach, expect, test } from "vitest";
import { TestHost } from "../../../test/host.ts";
import { HttpServer } from "../server.ts";

let host: TestHost;
let server: HttpServer;
beforeEach(async () => {
  host = await TestHost.start("a", { name: "b", hasFailed: "power cut" });
  server = await HttpServer.listen(host, { host: "127.0.0.1", port: 0, token: "sesame" });
});
afterEach(() => server.close());

async function get(path: string, headers: Record<string, string> = {}): Promise<readonly [number, unknown]> {
  const response = await fetch(`${server.url}${path}`, { headers });
  return [response.status, await response.json()];
}

const refusal = (code: string, state: string, reason: string, ...others: readonly string[]) => ({
  code,
  message: `the agent is ${state}: ${reason}`,
  reasons: [reason, ...others],
});

test("probes need no token, and name only the codes of the reasons", async () => {
  const isolated = { live: true, ready: true, reasons: ["isolated"] };
  expect(await get("/livez")).toEqual([200, isolated]);
  expect(await get("/readyz")).toEqual([200, isolated]);
  expect(await get("/readyz?connected=true")).toEqual([503, refusal("NOT_READY", "not ready", "isolated")]);
});

test("an agent that leaves is live, one that has failed is not", async () => {
  await host.node.leave();
  expect(await get("/livez")).toMatchObject([200, { ready: false }]);
  expect(await get("/readyz")).toEqual([503, refusal("NOT_READY", "not ready", "leaving", "isolated")]);
  host.watch.onFailure("secret");
  expect(await get("/livez")).toEqual([503, refusal("NOT_LIVE", "not live", "failed")]);
  expect(await get("/readyz")).toEqual([503, refusal("NOT_LIVE", "not live", "failed")]);
});

test("the messages need the token", async () => {
  expect(await get("/v1/health")).toMatchObject([401, { code: "TOKEN_MISSING" }]);
  expect(await get("/v1/health", { authorization: "Bearer sesame" })).toEqual([
    200,
    {
      live: true,
      ready: true,
      reasons: [{ code: "isolated", severity: "warning", message: expect.stringContaining("(1 failed)") }],
    },
  ]);
});

test("the configuration in force has no secrets", async () => {
  host.config = { ...host.config, nodeName: "a", httpToken: "sesame", tags: { role: "db" } };
  const [status, config] = await get("/v1/config", { authorization: "Bearer sesame" });
  expect(status).toBe(200);
  expect(config).toMatchObject({
    node_name: "a",
    profile: "lan",
    http_token: "[removed]",
    tags: { role: "[removed]" },
  });
});
