/** The limits for clients that send slowly, or nothing, as Node.js applies them. */
import http from "node:http";
import { syncBuiltinESMExports } from "node:module";
import net from "node:net";
import { afterEach, expect, test, vi } from "vitest";
import { TestHost } from "../../test/host.ts";
import { RpcServer } from "../rpc/server.ts";
import { HttpServer } from "./server.ts";

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

const host = () => TestHost.start("a");

test("HTTP", async () => {
  const create = vi.spyOn(http, "createServer");
  syncBuiltinESMExports();
  await using _ = await HttpServer.listen(await host(), { host: "127.0.0.1", port: 0, token: "sesame" });
  const [options] = create.mock.calls[0] as unknown as [object];
  expect(options).toMatchObject({ maxHeaderSize: 65_536, headersTimeout: 10_000, requestTimeout: 30_000 });
  // Node.js applies both time limits only in this interval.
  expect(options).toMatchObject({ connectionsCheckingInterval: 1000 });
  expect(create.mock.results[0]!.value).toMatchObject({ timeout: 60_000, maxConnections: 1664 + 128 });
});

test("RPC", async () => {
  const create = vi.spyOn(net, "createServer");
  syncBuiltinESMExports();
  await using _ = await RpcServer.listen(await host(), { host: "127.0.0.1", port: 0 });
  const [options] = create.mock.calls[0] as unknown as [object];
  expect(options).toMatchObject({ keepAlive: true, keepAliveInitialDelay: 15_000, noDelay: true, allowHalfOpen: true });
  expect(create.mock.results[0]!.value).toMatchObject({ maxConnections: 256 });
});

test.each([
  ["HTTP", http, "cannot accept HTTP clients: accept EMFILE", { condition: "http-failed" }],
  ["RPC", net, "cannot accept RPC clients: accept EMFILE", { condition: "clients-failed", component: "agent.ipc" }],
] as const)(
  "%s: clients that cannot be accepted are an error in the log, and the server goes on",
  async (_, from, ...line) => {
    const create = vi.spyOn(from as typeof net, "createServer");
    syncBuiltinESMExports();
    const agent = await host();
    const errors: unknown[] = [];
    agent.log.error = (fields, message) => void errors.push([message, fields]);
    const at = { host: "127.0.0.1", port: 0, token: "sesame" };
    await using _server = await (from === http ? HttpServer : RpcServer).listen(agent, at);
    (create.mock.results[0]!.value as net.Server).emit("error", new Error("accept EMFILE"));
    expect(errors).toEqual([line]);
  },
);
