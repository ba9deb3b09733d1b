/** Limits of the RPC server: no client can use unlimited memory or delay other clients. */
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { connect, createServer, type Server, type Socket } from "node:net";
import type { MsgpackInput } from "@hearsay/wire";
import type { HearsayNode } from "hearsay";
import { afterEach, beforeEach, expect, test } from "vitest";
import { needsLinux } from "../../../../tests/needs.ts";
import { TestHost } from "../../test/host.ts";
import { memberRecord, showMembers } from "../../test/members.ts";
import { Peer, request } from "../../test/peer.ts";
import { encode } from "./messages/messages.ts";
import { RpcServer } from "./server.ts";
import { BackpressureWriter } from "./streams/backpressure-writer.ts";
import { OpenQueries } from "./streams/open-queries.ts";

let node: HearsayNode;
let host: TestHost;
let server: RpcServer;
const peers: Peer[] = [];

beforeEach(async () => {
  host = await TestHost.start("a");
  node = host.node;
  server = await RpcServer.listen(host, { host: "127.0.0.1", port: 0 });
});
afterEach(async () => {
  for (const peer of peers.splice(0)) peer.socket.destroy();
  await server.close();
});

async function connected(): Promise<Peer> {
  const peer = await Peer.greeted(server.port);
  peers.push(peer);
  return peer;
}

/** Memory outside the heap, which contains all data waiting to be sent: bytes. */
const buffered = (): number => process.memoryUsage().arrayBuffers;

test("200 clients at once, each with a stream, a query, an event and the members", async () => {
  host.pool.answer("a", "load", "0.42");
  const clients = await Promise.all(Array.from({ length: 200 }, connected));
  for (const client of clients) client.send(request("stream", 1), { Type: "user:go" });
  for (const client of clients) expect(await client.header()).toEqual({ seq: 1, error: "" });
  for (const client of clients) {
    client.send(request("query", 2), { Name: "load", RequestAck: true }, request("members", 3));
  }
  await Promise.all(
    clients.map(async (client) => {
      const seen: unknown[] = [];
      while (!seen.includes("done") || !seen.includes("members")) {
        const value = await client.next();
        if (!(value instanceof Map)) throw new Error(String(value));
        if (value.has("Type")) seen.push(value.get("Type"));
        if (value.has("Members")) seen.push("members");
      }
      expect(seen.sort()).toEqual(["ack", "done", "members", "response"]);
    }),
  );
  expect(server.connections).toBe(200);
  clients[0]!.send(request("event", 4), { Name: "go" });
  for (const client of clients.slice(1)) expect(await client.record()).toMatchObject({ seq: 1, Name: "go" });
  for (const client of clients) client.socket.destroy();
  await expect.poll(() => server.connections).toBe(0);
  await server.close();
  // The listener that answers the queries stays.
  expect([node.listenerCount("user-event"), node.listenerCount("query")]).toEqual([0, 1]);
});

test("a client with the maximum number of streams that never reads", async () => {
  const lazy = await connected();
  for (let i = 1; i <= 64; i++) lazy.send(request("stream", i), { Type: "*" });
  for (let i = 1; i <= 64; i++) await lazy.header();
  const keen = await connected();
  keen.send(request("stream", 1), { Type: "*" });
  await keen.header();
  lazy.socket.pause();
  const before = buffered();
  const tags = { big: "x".repeat(30_000) };
  for (let i = 0; i < 600; i++) {
    host.tell({ kind: "member-update", members: [memberRecord(`m${i}`, { tags })] });
    expect(await keen.record()).toMatchObject({ seq: 1, Event: "member-update" });
  }
  // All records together would have 1.1 GB.
  expect(buffered() - before).toBeLessThan(64 * 1024 * 1024);
  expect(host.logged.filter((line) => line.includes("too slowly; dropping records")).length).toBeGreaterThan(0);
});

test("a client that sends requests and never reads: the requests wait in its own connection", async () => {
  showMembers(node, [
    node.local(),
    ...Array.from({ length: 500 }, (_, i) => memberRecord(`m${i}`, { tags: { k: "x".repeat(400) } })),
  ]);
  const lazy = await connected();
  lazy.socket.pause();
  const before = buffered();
  const many: MsgpackInput[] = Array.from({ length: 2000 }, (_, i) => request("members", i));
  lazy.send(...many);
  const other = await connected();
  for (let i = 0; i < 20; i++) {
    other.send(request("members", i));
    expect(await other.header()).toEqual({ seq: i, error: "" });
    await other.next();
  }
  // All answers together would have 600 MB.
  expect(buffered() - before).toBeLessThan(64 * 1024 * 1024);
});

test("slow requests sent together by a client do not block other clients", async () => {
  const eager = await connected();
  const other = await connected();
  let asked = 0;
  const members = node.members.bind(node);
  node.members = () => {
    asked++;
    const until = performance.now() + 2;
    while (performance.now() < until);
    return members();
  };
  // All requests in one packet, with enough space for their answers.
  eager.send(...Array.from({ length: 500 }, (_, i) => request("members", i)));
  await expect.poll(() => asked, { interval: 1 }).toBeGreaterThan(0);
  other.send(request("stats", 1));
  expect(await other.header()).toEqual({ seq: 1, error: "" });
  expect(asked).toBeLessThan(100);
});

test("a client without the token that sends unknown commands and never reads", async () => {
  await server.close();
  server = await RpcServer.listen(host, { host: "127.0.0.1", port: 0, token: "sesame" });
  const lazy = await connected();
  lazy.socket.pause();
  let sent = 0;
  const flood = encode(...Array.from({ length: 20_000 }, (_, i) => request("x", i)));
  // Until the server stops reading. Further requests wait in the client's own connection.
  while (sent < 40 && lazy.socket.writableLength < 4 * flood.length) {
    lazy.socket.write(flood);
    sent++;
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  expect(sent).toBeLessThan(40);
});

test("members filtered by more patterns than any member has tags", async () => {
  const peer = await connected();
  const tags = Object.fromEntries(Array.from({ length: 18_000 }, (_, i) => [i.toString(36), "a{999}"]));
  const began = process.cpuUsage();
  peer.send(request("members-filtered", 1), { Tags: tags, Status: "", Name: "" });
  expect(await peer.next()).toBe("closed");
  // Evaluating them all would take ten seconds and half a gigabyte.
  expect(process.cpuUsage(began).user / 1000).toBeLessThan(2000);
});

test("log lines quote only the beginning of a refused request", async () => {
  const peer = await connected();
  peer.send(request("members-filtered", 1), { Name: `(${"x".repeat(200_000)}` });
  expect(await peer.next()).toBe("closed");
  expect(host.logged.at(-1)).toMatch(/filter contains an invalid pattern: \(xxx/);
  expect(host.logged.at(-1)!.length).toBeLessThan(500);
});

test("a client whose machine has died is noticed: its connection is probed", needsLinux("/proc/net/tcp"), async () => {
  const { socket } = await connected();
  const port = (value: number) => value.toString(16).toUpperCase().padStart(4, "0");
  // Local and remote address, state, queues, then the active timer: 02 is keepalive.
  const row = new RegExp(`:${port(server.port)} \\w+:${port(socket.localPort!)} \\w+ \\S+ (\\w\\w):`);
  await expect.poll(async () => row.exec(await readFile("/proc/net/tcp", "utf8"))?.[1]).toBe("02");
});

test("a huge value is refused as soon as its length arrives", async () => {
  const peer = await connected();
  const before = buffered();
  peer.send(request("event", 1));
  // A map with one field, whose value has 4 GB.
  peer.socket.write(Uint8Array.of(0x81, 0xa7, ...Buffer.from("Payload"), 0xc6, 0xff, 0xff, 0xff, 0xff));
  expect(await peer.next()).toBe("closed");
  expect(buffered() - before).toBeLessThan(1024 * 1024);
});

test("a client that does not read the answers to its query is disconnected", async () => {
  const waits: number[] = [];
  const silent = {
    waitForSpace: async (ms: number) => {
      waits.push(ms);
      return false;
    },
    closed: false,
    record: () => false,
  } as unknown as BackpressureWriter;
  const count = { open: 0 };
  let stalled = 0;
  const queries = new OpenQueries(silent, count, () => stalled++);
  const request = { name: "q", payload: new Uint8Array(0), filterNodes: [], filterTags: {}, requestAck: true };
  const answer = await queries.open(node, 1n, { ...request, relayFactor: 0, timeout: 0n, endEarly: false });
  expect(count.open).toBe(1);
  answer.after!();
  await expect.poll(() => stalled).toBe(1);
  expect([queries.size, count.open, host.pool.queries[0]!.isClosed, waits]).toEqual([0, 0, true, [60_000]]);
});

test("a query waits again if another one has used the space in the socket", async () => {
  let refusals = 3;
  let sent = 0;
  const shared = {
    waitForSpace: async () => true,
    closed: false,
    record: () => refusals-- <= 0 && ++sent,
  } as unknown as BackpressureWriter;
  const queries = new OpenQueries(shared, { open: 0 }, () => {});
  const request = { name: "q", payload: new Uint8Array(0), filterNodes: [], filterTags: {}, requestAck: true };
  const answer = await queries.open(node, 1n, { ...request, relayFactor: 0, timeout: 0n, endEarly: false });
  answer.after!();
  // An ack, then `done`.
  await expect.poll(() => sent).toBe(2);
});

test("waitForSpace: no space, then space, then a closed connection", async () => {
  const listener: Server = createServer().listen(0, "127.0.0.1");
  await once(listener, "listening");
  const client = connect((listener.address() as { port: number }).port, "127.0.0.1").pause();
  const [socket] = (await once(listener, "connection")) as [Socket];
  socket.on("error", () => {});
  const writer = new BackpressureWriter(socket);
  expect(await writer.waitForSpace(10)).toBe(true);
  const record = { header: new Uint8Array(1), body: new Uint8Array(16 * 1024 * 1024) };
  expect([writer.record(record), writer.record(record)]).toEqual([true, false]);
  expect(await writer.waitForSpace(20)).toBe(false);
  const waitForSpace = writer.waitForSpace(10_000);
  client.resume();
  expect(await waitForSpace).toBe(true);
  client.pause();
  writer.record(record);
  const never = writer.waitForSpace(10_000);
  socket.destroy();
  expect(await never).toBe(false);
  client.destroy();
  listener.close();
});
