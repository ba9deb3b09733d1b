/** Channels over RPC: requests, records and slow clients. */

import { RpcServer } from "@hearsay/agent/rpc/server";
import type { MsgpackInput } from "@hearsay/wire";
import type { HearsayNode } from "hearsay";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { changeMessages } from "../../../../agent/test/examples.ts";
import { connectClient } from "../../../../agent/test/feature-client.ts";
import { TestHost } from "../../../../agent/test/host.ts";
import { Peer, request } from "../../../../agent/test/peer.ts";
import { AgentPool, inZone } from "../../../../agent/test/pool.ts";
import type { ChannelRecord } from "../operations.ts";

let pool: AgentPool;
let node: HearsayNode;
let server: RpcServer;
const peers: Peer[] = [];

beforeEach(async () => {
  pool = await AgentPool.start(inZone("a"), inZone("b"));
  node = pool.node;
  server = await RpcServer.listen(new TestHost(pool), { host: "127.0.0.1", port: 0 });
});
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

async function read(records: AsyncIterable<ChannelRecord>, count: number): Promise<ChannelRecord[]> {
  const found: ChannelRecord[] = [];
  const iterator = records[Symbol.asyncIterator]();
  while (found.length < count) found.push((await iterator.next()).value as ChannelRecord);
  return found;
}

test("a program's value that JSON lacks arrives in its JSON form", async () => {
  await using client = await dial();
  const subscription = await client.channels.listen("x");
  await node.channel("x").publish({ at: new Date(0), ids: new Set([5n]) });
  expect(await read(subscription, 1)).toMatchObject([{ value: { at: "1970-01-01T00:00:00.000Z", ids: ["5"] } }]);
});

test("values arrive unchanged, at all subscriptions of the channel and no other", async () => {
  await using client = await dial();
  await using other = await dial();
  const subscriptions = [await client.channels.listen("x"), await other.channels.listen("x")];
  const values = [null, "é\n", "", [1, { a: null }], Uint8Array.of(0, 255)];
  await client.channels.publish("y", "elsewhere");
  for (const value of values) await client.channels.publish("x", value);
  for (const subscription of subscriptions) {
    expect(await read(subscription, values.length)).toEqual(
      values.map((value, i) => {
        return {
          from: "a",
          seq: i + 1,
          value,
          missed: 0,
          restarted: false,
          index: i + 1,
          generation: expect.any(Number),
          starts: i === 0 ? expect.any(String) : undefined,
        };
      }),
    );
  }
});

test("a channel of all zones is another one than that of the zone", async () => {
  await using client = await dial();
  const all = await client.channels.listen("x", undefined, { scope: "all" });
  await client.channels.publish("x", 1);
  await client.channels.publish("x", 2, { scope: "all" });
  expect((await read(all, 1)).map(({ value }) => value)).toEqual([2]);
});

test("a subscription gets the saved position, and reports missed messages and restarts", async () => {
  await using client = await dial();
  const keeper = (await client.channels.listen("x"))[Symbol.asyncIterator]();
  for (const value of ["1", "2", "3"]) await client.channels.publish("x", value);
  const { generation, index, seq } = (await keeper.next()).value as ChannelRecord;
  changeMessages(node, "b", { missed: 7, restarted: true });
  const rest = await client.channels.listen("x", { a: [generation, index, seq] });
  expect((await read(rest, 2)).map(({ value }) => value)).toEqual(["2", "3"]);
  await pool.of("b").channel("x").publish(1);
  expect(await read(rest, 1)).toMatchObject([{ from: "b", seq: 1, missed: 7, restarted: true, index: 1 }]);
});

test.each<[string, Record<string, MsgpackInput>, string | RegExp]>([
  ["channel-publish", { Channel: "x" }, "The value must be JSON or bytes"],
  ["channel-publish", { Channel: "x", Json: "{" }, "The value must be JSON or bytes"],
  ["channel-publish", { Channel: "x", Json: "9007199254740993" }, /^The value would lose precision: .* as a string$/],
  ["channel-publish", { Channel: "", Json: "1" }, /name must be a string of 1 to 128 bytes/],
  ["channel-listen", { Channel: "" }, /name must be a string of 1 to 128 bytes/],
  ["channel-listen", { Channel: "x", Position: "{" }, "The position is not valid JSON"],
  ["channel-listen", { Channel: "x", Position: "null" }, /must be the position property/],
  ["channel-listen", { Channel: "x", Position: '{"a":[1]}' }, /must be the position property/],
])("%s %j is refused, and the connection stays open", async (command, body, error) => {
  const peer = await connected();
  expect(await peer.send(request(command, 7), body).header()).toEqual({ seq: 7, error: expect.stringMatching(error) });
  expect(await peer.send(request("stop", 8), { Stop: 99 }).header()).toEqual({ seq: 8, error: "" });
});

test("a sequence number can have one subscription", async () => {
  const peer = await connected();
  for (const error of ["", "Watch with given sequence exists"]) {
    expect(await peer.send(request("channel-listen", 7), { Channel: "x" }).header()).toEqual({ seq: 7, error });
  }
});

describe("the end of a subscription", () => {
  /** Replaces the wait of each subscription for the other members. */
  function readyAfter(wait: () => Promise<void>): void {
    const { channel } = node;
    node.channel = <T>(name: string) => {
      const real = channel<T>(name);
      return { ...real, subscribe: () => Object.defineProperty(real.subscribe(), "ready", { value: wait() }) };
    };
  }

  test("a reader that stops, and a client that disconnects, end it in the node", async () => {
    const client = await dial();
    const first = await client.channels.listen("x");
    await client.channels.listen("y");
    expect(pool.subscribed).toEqual(["x", "y"]);
    await first[Symbol.asyncIterator]().return?.();
    await expect.poll(() => pool.subscribed).toEqual(["y"]);
    await client.close();
    await expect.poll(() => pool.subscribed.length).toBe(0);
  });

  test("a client can disconnect while the subscription waits for other members", async () => {
    let resolve = () => {};
    readyAfter(() => new Promise((done) => (resolve = done)));
    const peer = await connected();
    peer.send(request("channel-listen", 1), { Channel: "x" });
    await expect.poll(() => pool.subscribed.length).toBe(1);
    peer.socket.destroy();
    resolve();
    await expect.poll(() => [pool.subscribed.length, server.connections]).toEqual([0, 0]);
  });

  test("a subscription beyond the limit is refused, and leaves nothing", async () => {
    await using client = await dial();
    for (let i = 0; i < 16; i++) await client.channels.listen("x");
    const message = "too many concurrent watches: 16 are open on this connection";
    await expect(client.channels.listen("y")).rejects.toMatchObject({ message });
    expect(pool.subscribed).toEqual(["x"]);
  });

  test("a subscription that fails is answered with the error, and does not count", async () => {
    readyAfter(() => Promise.reject(new Error("left")));
    const peer = await connected();
    for (let i = 0; i <= 16; i++) {
      const header = await peer.send(request("channel-listen", i), { Channel: "x" }).header();
      expect(header).toEqual({ seq: i, error: "left" });
    }
  });

  test("when the node stops, the stream ends and the connection stays open", async () => {
    await using client = await dial();
    const messages = await client.channels.listen("x");
    await node.close();
    for await (const message of messages) expect(message).toBeUndefined();
    expect(await client.members()).toHaveLength(2);
  });
});

test("an agent without replicated state", async () => {
  const host = await TestHost.start({ name: "a", state: false });
  await using plain = await RpcServer.listen(host, { host: "127.0.0.1", port: 0 });
  await using client = await connectClient({ host: "127.0.0.1", port: plain.port });
  const off = { message: "Replicated state is disabled on this agent" };
  await expect(client.channels.publish("x", 1)).rejects.toMatchObject(off);
  await expect(client.channels.listen("x")).rejects.toMatchObject(off);
});

test("a client that does not read loses the oldest messages, gets their number, and does not delay others", async () => {
  const lazy = await connected();
  await lazy.send(request("channel-listen", 1), { Channel: "x" }).header();
  lazy.socket.pause();
  await using keen = await dial();
  // More than the node keeps for its readers.
  const value = new Uint8Array(250_000);
  const total = 240;
  for (let seq = 1; seq <= total; seq++) {
    await node.channel("x").publish(value);
    expect(await keen.members()).toHaveLength(2);
  }
  lazy.socket.resume();
  let seen = 0;
  let missed = 0;
  while (seen + missed < total) {
    const record = await lazy.record();
    seen++;
    missed += record.Missed as number;
    expect(record.Seq).toBe(seen + missed);
  }
  expect(missed).toBeGreaterThan(0);
});
