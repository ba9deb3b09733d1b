import { once } from "node:events";
import type { Socket } from "node:net";
import type { MsgpackInput } from "@hearsay/wire";
import type { MsgpackValue } from "@hearsay/wire/testing/msgpack-value";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { TestHost } from "../../test/host.ts";
import { memberRecord } from "../../test/members.ts";
import { HANDSHAKE, Peer, request } from "../../test/peer.ts";
import { encode } from "./messages/messages.ts";
import { RpcServer } from "./server.ts";

let host: TestHost;
let server: RpcServer;
const sockets: Socket[] = [];

function dial(): Peer {
  const peer = new Peer(server.port);
  sockets.push(peer.socket);
  return peer;
}

async function connected(): Promise<Peer> {
  const peer = dial().send(...HANDSHAKE);
  expect(await peer.header()).toEqual({ seq: 0, error: "" });
  return peer;
}

async function listen(options: { token?: string; maxConnections?: number } = {}) {
  server = await RpcServer.listen(host, { host: "127.0.0.1", port: 0, ...options });
}

beforeEach(async () => {
  host = await TestHost.start({ name: "a", tags: { role: "web" } }, "b");
});
afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy();
  await server.close();
});

describe("order", () => {
  test("requests sent together are answered one after another, also across a slow one", async () => {
    await listen();
    const peer = await connected();
    let open = () => {};
    host.gate = new Promise((resolve) => {
      open = resolve;
    });
    peer.send(
      request("join", 1),
      { Existing: ["10.0.0.9"], Replay: false },
      request("stats", 2),
      request("members", 3),
    );
    await new Promise((resolve) => setTimeout(resolve, 30));
    open();
    expect(await peer.header()).toMatchObject({ seq: 1 });
    expect(await peer.next()).toEqual(new Map([["Num", 0]]));
    expect(await peer.header()).toEqual({ seq: 2, error: "" });
    await peer.next();
    expect(await peer.header()).toEqual({ seq: 3, error: "" });
  });

  test("a waiting client does not delay others", async () => {
    await listen();
    const slow = await connected();
    host.gate = new Promise(() => {});
    slow.send(request("join", 1), { Existing: ["10.0.0.9"] });
    const other = await connected();
    other.send(request("members", 1));
    expect(await other.header()).toEqual({ seq: 1, error: "" });
  });

  test("a client that closes its side still gets its answers", async () => {
    await listen();
    const peer = dial();
    peer.socket.end(encode(...HANDSHAKE, request("members", 1)));
    expect(await peer.header()).toEqual({ seq: 0, error: "" });
    expect(await peer.header()).toEqual({ seq: 1, error: "" });
    await peer.next();
    expect(await peer.next()).toBe("closed");
  });

  test("byte by byte", async () => {
    await listen();
    const peer = dial();
    peer.socket.setNoDelay(true);
    for (const byte of encode(...HANDSHAKE, request("members", 1))) peer.socket.write(Uint8Array.of(byte));
    expect(await peer.header()).toEqual({ seq: 0, error: "" });
    expect(await peer.header()).toEqual({ seq: 1, error: "" });
  });
});

describe("refusals", () => {
  test("an unknown command gets an error, then the connection is closed", async () => {
    await listen();
    const peer = await connected();
    peer.send(request("nonesuch", 5), request("members", 6));
    expect(await peer.header()).toEqual({ seq: 5, error: "Unsupported command" });
    expect(await peer.next()).toBe("closed");
  });

  test.each([
    ["no Seq", encode({ Command: "members" })],
    ["no Command", encode({ Seq: 1 })],
    ["nil", encode(null)],
    ["a text", encode("members")],
    ["a negative Seq", encode({ Command: "members", Seq: -1 })],
    ["a byte that begins nothing", Uint8Array.of(0xc1)],
    ["a body of the wrong type", encode(request("join", 1), { Existing: 7 })],
    ["a body that is a text", encode(request("force-leave", 1), "b")],
    ["an endless text", Uint8Array.of(0xdb, 0xff, 0xff, 0xff, 0xff)],
    ["a text one byte too long", encode("x".repeat(256 * 1024))],
    ["a pattern that is none", encode(request("members-filtered", 1), { Name: "[" })],
    ["a pattern that is too long", encode(request("members-filtered", 1), { Name: "x".repeat(2000) })],
  ])("%s: closed without a word", async (_what, bytes) => {
    await listen();
    const peer = await connected();
    peer.socket.write(bytes);
    expect(await peer.next()).toBe("closed");
    // The server must still accept clients.
    await connected();
  });

  test("a client that repeats the same error causes one warning", async () => {
    await listen();
    for (let i = 0; i < 3; i++) {
      const peer = await connected();
      peer.socket.write("GET / HTTP/1.1\r\n\r\n");
      expect(await peer.next()).toBe("closed");
    }
    expect(host.logged.filter((line) => line.startsWith("disconnected client 127.0.0.1:"))).toHaveLength(1);
  });

  test("connections over the limit are closed", async () => {
    await listen({ maxConnections: 2 });
    await connected();
    const second = await connected();
    const third = dial();
    expect(await third.next()).toBe("closed");
    expect(host.logged).toEqual([
      "an RPC client was rejected: the limit of 2 connections was reached; close unused connections",
    ]);
    second.socket.destroy();
    await once(second.socket, "close");
    await expect.poll(() => server.connections).toBe(1);
    await connected();
  });

  test("without the token: one error, the body is consumed, the connection stays open", async () => {
    await listen({ token: "sesame" });
    const peer = await connected();
    peer.send(request("join", 1), { Existing: ["10.0.0.9"] }, request("members", 2), request("nonesuch", 3));
    for (const seq of [1, 2, 3]) expect(await peer.header()).toEqual({ seq, error: "Authentication required" });
    peer.send(request("auth", 4), { AuthKey: "sesam" }, request("members", 4));
    expect(await peer.header()).toEqual({ seq: 4, error: "Invalid authentication token" });
    expect(await peer.header()).toEqual({ seq: 4, error: "Authentication required" });
    peer.send(request("auth", 5), { AuthKey: "sesame" });
    expect(await peer.header()).toEqual({ seq: 5, error: "" });
    peer.send(request("auth", 6), { AuthKey: "wrong again" }, request("members", 7));
    expect(await peer.header()).toEqual({ seq: 6, error: "Invalid authentication token" });
    expect(await peer.header()).toEqual({ seq: 7, error: "" });
    expect(host.pool.calls).toEqual([]);
  });
});

describe("commands", () => {
  test("force-leave passes prune on and translates a timeout", async () => {
    await listen();
    const peer = await connected();
    peer.send(request("force-leave", 1), { Node: "b", Prune: true });
    expect(await peer.header()).toEqual({ seq: 1, error: "" });
    expect(host.pool.calls).toEqual([["forceLeave", "b", true]]);
    vi.spyOn(host.node, "forceLeave").mockRejectedValue(Object.assign(new Error("no"), { code: "TIMED_OUT" }));
    peer.send(request("force-leave", 2), { Node: "b" });
    expect(await peer.header()).toEqual({ seq: 2, error: "timed out broadcasting node removal" });
  });

  test.each<[string, object, "forceLeave" | "setTags" | "join", string, string]>([
    ["force-leave", { Node: "b" }, "forceLeave", "TIMED_OUT", "timed out broadcasting node removal"],
    ["tags", { Tags: { a: "b" } }, "setTags", "TIMED_OUT", "timeout waiting for update broadcast"],
    ["tags", { Tags: { a: "b" } }, "setTags", "TAGS_TOO_LARGE", "Encoded length of tags exceeds limit of 512 bytes"],
    ["join", { Existing: ["10.0.0.9"] }, "join", "CLOSED", "Serf can't Join after Leave or Shutdown"],
    ["join", { Existing: ["10.0.0.9"] }, "join", "BAD_ADDRESS", "its own words"],
  ])("%s %j: if %s fails with %s, Serf's words", async (command, body, method, code, error) => {
    await listen();
    const peer = await connected();
    vi.spyOn(host.node, method).mockRejectedValue(Object.assign(new Error("its own words"), { code }));
    expect(await peer.send(request(command, 1), body as MsgpackInput).header()).toEqual({ seq: 1, error });
  });

  test("join after a leave: Serf's error, with a body", async () => {
    await listen();
    const peer = await connected();
    await host.node.leave();
    peer.send(request("join", 1), { Existing: ["10.0.0.9"] });
    expect(await peer.record()).toEqual({ seq: 1, error: "Serf can't Join after Leave or Shutdown", Num: 0 });
  });

  test("leave answers after the leave, then the agent ends", async () => {
    await listen();
    const peer = await connected();
    peer.send(request("leave", 1));
    expect(await peer.header()).toEqual({ seq: 1, error: "" });
    expect(await peer.next()).toBe("closed");
    expect(host.ended).toBe(true);
  });

  test("after a leave, the agent lets the client close the connection first", async () => {
    await listen();
    const peer = await connected();
    peer.send(request("leave", 1));
    expect(await peer.header()).toEqual({ seq: 1, error: "" });
    const rest = peer.next();
    const closing = server.close();
    const pause = new Promise((resolve) => setTimeout(resolve, 50));
    expect(await Promise.race([rest, pause])).toBeUndefined();
    peer.socket.end();
    await closing;
    expect(await rest).toBe("closed");
  });

  test("tags: deleted first, set last", async () => {
    await listen();
    const peer = await connected();
    peer.send(request("tags", 1), { Tags: { role: "db", dc: "x" }, DeleteTags: ["role", "nope"] });
    expect(await peer.header()).toEqual({ seq: 1, error: "" });
    expect(host.pool.calls).toEqual([["setTags", { role: "db", dc: "x" }]]);
  });

  test("why: the evidence, and an unknown member", async () => {
    await listen();
    const peer = await connected();
    const time = new Date(1_700_000_000_123);
    vi.spyOn(host.node, "why").mockReturnValueOnce({
      name: "b",
      member: host.node.member("b"),
      summary: "because",
      evidence: [
        { at: 5, incarnation: 1, type: "ping-unanswered", seqNo: 9, elapsedMs: 500.5, time },
        {
          at: 6,
          incarnation: 1,
          type: "suspected",
          from: "c",
          remainingMs: 4000,
          confirmations: 0,
          confirmationsWanted: 2,
          time,
        },
      ],
    });
    peer.send(request("why", 1), { Node: "b" }, request("why", 2), { Node: "nobody" });
    expect(await peer.header()).toEqual({ seq: 1, error: "" });
    const body = (await peer.next()) as Map<string, MsgpackValue>;
    expect(body.get("Summary")).toBe("because");
    expect((body.get("Evidence") as Map<string, MsgpackValue>[])[0]).toEqual(
      new Map<string, MsgpackValue>([
        ["ElapsedMs", 500.5],
        ["Incarnation", 1],
        ["SeqNo", 9],
        ["Time", 1_700_000_000_123],
        ["Type", "ping-unanswered"],
      ]),
    );
    expect(await peer.header()).toEqual({ seq: 2, error: 'no current or former member is named "nobody"' });
  });
});

describe("streams", () => {
  test("member events, by filter, until stopped", async () => {
    await listen();
    const peer = await connected();
    peer.send(request("stream", 1), { Type: "member-failed,user:x" }, request("stream", 2), { Type: "member-bogus" });
    expect(await peer.header()).toEqual({ seq: 1, error: "" });
    expect(await peer.header()).toEqual({ seq: 2, error: "Invalid event filter" });
    peer.send(request("stream", 1), { Type: "*" }, request("stream", 1), { Type: "member-bogus" });
    expect(await peer.header()).toEqual({ seq: 1, error: "Stream with given sequence exists" });
    expect(await peer.header()).toEqual({ seq: 1, error: "Invalid event filter" });
    host.node.emit("member-join", memberRecord("c"));
    host.node.emit("member-failed", memberRecord("b", { status: "failed" }));
    expect(await peer.header()).toEqual({ seq: 1, error: "" });
    const record = (await peer.next()) as Map<string, MsgpackValue>;
    expect(record.get("Event")).toBe("member-failed");
    expect((record.get("Members") as Map<string, MsgpackValue>[])[0]!.get("Name")).toBe("b");
    peer.send(request("stop", 3), { Stop: 1 });
    expect(await peer.header()).toEqual({ seq: 3, error: "" });
    host.node.emit("member-failed", memberRecord("b"));
    peer.send(request("stats", 4));
    expect(await peer.header()).toEqual({ seq: 4, error: "" });
  });

  test("monitor: history first, filtered by level, then new lines", async () => {
    await listen();
    host.logBuffer.add({ level: "DEBUG", text: "old debug" });
    host.logBuffer.add({ level: "WARN", text: "old warning" });
    const peer = await connected();
    peer.send(request("monitor", 1), { LogLevel: "nope" }, request("monitor", 2), { LogLevel: "info" });
    expect(await peer.header()).toEqual({ seq: 1, error: "Unknown log level: NOPE" });
    expect(await peer.header()).toEqual({ seq: 2, error: "" });
    expect(await peer.header()).toEqual({ seq: 2, error: "" });
    expect(await peer.next()).toEqual(new Map([["Log", "old warning"]]));
    host.logBuffer.add({ level: "ERR", text: "new error" });
    expect(await peer.header()).toEqual({ seq: 2, error: "" });
    expect(await peer.next()).toEqual(new Map([["Log", "new error"]]));
    peer.send(request("monitor", 3), { LogLevel: "info" });
    expect(await peer.header()).toEqual({ seq: 3, error: "Monitor already exists" });
    peer.send(request("monitor", 4), { LogLevel: "nope" });
    expect(await peer.header()).toEqual({ seq: 4, error: "Unknown log level: NOPE" });
  });

  test("a client that does not read loses records, others do not", async () => {
    await listen();
    const lazy = await connected();
    lazy.send(request("stream", 1), { Type: "*" });
    expect(await lazy.header()).toEqual({ seq: 1, error: "" });
    const keen = await connected();
    keen.send(request("stream", 1), { Type: "*" });
    expect(await keen.header()).toEqual({ seq: 1, error: "" });
    lazy.socket.pause();
    const tags = { big: "x".repeat(60_000) };
    for (let i = 0; i < 700; i++) {
      host.node.emit("member-update", memberRecord(`m${i}`, { tags }));
      await keen.header();
      await keen.next();
    }
    expect(host.logged.filter((line) => line.includes("too slowly; dropping records"))).toHaveLength(1);
  });

  test("no listeners are left after a client has disconnected, or the server has closed", async () => {
    await listen();
    const peer = await connected();
    peer.send(request("monitor", 1), { LogLevel: "debug" });
    await peer.header();
    peer.socket.destroy();
    await expect.poll(() => server.connections).toBe(0);
    await server.close();
    expect(host.node.listenerCount("member-join")).toBe(0);
  });
});
