/** Replicated state over RPC: requests, answers and limits. */

import { decodeShape, encode } from "@hearsay/agent/rpc/messages/messages";
import { RpcServer } from "@hearsay/agent/rpc/server";
import type { BackpressureWriter } from "@hearsay/agent/rpc/streams/backpressure-writer";
import { OpenWatches } from "@hearsay/agent/rpc/streams/open-watches";
import type { QueuedRecord } from "@hearsay/agent/rpc/streams/record-queue";
import { type MsgpackInput, Reader } from "@hearsay/wire";
import { readValue } from "@hearsay/wire/testing/msgpack-value";
import type { HearsayNode } from "hearsay";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { connectClient, decodeAnswer } from "../../../../agent/test/feature-client.ts";
import { TestHost } from "../../../../agent/test/host.ts";
import { Peer, request } from "../../../../agent/test/peer.ts";
import type { AgentPool, MemberOptions } from "../../../../agent/test/pool.ts";
import type { StateChangeRecord } from "../operations.ts";
import { STATE_OPERATIONS } from "../operations.ts";
import type { StateRecord } from "./state-records.ts";

/** The limits of packages/agent/README.md. */
const MAX_WATCHES = 16;
const MAX_WATCHES_OF_ALL = 256;

let pool: AgentPool;
let node: HearsayNode;
let host: TestHost;
let server: RpcServer;
const peers: Peer[] = [];

async function listen(...members: MemberOptions[]): Promise<void> {
  host = await TestHost.start(...members);
  ({ pool, node } = host);
  server = await RpcServer.listen(host, { host: "127.0.0.1", port: 0 });
}

beforeEach(() => listen("a", "b"));
afterEach(async () => {
  for (const peer of peers.splice(0)) peer.socket.destroy();
  await server.close();
});

const dial = () => connectClient({ host: "127.0.0.1", port: server.port });

async function connected(): Promise<Peer> {
  const peer = await Peer.greeted(server.port);
  peers.push(peer);
  return peer;
}

/** The error of a failed command. The connection must stay open. */
async function refusal(command: string, body: MsgpackInput): Promise<unknown> {
  const peer = await connected();
  const header = await peer.send(request(command, 7), body).header();
  expect(await peer.send(request("stop", 8), { Stop: 99 }).header()).toEqual({ seq: 8, error: "" });
  return header === "closed" ? header : header.error;
}

async function all<T>(records: AsyncIterable<T>): Promise<T[]> {
  const list: T[] = [];
  for await (const record of records) list.push(record);
  return list;
}

const brief = ({ member, key, value }: StateRecord) => [member, key, value];

describe("keys", () => {
  test.each([[null], [false], [-0.5], ["é\n"], [""], [[1, [2]]], [{ a: { b: null } }], [Uint8Array.of(0, 255)]])(
    "%j is returned unchanged",
    async (value) => {
      await using client = await dial();
      await client.state.set("k", value);
      expect(await client.state.get("k")).toEqual({ member: "a", key: "k", value, time: undefined });
      await client.state.set("k", value, { shared: true });
      expect(await client.state.get("k", { shared: true })).toEqual({
        member: "a",
        key: "k",
        value,
        time: expect.any(Date),
      });
    },
  );

  test("own keys, those of another member, and shared keys are separate", async () => {
    await using client = await dial();
    await pool.write("b", "load", 2);
    await client.state.set("load", 1);
    await client.state.set("load", 3, { shared: true });
    expect((await client.state.get("load")).value).toBe(1);
    expect((await client.state.get("load", { member: "b" })).value).toBe(2);
    expect((await client.state.get("load", { shared: true })).value).toBe(3);
    await client.state.delete("load", { shared: true });
    await expect(client.state.delete("load", { shared: true })).rejects.toMatchObject({ message: "No such key" });
    expect((await client.state.get("load")).value).toBe(1);
  });

  test("the keys of a failed member are deleted in a watch, and missing in reads", async () => {
    await using client = await dial();
    await pool.write("b", "load", 2);
    const changes = (await client.state.watch())[Symbol.asyncIterator]();
    await pool.fail("b");
    const { member, key, before, after } = (await changes.next()).value;
    expect([member, key, before, after]).toEqual(["b", "load", 2, undefined]);
    await expect(client.state.get("load", { member: "b" })).rejects.toMatchObject({ message: "No such key" });
    expect(await all(client.state.list())).toEqual([]);
  });

  test("a time to live reaches the node", async () => {
    await using client = await dial();
    const changes = node.state.watch("k")[Symbol.asyncIterator]();
    const written = changes.next();
    await client.state.set("k", 1, { ttl: 20 });
    expect(await written).toMatchObject({ value: { after: 1 } });
    await pool.settle();
    expect(await changes.next()).toMatchObject({ value: { before: 1, after: undefined } });
  });

  test.each<[string, Record<string, MsgpackInput>, string]>([
    ["state-get", { Key: "k" }, "No such key"],
    ["state-get", { Key: "k", Member: "b" }, "No such key"],
    ["state-get", { Key: "k", Member: "x" }, "No such member"],
    ["state-get", { Key: "k", Member: "b", Shared: true }, "A member cannot be specified for shared keys"],
    ["state-set", { Key: "k", Member: "b", Json: "1" }, "A member's keys can only be written by that member"],
    ["state-set", { Key: "k" }, "The value must be JSON or bytes"],
    ["state-set", { Key: "k", Json: "{" }, "The value must be JSON or bytes"],
    [
      "state-set",
      { Key: "k", Json: "[9007199254740993]" },
      "The value would lose precision: the integer 9007199254740993 would become 9007199254740992; send it as a string",
    ],
    ["state-set", { Key: "", Json: "1" }, 'the key must be 1 to 255 bytes long, received "" (0 bytes)'],
    ["state-set", { Key: "k", Bytes: new Uint8Array(70_000) }, "the value exceeds the limit of 65536 bytes"],
    ["state-delete", { Key: "k" }, "No such key"],
    ["state-delete", { Key: "k", Member: "b" }, "A member's keys can only be written by that member"],
    ["state-list", { Member: "x" }, "No such member"],
    ["state-watch", { Member: "b", Shared: true }, "A member cannot be specified for shared keys"],
  ])("%s %j is refused", async (command, body, error) => {
    expect(await refusal(command, body)).toBe(error);
    expect(node.state.entries()).toEqual([]);
  });

  test("errors of an agent without replicated state", async () => {
    await server.close();
    await listen({ name: "a", state: false });
    for (const command of ["state-get", "state-set", "state-delete", "state-list", "state-watch"]) {
      expect(await refusal(command, { Key: "k", Json: "1" })).toBe("Replicated state is disabled on this agent");
    }
    expect(await refusal("counter-get", { Name: "n" })).toBe("Replicated state is disabled on this agent");
    expect(await refusal("aggregate-set", { Name: "n", Value: 1 })).toBe("Replicated state is disabled on this agent");
  });

  test("an invalid body closes the connection", async () => {
    for (const body of [{ Key: 5 }, { TtlMs: -1 }, { Json: Uint8Array.of(0xff) }, { Shared: "x" }]) {
      const peer = await connected();
      expect(await peer.send(request("state-set", 1), body).header()).toBe("closed");
    }
    // Each cause is logged once, see server.full.test.ts.
    const causes = host.logged
      .filter((line) => line.includes("malformed RPC value"))
      .map((line) => line.replace(/^.*sent /, ""));
    expect(causes).toHaveLength(3);
    expect(new Set(causes).size).toBe(3);
  });

  test("an entry or a change with an invalid time is refused", () => {
    const broken = { Member: "a", Key: "k", Json: "1", Time: 1e300 };
    const { get, watch } = STATE_OPERATIONS.operations;
    expect(() => decodeAnswer(get, { Entry: broken })).toThrow("field-range");
    expect(() => decodeShape(watch.record, encode(broken))).toThrow("field-range");
    expect(() => decodeAnswer(get, { Entry: { ...broken, Time: "x" } })).toThrow("malformed RPC value");
  });

  test("the client refuses a value that is too large for a request, and stays usable", async () => {
    await using client = await dial();
    await expect(client.state.set("k", "\u0001".repeat(60_000))).rejects.toMatchObject({
      code: "REFUSED",
      message: "the value is too large: 360002 bytes, but the limit per request is 261120",
    });
    expect(await client.members()).toHaveLength(2);
  });

  test("the commands require the token", async () => {
    const guarded = await RpcServer.listen(host, { host: "127.0.0.1", port: 0, token: "sesame" });
    const peer = await Peer.greeted(guarded.port);
    peers.push(peer);
    const header = await peer.send(request("state-get", 1), { Key: "k" }).header();
    expect(header).toEqual({ seq: 1, error: "Authentication required" });
    await guarded.close();
  });
});

describe("lists", () => {
  test("keys of all members, of one member, and shared keys, by prefix", async () => {
    await using client = await dial();
    await pool.write("b", "x1", 1);
    await pool.write("b", "y", 2);
    await client.state.set("x2", 3);
    await client.state.set("x3", 4, { shared: true });
    expect((await all(client.state.list())).map(brief)).toEqual([
      ["a", "x2", 3],
      ["b", "x1", 1],
      ["b", "y", 2],
    ]);
    expect((await all(client.state.list({ prefix: "x" }))).map(({ key }) => key)).toEqual(["x2", "x1"]);
    expect((await all(client.state.list({ member: "b", prefix: "y" }))).map(brief)).toEqual([["b", "y", 2]]);
    expect((await all(client.state.list({ shared: true }))).map(brief)).toEqual([["a", "x3", 4]]);
  });

  test("long lists arrive in pages, in order and without duplicates; large values make pages shorter", async () => {
    await using client = await dial();
    const large = "x".repeat(60_000);
    for (let i = 0; i < 20; i++) for (const owner of ["a", "b"]) await pool.of(owner).state.set(`k${i}`, large);
    await pool.world.until(() => node.state.of("b").count() === 20);
    for (let i = 0; i < 5000; i++) await node.shared.set(`s${i}`, i);
    const peer = await connected();
    await peer.send(request("state-list", 1), {}).header();
    const page = (await peer.next()) as Map<string, unknown>;
    expect(page.get("More")).toBe(true);
    expect((page.get("Entries") as unknown[]).length).toBe(18);
    const keys = (await all(client.state.list())).map(({ member, key }) => `${member} ${key}`);
    expect(keys).toHaveLength(40);
    expect(keys).toEqual([...new Set(keys)].sort());
    expect(new Set((await all(client.state.list({ shared: true }))).map(({ key }) => key)).size).toBe(5000);
  });
});

test("collecting a page does not block other tasks", async () => {
  let made = 0;
  const slowly = function* () {
    for (; made < 200; made++) {
      const until = performance.now() + 1;
      while (performance.now() < until);
      yield { key: `k${made}`, value: made, writer: "a", time: new Date() };
    }
  };
  node.shared.scan = slowly;
  await using client = await dial();
  await using other = await dial();
  const listed = all(client.state.list({ shared: true }));
  await expect.poll(() => made, { interval: 1 }).toBeGreaterThan(0);
  await other.members();
  expect(made).toBeLessThan(150);
  expect(await listed).toHaveLength(200);
});

describe("watches", () => {
  const short = ({ member, key, before, after, isLocal }: StateChangeRecord) => [member, key, before, after, isLocal];

  test("changes of all members, of one member, and of shared keys; with existing entries", async () => {
    await using client = await dial();
    await pool.write("b", "x", "old");
    await pool.of("b").shared.set("s", 0);
    await pool.settle();
    const everybody = (await client.state.watch())[Symbol.asyncIterator]();
    const ofB = (await client.state.watch({ member: "b", prefix: "x", initial: true }))[Symbol.asyncIterator]();
    const shared = (await client.state.watch({ shared: true, initial: true }))[Symbol.asyncIterator]();
    await client.state.set("x", Uint8Array.of(1));
    await pool.write("b", "x", "new");
    await pool.write("b", "other", 1);
    await pool.write("b", "x", undefined);
    await client.state.set("s", null, { shared: true });
    const next = async (of: AsyncIterator<StateChangeRecord>) => short((await of.next()).value as StateChangeRecord);
    expect([await next(everybody), await next(everybody), await next(everybody), await next(everybody)]).toEqual([
      ["a", "x", undefined, Uint8Array.of(1), true],
      ["b", "x", "old", "new", false],
      ["b", "other", undefined, 1, false],
      ["b", "x", "new", undefined, false],
    ]);
    expect([await next(ofB), await next(ofB), await next(ofB)]).toEqual([
      ["b", "x", undefined, "old", false],
      ["b", "x", "old", "new", false],
      ["b", "x", "new", undefined, false],
    ]);
    expect([await next(shared), await next(shared)]).toEqual([
      ["b", "s", undefined, 0, false],
      ["a", "s", 0, null, true],
    ]);
  });

  test("a reader that stops also ends the watch in the node", async () => {
    const client = await dial();
    const watch = await client.state.watch();
    const other = await client.state.watch();
    expect(other).toBeDefined();
    await expect.poll(() => pool.watchers).toBe(2);
    await watch[Symbol.asyncIterator]().return?.();
    await expect.poll(() => pool.watchers).toBe(1);
    await client.close();
    await expect.poll(() => pool.watchers).toBe(0);
  });

  test("the numbers per connection and per agent are limited, and sequence numbers must differ", async () => {
    const peer = await connected();
    for (let i = 1; i <= MAX_WATCHES; i++) {
      expect(await peer.send(request("state-watch", i), {}).header()).toEqual({ seq: i, error: "" });
    }
    const tooMany = await peer.send(request("state-watch", 99), {}).header();
    expect(tooMany).toEqual({ seq: 99, error: "too many concurrent watches: 16 are open on this connection" });
    const stream = await peer.send(request("stream", 1), { Type: "*" }).header();
    expect(stream).toEqual({ seq: 1, error: "Stream with given sequence exists" });
    expect(await peer.send(request("stop", 50), { Stop: 1 }).header()).toEqual({ seq: 50, error: "" });
    expect(await peer.send(request("state-watch", 2), {}).header()).toEqual({
      seq: 2,
      error: "Watch with given sequence exists",
    });
    for (let open = MAX_WATCHES - 1; open < MAX_WATCHES_OF_ALL; ) {
      const more = await connected();
      for (let i = 0; i < MAX_WATCHES && open < MAX_WATCHES_OF_ALL; i++, open++) {
        expect(await more.send(request("state-watch", i), {}).header()).toEqual({ seq: i, error: "" });
      }
    }
    const full = await (await connected()).send(request("state-watch", 1), {}).header();
    expect(full).toEqual({ seq: 1, error: "too many concurrent watches: 256 are open on this agent" });
    for (const each of peers) each.socket.destroy();
    await expect.poll(() => pool.watchers).toBe(0);
    expect(await (await connected()).send(request("state-watch", 1), {}).header()).toEqual({ seq: 1, error: "" });
  });

  test("a client that does not read loses the oldest changes, gets their number, and does not delay others", async () => {
    await server.close();
    await listen("a");
    const lazy = await connected();
    await lazy.send(request("state-watch", 1), {}).header();
    await expect.poll(() => pool.watchers).toBe(1);
    lazy.socket.pause();
    await using keen = await dial();
    const changes = (await keen.state.watch())[Symbol.asyncIterator]();
    const value = "x".repeat(10_000);
    const total = 2500;
    for (let i = 0; i < total; i++) {
      await node.state.set(`k${i % 100}`, value + i);
      expect(((await changes.next()).value as StateChangeRecord).key).toBe(`k${i % 100}`);
    }
    lazy.socket.resume();
    let seen = 0;
    let dropped = 0;
    let last: unknown;
    while (seen + dropped < total) {
      const record = await lazy.record();
      seen++;
      dropped += record.Dropped as number;
      last = record.Key;
    }
    expect(last).toBe(`k${(total - 1) % 100}`);
    expect(dropped).toBeGreaterThan(0);
  });

  test("a watch waits again if another one has used the space in the socket", async () => {
    const said: unknown[] = [];
    let refusals = 5;
    const keyOf = (body: Uint8Array) => (readValue(new Reader(body)) as Map<string, unknown>).get("Key");
    const shared = {
      closed: false,
      waitForSpace: async () => true,
      record: ({ body }: QueuedRecord) => refusals-- <= 0 && said.push(keyOf(body)),
    } as unknown as BackpressureWriter;
    const watches = new OpenWatches(shared, { open: 0 });
    const begin = (signal: AbortSignal) => node.state.watch("", { signal });
    (await watches.open(1n, begin, STATE_OPERATIONS.operations.watch.record)).after!();
    await expect.poll(() => pool.watchers).toBe(1);
    for (const key of ["a", "b", "c"]) await pool.write("b", key, 1);
    await expect.poll(() => said).toEqual(["a", "b", "c"]);
    watches.clear();
  });

  test("when the node closes, the watch ends and the connection stays open", async () => {
    await using client = await dial();
    const changes = await client.state.watch();
    await node.close();
    expect(await all(changes)).toEqual([]);
    expect(await client.members()).toHaveLength(2);
  });
});
