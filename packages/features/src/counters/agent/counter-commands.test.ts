/** Counters over RPC. */

import { RpcServer } from "@hearsay/agent/rpc/server";
import type { MsgpackInput } from "@hearsay/wire";
import type { HearsayNode } from "hearsay";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { connectClient, decodeAnswer, type FeatureClient } from "../../../../agent/test/feature-client.ts";
import { TestHost } from "../../../../agent/test/host.ts";
import { Peer, request } from "../../../../agent/test/peer.ts";
import { COUNTER_OPERATIONS } from "../operations.ts";

let node: HearsayNode;
let other: HearsayNode;
let host: TestHost;
let server: RpcServer;
let client: FeatureClient;

beforeEach(async () => {
  host = await TestHost.start("a", "b");
  node = host.node;
  other = host.pool.of("b");
  server = await RpcServer.listen(host, { host: "127.0.0.1", port: 0 });
  client = await connectClient({ host: "127.0.0.1", port: server.port });
});
afterEach(async () => {
  await client.close();
  await server.close();
});

async function refusal(command: string, body: MsgpackInput): Promise<unknown> {
  const peer = await Peer.greeted(server.port);
  const header = await peer.send(request(command, 7), body).header();
  peer.socket.destroy();
  return header === "closed" ? header : header.error;
}

describe("counters", () => {
  test("add, subtract, and the contributions of others", async () => {
    await other.counter("hits").add(10);
    await host.pool.settle();
    expect(await client.counters.add("hits")).toEqual({ name: "hits", value: 11n, own: 1n });
    expect(await client.counters.add("hits", -4)).toEqual({ name: "hits", value: 7n, own: -3n });
    expect(await client.counters.get("hits")).toEqual({ name: "hits", value: 7n, own: -3n });
    expect(await client.counters.get("never")).toEqual({ name: "never", value: 0n, own: 0n });
    await client.counters.add("all", Number.MAX_SAFE_INTEGER);
    await other.counter("all").add(Number.MAX_SAFE_INTEGER);
    await host.pool.settle();
    expect(await client.counters.list()).toEqual([
      { name: "all", value: 2n * BigInt(Number.MAX_SAFE_INTEGER), own: BigInt(Number.MAX_SAFE_INTEGER) },
      { name: "hits", value: 7n, own: -3n },
    ]);
  });

  test("only counter-take answers a deletion with a body", async () => {
    const { take, delete: remove } = client.of(COUNTER_OPERATIONS);
    await client.counters.add("hits", 3);
    expect(await remove({ name: "hits" })).toBeUndefined();
    // An unexpected body would have closed the connection.
    await client.counters.add("hits", 2);
    await other.counter("hits").add(10);
    await host.pool.settle();
    expect(await take({ name: "hits" })).toEqual({ name: "hits", value: 12n, own: 2n });
    await expect(take({ name: "hits" })).rejects.toThrow("No such counter");
  });

  test("a long list does not block other tasks", async () => {
    for (let i = 0; i < 200; i++) await node.counter(`c${i}`).add();
    let looked = 0;
    const counter = node.counter.bind(node);
    node.counter = (name) => {
      looked++;
      const until = performance.now() + 1;
      while (performance.now() < until);
      return counter(name);
    };
    const list = client.counters.list();
    await expect.poll(() => looked, { interval: 1 }).toBeGreaterThan(0);
    await using second = await connectClient({ host: "127.0.0.1", port: server.port });
    await second.stats();
    expect(looked).toBeLessThan(150);
    expect(await list).toHaveLength(200);
  });

  test("a sum over 64 bits", () => {
    const body = { Counter: { Name: "n", Value: "-184467440737095516160", Own: "0" } };
    const { get } = COUNTER_OPERATIONS.operations;
    expect(decodeAnswer(get, body)).toEqual({ name: "n", value: -184467440737095516160n, own: 0n });
    expect(() => decodeAnswer(get, { Counter: { Name: "n", Value: "1e9" } })).toThrow("malformed RPC value");
  });

  test.each<[Record<string, MsgpackInput>, string]>([
    [{ Name: "" }, `the counter name must be 1 to 128 bytes long, received "" (0 bytes)`],
    [{ Name: "n", Amount: 2 ** 53 }, "closed"],
    [{ Name: "n", Amount: 2n ** 53n }, "The amount must be an integer from -(2^53 - 1) to 2^53 - 1"],
    [{ Name: "n", Amount: 1.5 }, "closed"],
    [{ Name: 5 }, "closed"],
  ])("%o is refused", async (body, error) => {
    expect(await refusal("counter-add", body)).toBe(error);
    expect(node.counters()).toEqual([]);
  });
});
