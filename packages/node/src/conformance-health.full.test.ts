/** `health`, over both kinds of node. */
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { afterEach, describe, expect, test } from "vitest";
import { until } from "./testing/fake-machine.ts";
import { at, Nodes, variants } from "./testing/variants.ts";

/** An address at which no node listens. No other test takes a port of this IP address. */
async function freeAddress(): Promise<string> {
  const server = createServer().listen(0, "127.71.9.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  server.close();
  await once(server, "close");
  return `127.71.9.1:${port}`;
}

describe.each(variants)("$where", (variant) => {
  const here = test.skipIf(variant.missing);
  const nodes = new Nodes(variant);
  afterEach(() => nodes.close());

  here("ready when it has joined, until it leaves", async () => {
    const a = await nodes.start("a");
    expect(a.health()).toEqual({ live: true, ready: true, reasons: [] });
    const seed = await freeAddress();
    const stop = new AbortController();
    const b = await nodes.start("b", { seeds: [seed], signal: stop.signal });
    expect(b.health()).toMatchObject({
      live: true,
      ready: false,
      reasons: [{ code: "joining", severity: "not-ready", message: expect.stringContaining(seed) }],
    });
    await b.join([at(a)]);
    await until(() => b.health().ready);
    b.setHealthy(false);
    expect(b.health()).toMatchObject({ live: true, ready: false, reasons: [{ code: "unhealthy" }] });
    b.setHealthy(true);
    const left = b.leave().catch(() => {});
    expect(b.health()).toMatchObject({ live: true, ready: false, reasons: [{ code: "leaving" }] });
    stop.abort();
    await left;
    expect(b.health()).toMatchObject({ live: true, ready: false, reasons: [{ code: "leaving" }] });
  });

  here("ready() resolves when a new member has the data, with seeds and after a join", async () => {
    const a = await nodes.start("a");
    await a.shared.set("kept", true);
    await a.counter("hits").add(7);
    const dataOf = async (node: typeof a) => {
      await node.ready();
      return [node.shared.get("kept"), node.counter("hits").value()];
    };
    expect(await dataOf(await nodes.start("b", { seeds: [at(a)] }))).toEqual([true, 7n]);
    const c = await nodes.start("c");
    await c.join([at(a)]);
    expect(await dataOf(c)).toEqual([true, 7n]);
  });

  here("a node that has reached only itself has not joined", async () => {
    const node = await nodes.start("a", { seeds: [await freeAddress()] });
    expect(await node.join([at(node)])).toMatchObject({ contacted: 1 });
    expect(node.health().reasons).toMatchObject([{ code: "joining" }]);
  });

  here("the only seed starts again with the data of its pool", async () => {
    const address = await freeAddress();
    const old = await nodes.start("seed", { bind: address });
    await old.shared.set("kept", true);
    await nodes.start("other", { seeds: [address] });
    await old.leave();
    const seed = await nodes.start("seed", { bind: address, seeds: [address] });
    await seed.ready();
    expect(seed.shared.get("kept")).toBe(true);
  });

  here("a node whose seeds lead only to itself is the first member", async () => {
    const address = await freeAddress();
    const other = await freeAddress();
    const first = await nodes.start("first", { bind: address, seeds: [address] });
    await until(() => first.health().ready);
    const second = await nodes.start("second", { bind: other, seeds: [other, address] });
    await until(() => second.health().ready && second.members().length === 2);
    await first.close();
    await until(() => second.stats().failed === 1);
    expect(second.health()).toMatchObject({ live: true, ready: true });
  });
});
