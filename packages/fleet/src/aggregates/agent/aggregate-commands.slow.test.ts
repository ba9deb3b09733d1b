/** Aggregates over RPC. */

import { RpcServer } from "@hearsay/agent/rpc/server";
import type { MsgpackInput } from "@hearsay/wire";
import type { HearsayNode } from "hearsay";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { connectClient, decodeAnswer, type FeatureClient } from "../../../../agent/test/feature-client.ts";
import { TestHost } from "../../../../agent/test/host.ts";
import { Peer, request } from "../../../../agent/test/peer.ts";
import { AGGREGATE_OPERATIONS } from "../operations.ts";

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

describe("aggregates", () => {
  test("a value is set, changed and removed", async () => {
    using _others = other.aggregate("load", () => 4);
    await expect(client.aggregates.get("load")).rejects.toMatchObject({ message: "No such aggregate" });
    await client.aggregates.set("load", 1);
    await expect(client.aggregates.get("load")).rejects.toMatchObject({ message: "No result yet" });
    expect(await client.aggregates.list()).toEqual([{ name: "load", value: 1, reading: undefined }]);
    await client.aggregates.set("load", 2);
    await host.pool.world.advance("3m");
    const { value, reading } = await client.aggregates.get("load");
    expect([value, reading]).toEqual([2, host.aggregates.get("load")!.reading]);
    const near = (figure: number) => expect.closeTo(figure, 0);
    expect(reading).toMatchObject({ count: near(2), sum: near(6), mean: near(3), min: 2, max: 4, variance: near(1) });
    expect(reading!.quantiles).toMatchObject({ p01: near(2), p25: near(2), p75: near(4), p99: near(4) });
    await client.aggregates.unset("load");
    await expect(client.aggregates.unset("load")).rejects.toMatchObject({ message: "No such aggregate" });
    expect(await client.aggregates.list()).toEqual([]);
  });

  test("settings are kept, changed ones restart the aggregate, invalid ones are refused", async () => {
    const opened: unknown[] = [];
    const aggregate = node.aggregate.bind(node);
    node.aggregate = (name, source, options) => {
      opened.push(options);
      return aggregate(name, source, options);
    };
    await client.aggregates.set("x", 1, { roundMs: 50 });
    await client.aggregates.set("x", 2);
    await client.aggregates.set("x", 3, { roundMs: 50 });
    await client.aggregates.set("x", 4, { epochRounds: 10 });
    expect(opened).toEqual([{ roundMs: 50 }, { roundMs: 50, epochRounds: 10 }]);
    expect((await client.aggregates.list())[0]!.value).toBe(4);
    await expect(client.aggregates.set("y", 1, { roundMs: 1e9 })).rejects.toMatchObject({ code: "REFUSED" });
    await expect(client.aggregates.set("x", 5, { roundMs: 1e9 })).rejects.toMatchObject({ code: "REFUSED" });
    expect((await client.aggregates.list())[0]!.value).toBe(4);
    expect(opened.at(-1)).toEqual({ roundMs: 50, epochRounds: 10 });
    expect(node.aggregates()).toEqual(["x"]);
  });

  test.each<[Record<string, MsgpackInput>, string]>([
    [{ Name: "x" }, "The value must be a finite number"],
    [{ Name: "x", Value: Number.NaN }, "The value must be a finite number"],
    [{ Name: "x", Value: Number.POSITIVE_INFINITY }, "The value must be a finite number"],
    [{ Name: "", Value: 1 }, `the aggregate name must be 1 to 64 bytes long, received "" (0 bytes)`],
    [{ Name: "x", Value: "1" }, "closed"],
  ])("%j is refused", async (body, error) => {
    expect(await refusal("aggregate-set", body)).toBe(error);
    expect(node.aggregates()).toEqual([]);
  });

  test("missing fields of a reading are NaN", () => {
    const view = decodeAnswer(AGGREGATE_OPERATIONS.operations.get, {
      Aggregate: { Name: "x", Value: 1, Reading: { Count: 2, New: 5 } },
    });
    expect(view).toMatchObject({ reading: { count: 2, sum: Number.NaN, quantiles: { p50: Number.NaN } } });
  });
});
