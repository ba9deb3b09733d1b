/** Requests that take long let gossip and other clients have their turn every 2 ms. */

import type { HearsayNode, SharedChange, StateEntry, Watched } from "hearsay";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { connectClient, type FeatureClient } from "../../test/feature-client.ts";
import { TestHost } from "../../test/host.ts";
import { Peer, request } from "../../test/peer.ts";
import { mostInOneTurn, work } from "../../test/turns.ts";
import { RpcServer } from "./server.ts";

const COUNT = 100;
let node: HearsayNode;
let server: RpcServer;
let client: FeatureClient;
beforeEach(async () => {
  const host = await TestHost.start("a");
  node = host.node;
  server = await RpcServer.listen(host, { host: "127.0.0.1", port: 0 });
  client = await connectClient({ host: "127.0.0.1", port: server.port });
  vi.useFakeTimers({ toFake: ["performance"] });
});
afterEach(async () => {
  vi.useRealTimers();
  await client.close();
  await server.close();
});

async function drain(records: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of records);
}

const entry = { key: "k", value: 1, writer: "a", time: new Date(0) };
const shared = (methods: object) => Object.assign(node.shared, methods);

test("many requests in one packet", async () => {
  const members = node.members.bind(node);
  node.members = () => {
    work();
    return members();
  };
  const peer = await Peer.greeted(server.port);
  const most = await mostInOneTurn(async () => {
    peer.send(...Array.from({ length: COUNT }, (_, i) => request("members", i)));
    for (let i = 0; i < COUNT; i++) expect(await peer.record()).toMatchObject({ seq: i });
  });
  peer.socket.destroy();
  expect(most).toBe(3);
});

test("a list of counters", async () => {
  for (let i = 0; i < COUNT; i++) await node.counter(`c${i}`).add();
  const counter = node.counter.bind(node);
  node.counter = (name, options) => {
    work();
    return counter(name, options);
  };
  expect(await mostInOneTurn(() => client.counters.list())).toBe(2);
});

test("a page of keys", async () => {
  shared({
    *scan(): Generator<StateEntry> {
      for (let i = 0; i < COUNT; i++) {
        work();
        yield { ...entry, key: `k${i}` };
      }
    },
  });
  expect(await mostInOneTurn(() => drain(client.state.list({ shared: true })))).toBe(2);
});

test("a watch that begins with many keys", async () => {
  shared({
    async *watch(): AsyncGenerator<Watched<SharedChange>> {
      for (let i = 0; i < COUNT; i++) {
        work();
        yield { ...entry, before: undefined, after: i, isLocal: false, dropped: 0 };
      }
    },
  });
  expect(await mostInOneTurn(async () => drain(await client.state.watch({ shared: true })))).toBe(2);
});
