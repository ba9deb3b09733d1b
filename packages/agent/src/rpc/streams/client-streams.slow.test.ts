/** The client's streams, with Hearsay's server and with a fake server that sends any data. */

import { once } from "node:events";
import { createServer, type Server, type Socket } from "node:net";
import type { MsgpackInput } from "@hearsay/wire";
import type { HearsayNode } from "hearsay";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { connectClient, type FeatureClient } from "../../../test/feature-client.ts";
import { TestHost } from "../../../test/host.ts";
import { memberRecord, showCoordinates } from "../../../test/members.ts";
import type { RpcQueryRecord, StreamRecord } from "../client/client.ts";
import { encode } from "../messages/messages.ts";
import { RpcServer } from "../server.ts";

const text = (payload: Uint8Array): string => Buffer.from(payload).toString();

async function collect<T>(records: AsyncIterable<T>, count = Number.POSITIVE_INFINITY): Promise<T[]> {
  const all: T[] = [];
  if (count > 0) {
    for await (const record of records) {
      all.push(record);
      if (all.length === count) break;
    }
  }
  return all;
}

describe("with Hearsay's server", () => {
  let host: TestHost;
  let node: HearsayNode;
  let server: RpcServer;
  beforeEach(async () => {
    host = await TestHost.start({ name: "a", tags: { role: "web" } }, "b");
    node = host.node;
    server = await RpcServer.listen(host, { host: "127.0.0.1", port: 0 });
  });
  afterEach(() => server.close());
  const dial = () => connectClient({ host: "127.0.0.1", port: server.port });

  test("event and tags", async () => {
    await using client = await dial();
    await client.event("deploy", "1.2.3", { coalesce: true });
    await client.event("deploy", Uint8Array.of(1, 2));
    await client.tags({ dc: "east" }, ["role"]);
    expect(host.pool.calls).toEqual([
      ["userEvent", "deploy", "1.2.3", true],
      ["userEvent", "deploy", "\x01\x02", false],
      ["setTags", { dc: "east" }],
    ]);
    await expect(client.event("big", "x".repeat(600))).rejects.toMatchObject({
      code: "REFUSED",
      message: "user event exceeds configured limit of 512 bytes before encoding",
    });
  });

  test("query: acks and answers, then its end", async () => {
    await using client = await dial();
    host.pool.answer("b", "load", "0.42");
    const request = { name: "load", payload: Buffer.from("15m"), filterNodes: ["a", "b"], requestAck: true };
    const records = await collect(
      await client.query({ ...request, relayFactor: 2, timeoutMs: 1000.5, endEarly: true }),
    );
    expect(records.map(({ type, from, payload }) => [type, from, text(payload)])).toEqual([
      ["ack", "a", ""],
      ["ack", "b", ""],
      ["response", "b", "0.42"],
    ]);
    expect(host.pool.calls).toMatchObject([
      [
        "query",
        "load",
        "15m",
        { filterNodes: ["a", "b"], acks: true, relayFactor: 2, timeout: 1000.5, endEarly: true },
      ],
    ]);
    await expect(client.query({ name: "_serf_x" })).rejects.toMatchObject({ code: "REFUSED" });
    // The connection must stay usable.
    expect(await client.members()).toHaveLength(2);
  });

  test("stream: member events, user events, and queries, which are answered while reading", async () => {
    await using client = await dial();
    host.pool.queryMs = 0;
    const stream = await client.stream("*");
    host.tell({ kind: "member-failed", members: [memberRecord("b", { status: "failed" }), memberRecord("c")] });
    await node.userEvent("deploy", "now", { coalesce: true });
    const call = node.query("ask", "what?", { timeout: 600_000 });
    const seen: StreamRecord[] = [];
    for await (const record of stream) {
      seen.push(record);
      if (record.event !== "query") continue;
      await client.respond(record.id, Buffer.from("that"));
      await expect(client.respond(record.id, Buffer.from("again"))).rejects.toMatchObject({
        message: "failed to respond to key query: response already sent",
      });
      break;
    }
    expect(seen).toMatchObject([
      { event: "member-failed", members: [{ name: "b", status: "failed" }, { name: "c" }] },
      { event: "user", lTime: 1, name: "deploy", coalesce: true },
      { event: "query", id: 1n, lTime: 1, name: "ask" },
    ]);
    await host.pool.settle();
    call.close();
    expect((await collect(call)).map(({ payload }) => text(payload))).toEqual(["that"]);
    await expect(client.stream("nonesuch")).rejects.toMatchObject({ message: "Invalid event filter" });
  });

  test("a reader that stops early ends the stream or query at the agent", async () => {
    await using client = await dial();
    host.pool.queryMs = 0;
    const query = await client.query({ name: "q", requestAck: true });
    expect((await collect(query, 1)).length).toBe(1);
    await expect.poll(() => host.pool.queries[0]!.isClosed).toBe(true);
    const stream = await client.stream("user");
    await node.userEvent("x");
    expect(await collect(stream, 1)).toHaveLength(1);
    // The answer to `stop` arrives before the answer to this call.
    await client.members();
    await node.userEvent("y");
    expect(await client.members()).toHaveLength(2);
  });

  test("monitor: history and new lines", async () => {
    await using client = await dial();
    host.logBuffer.add({ level: "INFO", text: "old" });
    host.logBuffer.add({ level: "DEBUG", text: "too low" });
    const lines = await client.monitor("info");
    host.logBuffer.add({ level: "ERR", text: "new" });
    expect(await collect(lines, 2)).toEqual(["old", "new"]);
    await expect(client.monitor("loud")).rejects.toMatchObject({ message: "Unknown log level: LOUD" });
  });

  test("keys: results of success and failure", async () => {
    await using plain = await dial();
    expect(await plain.listKeys()).toMatchObject({ error: "2/2 nodes reported failure", errors: 2, keys: {} });
    const keys = ["AAECAwQFBgcICQoLDA0ODw=="];
    const encrypted = await TestHost.start({ name: "a", keys }, { name: "b", keys });
    await using other = await RpcServer.listen(encrypted, { host: "127.0.0.1", port: 0 });
    await using client = await connectClient({ host: "127.0.0.1", port: other.port });
    const second = Buffer.alloc(16, 7).toString("base64");
    expect(await client.installKey(second)).toMatchObject({ error: "", nodes: 2, errors: 0, responses: 2 });
    expect(await client.useKey(second)).toMatchObject({ error: "" });
    expect(await client.listKeys()).toEqual({
      ok: true,
      error: "",
      messages: {},
      nodes: 2,
      errors: 0,
      responses: 2,
      keys: { "AAECAwQFBgcICQoLDA0ODw==": 2, [second]: 2 },
      primaryKeys: { [second]: 2 },
      silent: [],
    });
    const refused = await client.removeKey(second);
    expect(refused.messages).toEqual({
      a: "removing the primary key is not allowed",
      b: "removing the primary key is not allowed",
    });
    expect(await client.useKey("?")).toMatchObject({ error: "illegal base64 data at input byte 0", nodes: 0 });
  });

  test("getCoordinate", async () => {
    await using client = await dial();
    const place = { vec: [1, -0.5, 0, 0, 0, 0, 0, 0], error: 1.5, adjustment: -1e-4, height: 1e-5 };
    showCoordinates(node, { b: place });
    expect(await client.getCoordinate("b")).toEqual(place);
    expect(await client.getCoordinate("nobody")).toBeUndefined();
  });

  test("a signal ends a stream with ABORTED, and nothing else", async () => {
    await using client = await dial();
    const controller = new AbortController();
    const stream = await client.stream("user", { signal: controller.signal });
    const reading = collect(stream);
    controller.abort();
    await expect(reading).rejects.toMatchObject({ code: "ABORTED" });
    expect(await client.members()).toHaveLength(2);
    // No reader was waiting when the signal fired, so the next call of `next` rejects.
    const second = new AbortController();
    const unread = await client.stream("user", { signal: second.signal });
    await node.userEvent("x");
    await client.members();
    second.abort();
    await expect(collect(unread)).rejects.toMatchObject({ code: "ABORTED" });
    await expect(client.stream("user", { signal: controller.signal })).rejects.toMatchObject({ code: "ABORTED" });
  });

  test("when the agent ends, records already received can be read, then CLOSED", async () => {
    await using client = await dial();
    const stream = await client.stream("user");
    await node.userEvent("x");
    await client.members();
    await server.close();
    const seen: StreamRecord[] = [];
    const reading = (async () => {
      for await (const record of stream) seen.push(record);
    })();
    await expect(reading).rejects.toMatchObject({ code: "CLOSED", message: "the agent closed the connection" });
    expect(seen).toHaveLength(1);
  });

  test("a client that closes itself ends its streams", async () => {
    const client = await dial();
    const reading = collect(await client.stream("user"));
    await client.close();
    await expect(reading).rejects.toMatchObject({ code: "CLOSED", message: "the client was closed" });
  });

  test("an unread stream loses records at the agent, and does not block calls", async () => {
    await using client = await dial();
    const stream = await client.stream("member-update");
    const tags = { big: "x".repeat(60_000) };
    for (let i = 0; i < 800; i++) {
      host.tell({ kind: "member-update", members: [memberRecord(`m${i}`, { tags })] });
      if (i % 20 === 0) await new Promise((resolve) => setImmediate(resolve));
    }
    // The answer follows unread records.
    expect(await client.members()).toHaveLength(2);
    let read = 0;
    for await (const record of stream) {
      if (record.event === "member-update" && record.members[0]!.name === `m${read}`) read++;
      if (read === 20) break;
    }
    expect(host.logged.some((line) => line.includes("too slowly; dropping records"))).toBe(true);
    expect(await client.members()).toHaveLength(2);
  });
});

describe("with a fake server", () => {
  const servers: Server[] = [];
  const clients: FeatureClient[] = [];
  afterEach(async () => {
    for (const client of clients.splice(0)) await client.close();
    for (const server of servers.splice(0)) server.close();
  });
  const header = (seq: number, error = "") => ({ Error: error, Seq: seq });

  /** A client whose requests are ignored, and the server's end of its connection. */
  async function connected(
    timeoutMs = 10_000,
  ): Promise<{ client: FeatureClient; socket: Socket; say: (...values: MsgpackInput[]) => void }> {
    const server = createServer();
    servers.push(server);
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
    const accepted = once(server, "connection") as Promise<[Socket]>;
    const { port } = server.address() as { port: number };
    const dialling = connectClient({ host: "127.0.0.1", port, timeoutMs });
    const [socket] = await accepted;
    socket.on("error", () => {}).resume();
    const say = (...values: MsgpackInput[]) => void socket.write(encode(...values));
    say(header(0));
    const client = await dialling;
    clients.push(client);
    return { client, socket, say };
  }

  test("records without a sender before the end of a query, which Serf agents can send, are skipped", async () => {
    const { client, say } = await connected();
    const opening = client.query({ name: "q" });
    const nobody = (Type: string) => ({ From: "", Payload: null, Type });
    say(header(1), header(1), nobody("ack"), header(1), { From: "n1", Payload: null, Type: "response" });
    say(header(1), nobody("response"), header(1), nobody("done"));
    const records: RpcQueryRecord[] = await collect(await opening);
    expect(records).toEqual([{ type: "response", from: "n1", payload: new Uint8Array(0) }]);
  });

  test("records that arrive after `stop` are dropped", async () => {
    const { client, say } = await connected();
    const opening = client.stream("*");
    say(header(1), header(1), { Event: "user", Name: "x" });
    const stream = await opening;
    expect(await collect(stream, 1)).toMatchObject([{ event: "user", name: "x" }]);
    const calling = client.members();
    const late = [header(1), { Event: "user", Name: "late" }];
    say(...late, header(2), ...late, header(3), { Members: [] }, ...late);
    expect(await calling).toEqual([]);
    const again = client.members();
    say(header(4), { Members: [] });
    expect(await again).toEqual([]);
  });

  test("an event of an unknown kind is skipped", async () => {
    const { client, say } = await connected();
    const opening = client.stream("*");
    say(header(1), header(1), { Event: "eclipse", Name: "x" }, header(1), { Event: "user", Name: "y" });
    expect(await collect(await opening, 1)).toMatchObject([{ name: "y" }]);
  });

  test.each([
    ["a record of no stream", [header(9), { Event: "user" }]],
    ["an error in the midst of a stream", [header(1, "oops")]],
    ["a record that is none", [header(1), "text"]],
    ["an answer that is not due", [header(2)]],
    ["a header without a number", [{ Error: "" }]],
  ])("%s ends the connection", async (_what, values) => {
    const { client, socket, say } = await connected();
    const closed = once(socket, "close");
    const opening = client.stream("*");
    say(header(1));
    const reading = collect(await opening);
    say(...(values as MsgpackInput[]));
    await expect(reading).rejects.toMatchObject({ code: "BAD_ANSWER" });
    await expect(client.members()).rejects.toMatchObject({ code: "BAD_ANSWER" });
    await closed;
  });

  test("an answer without the counter that was asked for", async () => {
    const { client, say } = await connected();
    const asking = client.counters.get("hits");
    say(header(1), { Counters: [] });
    await expect(asking).rejects.toMatchObject({ code: "BAD_ANSWER" });
  });

  test("a key command refused without a body, for example because of a missing token", async () => {
    const { client, say } = await connected();
    const listing = client.listKeys();
    say(header(1, "Authentication required"));
    await expect(listing).rejects.toMatchObject({ code: "REFUSED", message: "Authentication required" });
  });

  test("a request that cannot be encoded does not disturb the next one", async () => {
    const { client, say } = await connected();
    await expect(client.respond(2n ** 64n, new Uint8Array(0))).rejects.toThrow(RangeError);
    const calling = client.members();
    say(header(2), { Members: [] });
    expect(await calling).toEqual([]);
  });

  test("the time limit of a call begins when all earlier calls are answered", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    try {
      const { client, say } = await connected(100);
      const [first, second] = [client.members(), client.members()];
      vi.advanceTimersByTime(90);
      say(header(1), { Members: [] });
      expect(await first).toEqual([]);
      vi.advanceTimersByTime(90);
      say(header(2), { Members: [] });
      expect(await second).toEqual([]);
      const third = client.members();
      vi.advanceTimersByTime(101);
      await expect(third).rejects.toMatchObject({ code: "TIMED_OUT" });
    } finally {
      vi.useRealTimers();
    }
  });

  test("slow commands have long time limits: a host name in a wan pool may have many addresses, 30 s each", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    try {
      const { client, say } = await connected();
      const joining = client.join(["seeds.example"]);
      vi.advanceTimersByTime(120_000);
      say(header(1), { Num: 1 });
      expect(await joining).toBe(1);
      // Two broadcasts, each of which may take the agent's -broadcast-timeout.
      const leaving = client.leave();
      vi.advanceTimersByTime(125_000);
      say(header(2));
      await leaving;
    } finally {
      vi.useRealTimers();
    }
  });

  test("unread records stay in the network, and none is lost", async () => {
    const { client, socket, say } = await connected();
    const opening = client.stream("user");
    say(header(1));
    const stream = await opening;
    const payload = new Uint8Array(50_000);
    const total = 600;
    const taken = (i: number) =>
      new Promise<boolean>((resolve) => {
        const timer = setTimeout(() => resolve(false), 300);
        socket.write(encode(header(1), { Event: "user", LTime: i, Name: "x", Payload: payload }), () => {
          clearTimeout(timer);
          resolve(true);
        });
      });
    // The client buffers 1 MB, the kernel a little more. The transfer must then stop, long before these 30 MB.
    let sent = 0;
    while (sent < total && (await taken(sent++)));
    expect(sent).toBeLessThan(400);
    while (sent < total) say(header(1), { Event: "user", LTime: sent++, Name: "x", Payload: payload });
    let next = 0;
    for await (const record of stream) {
      expect(record).toMatchObject({ lTime: next });
      if (++next === total) break;
    }
  });
});
