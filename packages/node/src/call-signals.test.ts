/** Every call with an `AbortSignal` is aborted by it, and leaves no listener on it. */
import { getEventListeners } from "node:events";
import type { HearsayNode } from "hearsay/api";
import { createNode } from "hearsay/node";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { CallOptions } from "./api/api.ts";
import { until } from "./testing/fake-machine.ts";

const options = { bind: "127.0.0.1:0", profile: "local", keys: [new Uint8Array(32)] } as const;
const otherKey = Buffer.alloc(32, 1);
let node: HearsayNode;
let peer: HearsayNode;
let peerAddress: string;

beforeAll(async () => {
  peer = await createNode({ ...options, name: "peer" });
  peerAddress = `127.0.0.1:${peer.port}`;
  node = await createNode({ ...options, name: "node", seeds: [peerAddress] });
  await until(() => node.members().length === 2, "both to be members");
});
afterAll(() => Promise.all([node, peer].map((each) => each.close())));

/** `leave` is the last one, since nothing can be called after it. */
const calls: Readonly<Record<string, (options: CallOptions) => unknown>> = {
  join: (call) => node.join([peerAddress], call),
  setTags: (call) => node.setTags({ role: "web" }, call),
  userEvent: (call) => node.userEvent("deploy", "v2", call),
  query: async (call) => {
    for await (const _ of node.query("load", undefined, { timeoutMs: 50, ...call }));
  },
  "keys.install": (call) => node.keys.install(otherKey, call),
  "keys.use": (call) => node.keys.use(otherKey, call),
  "keys.list": (call) => node.keys.list(call),
  "state.set": (call) => node.state.set("k", 1, call),
  "state.delete": (call) => node.state.delete("k", call),
  "shared.set": (call) => node.shared.set("k", 1, call),
  "shared.delete": (call) => node.shared.delete("k", call),
  "counter.add": (call) => node.counter("n").add(1, call),
  "counter.delete": (call) => node.counter("n").delete(call),
  forceLeave: (call) => node.forceLeave("peer", call),
  leave: (call) => node.leave(call),
};

test.each(Object.entries(calls))("%s", async (_name, call) => {
  const { signal } = new AbortController();
  await expect(async () => call({ signal: AbortSignal.abort() })).rejects.toMatchObject({ code: "ABORTED" });
  await call({ signal });
  expect(getEventListeners(signal, "abort")).toEqual([]);
});
