/** RPC calls, streams and connections leave no timer, and no listener on a signal: the caller's, or the session's own. */
import { getEventListeners } from "node:events";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { freePort, loopback } from "../../../../tests/loopback.ts";
import { TestHost } from "../../test/host.ts";
import { RpcClient } from "./client/client.ts";
import { RpcServer } from "./server.ts";

let host: TestHost;
let server: RpcServer;

beforeEach(async () => {
  host = await TestHost.start("a");
  server = await RpcServer.listen(host, { host: "127.0.0.1", port: 0 });
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
});
afterEach(async () => {
  vi.useRealTimers();
  await server.close();
});

const listeners = (signal: AbortSignal) => getEventListeners(signal, "abort").length;

/** The client has ended: nothing of it is left on either side. */
async function expectNothing(signal: AbortSignal): Promise<void> {
  await expect.poll(() => server.connections).toBe(0);
  expect([vi.getTimerCount(), listeners(signal)]).toEqual([0, 0]);
}

test("after calls and streams", async () => {
  const { signal } = new AbortController();
  const client = await RpcClient.connect({ host: "127.0.0.1", port: server.port, signal });
  await client.members({ signal });
  await client.event("deploy", "v2", { signal });
  await expect(client.join(["10.0.0.9"], { signal })).rejects.toMatchObject({ code: "REFUSED" });
  expect([vi.getTimerCount(), listeners(signal)]).toEqual([0, 0]);
  const stream = await client.stream("user", { signal });
  await client.event("deploy", "v2");
  for await (const _ of stream) break;
  expect(listeners(signal)).toBe(0);
  await client.stream("user", { signal });
  await client.leave({ signal });
  await client.close();
  await expectNothing(signal);
});

test("after an abort in the middle of a call", async () => {
  const controller = new AbortController();
  const { signal } = controller;
  const client = await RpcClient.connect({ host: "127.0.0.1", port: server.port });
  let open = () => {};
  host.gate = new Promise((resolve) => (open = resolve));
  const calls = [client.join(["10.0.0.9"], { signal }), client.members({ signal })];
  controller.abort();
  for (const call of calls) await expect(call).rejects.toMatchObject({ code: "ABORTED" });
  // The server sees that the client has gone when it has finished the request.
  open();
  await expectNothing(signal);
});

test("after a connection that was refused or aborted", async () => {
  const { signal } = new AbortController();
  const refused = RpcClient.connect({ host: loopback, port: await freePort(), signal });
  await expect(refused).rejects.toMatchObject({ code: "UNREACHABLE" });
  expect([vi.getTimerCount(), listeners(signal)]).toEqual([0, 0]);
  const controller = new AbortController();
  const connecting = RpcClient.connect({ host: "127.0.0.1", port: server.port, signal: controller.signal });
  controller.abort();
  await expect(connecting).rejects.toMatchObject({ code: "ABORTED" });
  await expectNothing(controller.signal);
});

test("after many commands of one client, in the server", async () => {
  const list = vi.spyOn(host.node.keys, "list");
  const client = await RpcClient.connect({ host: "127.0.0.1", port: server.port });
  await client.listKeys();
  const gone = list.mock.calls[0]![0]!.signal!;
  const before = listeners(gone);
  for (let i = 0; i < 3; i++) {
    await client.event("deploy", "v2");
    await client.listKeys();
  }
  expect([vi.getTimerCount(), listeners(gone)]).toEqual([0, before]);
  await client.close();
});

test("no time limit is longer than Node.js allows: such a timer would fire at once", async () => {
  const set = vi.spyOn(globalThis, "setTimeout");
  const client = await RpcClient.connect({ host: "127.0.0.1", port: server.port, timeoutMs: 1e12 });
  await client.members();
  host.node.join = async () => ({ contacted: 1, failures: [] });
  await client.join(Array(10_000).fill("x"));
  const limits = set.mock.calls.map(([, ms]) => ms!);
  set.mockRestore();
  expect(Math.max(...limits)).toBe(2 ** 31 - 1);
  await client.close();
});
