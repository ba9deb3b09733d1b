/**
 * What nodes, servers and clients remember of work that is done and of members that are gone: nothing, except in tables that have
 * a limit in numbers. The same work is done twice. No table may be larger after the second time than after the first.
 */
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { Extensions } from "@hearsay/mesh/extensions";
import { SeenPeers } from "@hearsay/mesh/peers/capable-peers";
import { NameTable, type SerfOptions } from "@hearsay/serf";
import { createNode } from "hearsay";
import { afterEach, describe, expect, it } from "vitest";
import { RpcClient } from "../../packages/agent/src/rpc/client/client.ts";
import { RpcServer } from "../../packages/agent/src/rpc/server.ts";
import { TestHost } from "../../packages/agent/test/host.ts";
import type { ExtendedSerf } from "../facade.ts";
import { type ExtendedNode, ExtendedPool } from "../facade.ts";
import { identities } from "../identities.ts";
import { exceededLimits, limitedTables, tableSizes } from "../table-sizes.ts";

/** Limited tables that vary only under the faults of the swarm. After the same work twice, they must not have grown. */
const steadyTables = /^(ChannelLog|Feed|Gossip|KnownPeers|RateLimiter|RecentIntents|Tombstones|Zone\w+)\./;

/** Describes the tables that are larger after the second time, and the limited tables that exceed their limit. */
async function growing(sizes: () => Map<string, number>, work: () => void | Promise<void>): Promise<string[]> {
  await work();
  const before = sizes();
  await work();
  const after = sizes();
  // A plain object may appear at any time, such as the record of a stall. A growing dictionary exists both times.
  const isNewRecord = (name: string) => name.endsWith(": fields") && !before.has(name);
  const grown = [...after]
    .filter(([name]) => !isNewRecord(name))
    .filter(([name, size]) => size > (before.get(name) ?? 0) && (!limitedTables.has(name) || steadyTables.test(name)))
    .map(([name, size]) => `${name} grew from ${before.get(name) ?? 0} to ${size} entries`);
  return [...grown, ...exceededLimits(after)];
}

class Resort extends ExtendedPool {
  #visits = 0;

  constructor() {
    super({
      seed: 3,
      config: { probeIntervalMs: 5000, gossipToTheDeadMs: 10_000, reconnectTimeoutMs: 60_000 },
      serfConfig: { tombstoneTimeoutMs: 60_000, recentIntentTimeoutMs: 60_000, eventBuffer: 2, queryBuffer: 2 },
      extensions: (name) => ({
        ...identities()(name),
        state: { syncIntervalMs: 5000, tombstoneGraceMs: 60_000, deadListedMs: 10_000, deadKeptMs: 60_000 },
        counters: { roundMs: 5000 },
        channels: { maxAgeMs: 10_000 },
      }),
    });
  }

  protected override make(options: SerfOptions): ExtendedSerf {
    return super.make(Object.assign({}, options, { flapDamping: {}, names: new NameTable(), seen: undefined }));
  }

  /** A guest joins and uses everything, as do the residents. Every second guest leaves, the others crash. */
  visit(residents: readonly ExtendedNode[]): void {
    const { world } = this;
    const i = ++this.#visits;
    const value = Uint8Array.of(i);
    const guest = this.add();
    this.join(guest, residents[0]!);
    world.run(2000);
    for (const node of [...residents, guest])
      world.act(node, (machine, now) => {
        machine.userEvent(`event ${i}`, value, false, now);
        machine.query({ name: `query ${i}`, payload: value, requestAck: true, relayFactor: 1 }, now);
        machine.setTags({ visits: String(i) }, now);
        machine.setState(`key ${i}`, value, now);
        machine.setShared(`key ${i}`, value, now);
        machine.addTo(`counter ${i}`, i, now, 5000);
        machine.openAggregate(`load ${i}`, () => i, now);
        machine.subscribe(`news`, new Map(), 0, now);
        machine.publish(`news`, value, now);
      });
    world.run(2000);
    for (const node of residents)
      world.act(node, (machine, now) => {
        machine.deleteState(`key ${i}`, now);
        machine.deleteShared(`key ${i}`, now);
        machine.closeAggregate(`load ${i}`);
        machine.unsubscribe(`news`, now);
      });
    if (i % 2 === 0) this.leave(guest);
    if (i % 2 === 0) world.run(4000);
    world.crash(guest);
  }
}

it("a member of a pool with guests", async () => {
  const pool = new Resort();
  const residents = [pool.add(), pool.add(), pool.add()];
  for (const node of residents.slice(1)) pool.join(node, residents[0]!);
  const summer = () => {
    for (let i = 0; i < 2; i++) pool.visit(residents);
    // Expired counters are kept for six minutes.
    pool.world.run(480_000);
  };
  // The first guests bring some tables into their final form.
  summer();
  // All nodes of a simulated pool share this table.
  const isShared = (value: object) => value instanceof SeenPeers;
  expect(await growing(() => tableSizes(residents[0]!.machine, isShared), summer)).toEqual([]);
});

describe("after calls", () => {
  const opened: { close(): Promise<void> }[] = [];
  afterEach(async () => {
    for (const one of opened.splice(0).reverse()) await one.close();
  });
  const { signal } = new AbortController();
  /** Protocol machines, which have a test of their own, and sockets: the sizes of their queues depend on the time. */
  const isTimed = (part: object) => "pollTransmit" in part || "pipe" in part;

  /** Reads the first record of a stream. */
  async function first(records: AsyncIterable<unknown>): Promise<void> {
    for await (const _ of records) return;
  }

  it("a node", async () => {
    const node = await createNode({ name: "a", bind: "127.0.0.1:0", profile: "local", keys: [new Uint8Array(32)] });
    opened.push(node);
    node.on("query", (query) => void query.respond("here"));
    const closing = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
    await once(closing, "listening");
    opened.push({ close: async () => void closing.close() });
    const { port } = closing.address() as AddressInfo;
    let round = 0;
    const call = async () => {
      round++;
      const changes = [node.state.watch("", { signal }), node.shared.watch("", { signal }), node.events({ signal })];
      const read = Promise.all(changes.map(first));
      const news = node.channel("news").subscribe({ signal });
      await node.channel("news").publish(round, { signal });
      await first(news);
      await node.state.set("k", round, { signal });
      await node.shared.set("k", round, { signal });
      await node.setTags({ round: String(round) }, { signal });
      await read;
      await node.state.delete("k", { signal });
      await node.counter("n").add(1, { signal });
      await node.userEvent("deploy", "v2", { signal });
      await node.keys.list({ signal });
      await first(node.query("load", "", { signal }));
      node.aggregate("load", () => 1, { signal }).close();
      expect(await node.join([`127.0.0.1:${port}`], { signal })).toMatchObject({ contacted: 0 });
    };
    // The node refers to the objects of its features from closures. These also lead to the features' protocol machines.
    const isMachine = (part: object) => isTimed(part) || part instanceof Extensions || "types" in part;
    const sizes = () => tableSizes(node, isMachine, true);
    expect(await growing(sizes, call)).toEqual([]);
    expect([...sizes().keys()], "the tables of features are reached").toEqual(
      expect.arrayContaining(["Watches.#all", "OpenAggregates.#open", "ChannelsImplementation.#subscribed"]),
    );
  });

  it("an RPC server and its client", async () => {
    const host = await TestHost.start("a");
    const server = await RpcServer.listen(host, { host: "127.0.0.1", port: 0 });
    const lasting = await RpcClient.connect({ host: "127.0.0.1", port: server.port });
    opened.push(server, lasting);
    const call = async () => {
      const guest = await RpcClient.connect({ host: "127.0.0.1", port: server.port, signal });
      for (const client of [lasting, guest]) {
        const events = await client.stream("user", { signal });
        const lines = await client.monitor("debug", { signal });
        host.logBuffer.add({ level: "INFO", text: "a line" });
        await client.event("deploy", "v2", { signal });
        await Promise.all([events, lines].map(first));
        await client.members({ signal });
        await client.listKeys({ signal });
        await expect(client.join(["x"], { signal })).rejects.toMatchObject({ code: "REFUSED" });
      }
      await guest.close();
      await expect.poll(() => server.connections).toBe(1);
    };
    const isOther = (part: object) =>
      isTimed(part) || [host.node, host.pool, host.logBuffer].some((own) => own === part);
    expect(await growing(() => tableSizes([server, lasting], isOther), call)).toEqual([]);
  });
});
