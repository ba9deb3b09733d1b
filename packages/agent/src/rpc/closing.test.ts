/** Clients that do not close their connection, or do not read, do not delay the end of the server for long. */

import type { HearsayNode } from "hearsay";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { TestHost } from "../../test/host.ts";
import { memberRecord, showMembers } from "../../test/members.ts";
import { Peer, request } from "../../test/peer.ts";
import { AgentPool } from "../../test/pool.ts";
import { RpcServer } from "./server.ts";

let pool: AgentPool;
let node: HearsayNode;
let server: RpcServer;
let peer: Peer;
beforeEach(async () => {
  pool = await AgentPool.start("a");
  node = pool.node;
  server = await RpcServer.listen(new TestHost(pool), { host: "127.0.0.1", port: 0 });
  peer = await Peer.greeted(server.port);
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
});
afterEach(async () => {
  vi.useRealTimers();
  peer.socket.destroy();
  await server.close();
});

/** The server has set its time limit. */
const limited = () => expect.poll(() => vi.getTimerCount()).toBe(1);
const soon = <T>(value: T) => new Promise<T>((resolve) => setImmediate(() => setImmediate(resolve, value)));

test("after a leave, the client has a second to close the connection", async () => {
  expect(await peer.send(request("leave", 1)).header()).toEqual({ seq: 1, error: "" });
  const rest = peer.next();
  await limited();
  vi.advanceTimersByTime(999);
  expect(await Promise.race([rest, soon("open")])).toBe("open");
  vi.advanceTimersByTime(1);
  expect(await rest).toBe("closed");
});

test("a refused client that keeps its side open is disconnected after 2 s", async () => {
  expect(await peer.send(request("nonesuch", 1)).header()).toEqual({ seq: 1, error: "Unsupported command" });
  await limited();
  vi.advanceTimersByTime(1999);
  await soon(undefined);
  expect(server.connections).toBe(1);
  vi.advanceTimersByTime(1);
  await expect.poll(() => server.connections).toBe(0);
});

test("idle clients, and open streams and queries, do not delay the end of the server", async () => {
  pool.queryMs = 0;
  peer.send(request("stream", 1), { Type: "user" }, request("query", 2), { Name: "load" });
  for (const seq of [1, 2]) expect(await peer.header()).toEqual({ seq, error: "" });
  // The time after which the server would cut connections does not come.
  await server.close();
  expect(pool.queries[0]!.isClosed).toBe(true);
});

test("the server waits 2 s for a client that does not read its last answer", async () => {
  showMembers(node, [memberRecord("a", { tags: { text: "x".repeat(16 * 1024 * 1024) } })]);
  const members = vi.spyOn(node, "members");
  peer.socket.pause();
  peer.send(request("members", 1));
  await expect.poll(() => members.mock.calls.length).toBe(1);
  await soon(undefined);
  const closed = server.close().then(() => "closed");
  await limited();
  vi.advanceTimersByTime(1999);
  expect(await Promise.race([closed, soon("open")])).toBe("open");
  vi.advanceTimersByTime(1);
  expect(await closed).toBe("closed");
});
