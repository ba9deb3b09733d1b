/** One leave with one deadline, over all features that take part in it. */
import { expressStore } from "hearsay/rate-limit";
import { createTestPool, type TestNodeOptions } from "hearsay/testing";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { type Switchboard, switchboardMethod } from "../../packages/features/src/socket-io/node/feature.ts";
import { range, startCluster } from "../../packages/features/src/socket-io/node/testing/cluster.ts";
import { WideHandoff } from "../../packages/fleet/src/levels/protocol/wide-handoff.ts";
import { stopOf } from "../../packages/node/src/port/stop.ts";
import { fullOnly } from "../tiers.ts";

const never = () => new Promise<never>(() => {});

/** Four servers. The first one has a client, counts and a shared key. */
async function start(node: TestNodeOptions = {}) {
  const warnings: string[] = [];
  const warn = (_: object, text: string) => text.includes("left behind") && warnings.push(text);
  const logger = { trace() {}, debug() {}, info() {}, error() {}, warn };
  const cluster = await startCluster({ size: 4, server: { connectionStateRecovery: {} }, node: { logger, ...node } });
  const { pool } = cluster;
  const [leaver, witness, io] = [pool.nodes[0]!, pool.nodes[3]!, cluster.servers[0]!];
  const stores = pool.nodes.map((one) => expressStore(one));
  const client = await cluster.client(0);
  await pool.advance("1s");
  io.emit("said", 1);
  await pool.until(Promise.all(range(100).map((i) => stores[0]!.increment(`client-${i}`))));
  await pool.until(leaver.shared.set("key", "first"));
  await pool.advance("1s");
  async function durationOf(work: Promise<unknown>) {
    const began = pool.now();
    return pool.until(work.then(() => pool.now() - began));
  }
  async function expectHandedOver() {
    expect(witness.member("s0")!.status).toBe("left");
    expect((await client.connect(3)).recovered).toBe(true);
  }
  return { cluster, pool, leaver, witness, io, client, warnings, durationOf, expectHandedOver };
}

describe.each([["in calm", undefined, 400], ["beside silent s1", 1, 850], ...fullOnly(["beside silent s2", 2, 850])])(
  "%s",
  (_, silent, limitMs) => {
    test.each(["close, leave", "leave, close", "together"])(
      "%s: sessions move, and silence costs once",
      async (order) => {
        const { pool, leaver, io, warnings, durationOf, expectHandedOver } = await start();
        if (silent) pool.pause(silent, "20s");
        async function stop() {
          if (order === "close, leave") await io.close();
          await Promise.all([leaver.leave(), order === "together" && io.close()]);
          await io.close();
        }
        expect(await durationOf(stop())).toBeLessThan(limitMs);
        await expectHandedOver();
        expect(warnings).toEqual([]);
      },
    );
  },
);

test("a handler uses the time and writes, while the ring's new requests go elsewhere", async () => {
  const { pool, leaver, witness, client, warnings, expectHandedOver } = await start();
  let resume = () => {};
  for (const node of pool.nodes) node.handle("name", () => node.name);
  leaver.handle("slow", async () => {
    await new Promise<void>((resolve) => (resume = resolve));
    await leaver.shared.set("key", "last");
    client.socket.emit("said", 2);
    return "done";
  });
  const ring = witness.ring();
  const key = range(100)
    .map(String)
    .find((one) => ring.owner(one)!.name === "s0")!;
  const reply = ring.request(key, "slow");
  await pool.advance(100);
  const left = leaver.leave({ timeoutMs: 10_000 });
  expect(await pool.until(ring.request(key, "name"), "2s")).not.toBe("s0");
  await pool.advance("4s");
  resume();
  await pool.until(left, "1s");
  await expectHandedOver();
  expect([await reply, witness.shared.get("key"), client.heard, warnings]).toEqual(["done", "last", [1, 2], []]);
});

test.each([800, 3000])(
  "an endless handler and a silent member leave time for the data within %i ms",
  async (timeoutMs) => {
    const { pool, leaver, witness, warnings, durationOf, expectHandedOver } = await start();
    leaver.handle("endless", never);
    witness.request("s0", "endless").catch(() => {});
    await pool.advance(100);
    pool.pause(1, "20s");
    void leaver.shared.set("key", "last");
    expect(await durationOf(leaver.leave({ timeoutMs }))).toBeLessThan(timeoutMs + 5);
    await expectHandedOver();
    expect(witness.shared.get("key")).toBe("last");
    expect(warnings).toEqual([expect.stringMatching(/: 1 running request handlers;/)]);
  },
);

test("a second call sets the deadline of a node that is cut off, and one warning names all losses", async () => {
  const { pool, leaver, client, warnings, durationOf } = await start();
  for (const i of [1, 2, 3]) pool.pause(i, "20s");
  const first = leaver.leave();
  await pool.advance(100);
  expect(await durationOf(Promise.all([first, leaver.leave({ timeoutMs: 1000 })]))).toBeLessThan(1005);
  expect(warnings).toEqual([expect.stringMatching(/1 Socket.IO sessions.*rate limit keys.*replicated data/)]);
  await pool.until(() => !client.isOpen, "1s");
});

test("a server that has never reached the silent member takes the sessions in time", async () => {
  const { cluster, pool, leaver, warnings } = await start();
  await pool.until(Promise.all([cluster.stop(2), cluster.stop(3)]));
  pool.pause(1, "20s");
  await pool.until(cluster.restart(3));
  await pool.advance(300);
  await pool.until(leaver.leave({ timeoutMs: 800 }));
  expect(warnings.join()).not.toContain("sessions");
});

describe.each<[string, (i: number) => TestNodeOptions]>([
  ["a plain pool", () => ({})],
  ["a pool with a member that confirms nothing", (i) => (i === 2 ? { state: false } : {})],
  ["a pool that enforces claims", () => ({ signedClaims: "enforce" })],
  ["a federation", () => ({ tags: { zone: "a" }, levels: {} })],
])("in %s", (_, optionsOf) => {
  test.each([0, 100, 1000])("a leave of %i ms is no failure", async (timeoutMs) => {
    const pool = await createTestPool({ nodes: range(4).map(optionsOf) });
    onTestFinished(() => pool.until(pool.close()));
    const [leaver, witness] = [pool.nodes[0]!, pool.nodes[3]!];
    const events: string[] = [];
    for (const type of ["member-leave", "member-failed"] as const)
      witness.on(type, ({ name }) => name === leaver.name && events.push(type));
    await pool.advance("20s");
    pool.pause(1, "2s");
    void leaver.shared.set("key", "last");
    await pool.until(leaver.leave({ timeoutMs }), timeoutMs + 10);
    await pool.advance("1s");
    expect(events).toEqual(["member-leave"]);
  });
});

test.each([0, 1, 2])("heirs whose main threads freeze after %i frames delay a plain leave briefly", async (frames) => {
  const { pool, leaver, client, warnings, durationOf } = await start();
  // As with `isolate`, their nodes still answer.
  for (const node of pool.nodes.slice(1)) {
    const { listeners } = (node as unknown as Record<symbol, () => Switchboard>)[switchboardMethod]!();
    for (const listener of listeners.values()) {
      const onFrame = listener.onFrame.bind(listener);
      let read = 0;
      listener.onFrame = (...args) => void (read++ < frames && onFrame(...args));
    }
  }
  expect(await durationOf(leaver.leave())).toBeLessThan(2000);
  expect(warnings).toEqual([expect.stringContaining("1 Socket.IO sessions")]);
  await pool.until(() => !client.isOpen, "1s");
});

test("a server without links names its sessions", async () => {
  const { pool, leaver, warnings } = await start();
  pool.partition([0], [1, 2, 3]);
  await pool.advance("40s");
  await pool.until(leaver.leave());
  expect(warnings).toEqual([expect.stringContaining("1 Socket.IO sessions")]);
});

test.each(["in turn", "together"])("servers that all leave %s name no sessions", async (order) => {
  const { pool, warnings } = await start();
  const nodes = [...pool.nodes];
  if (order === "in turn") for (const node of nodes) await pool.until(node.leave());
  await pool.until(Promise.all(nodes.map((node) => node.leave())));
  expect(warnings.join()).not.toContain("sessions");
});

describe("with two zones", () => {
  async function startZones() {
    const warnings: string[] = [];
    const warn = (_: object, text: string) => /left behind|lost/.test(text) && warnings.push(text);
    const logger = { trace() {}, debug() {}, info() {}, error() {}, warn };
    const pool = await createTestPool({
      nodes: [..."aaaab"].map((zone) => ({ tags: { zone }, levels: { bridges: 2 }, logger })),
    });
    onTestFinished(() => pool.until(pool.close()));
    await pool.advance("30s");
    return { pool, warnings };
  }

  test.each([0, 1])("the data of all zones passes silent bridge %i in the reserved time", async (silent) => {
    const { pool, warnings } = await startZones();
    const zones = await pool.until(Promise.all(pool.nodes.map((node) => node.zones())));
    const leaver = pool.nodes[zones.findIndex(({ isBridge }) => !isBridge)]!;
    leaver.handle("endless", never);
    leaver.request(leaver.name, "endless").catch(() => {});
    await pool.advance(100);
    pool.pause(range(4).filter((i) => zones[i]!.isBridge)[silent]!, "20s");
    for (const scope of ["zone", "all"] as const) void leaver.shared.set("key", "last", { scope });
    await pool.until(leaver.leave({ timeoutMs: 800 }), 810);
    expect(warnings).toEqual([expect.stringContaining(": 1 running request handlers;")]);
  });

  test("one log line names the lost data of both scopes", async () => {
    const { pool, warnings } = await startZones();
    const leaver = pool.nodes[0]!;
    pool.partition([0], [1, 2, 3, 4]);
    for (const scope of ["zone", "all"] as const) void leaver.shared.set("key", "last", { scope });
    await pool.until(leaver.leave({ timeoutMs: 800 }), 810);
    expect(warnings).toEqual([expect.stringMatching(/cross-zone replicated data, its latest replicated data/)]);
  });

  test.each([0, 3, 4])(
    "the data of all zones moves beside other transfers of node %i, and later writes follow",
    async (at) => {
      const { pool, warnings } = await startZones();
      const [leaver, witness] = [pool.nodes[at]!, pool.nodes[1]!];
      const begin = vi.spyOn(WideHandoff.prototype, "begin");
      onTestFinished(() => begin.mockRestore());
      const write = (value: string) => {
        for (const i of range(300)) void leaver.shared.set(`key-${i}`, value, { scope: "all" });
      };
      let endTransfer = () => {};
      stopOf(leaver)!.add({ handOver: () => new Promise<void>((resolve) => (endTransfer = resolve)) });
      write("first");
      const left = leaver.leave();
      await pool.advance("1s");
      expect(begin).toHaveBeenCalled();
      write("last");
      endTransfer();
      await pool.until(left);
      await pool.advance("20s");
      const values = range(300).map((i) => witness.shared.get(`key-${i}`, { scope: "all" }));
      expect([new Set(values), warnings]).toEqual([new Set(["last"]), []]);
    },
  );

  test("a second call bounds the leave of a bridge", async () => {
    const { pool } = await startZones();
    const bridge = pool.nodes[4]!;
    pool.partition([4], [0, 1, 2, 3]);
    void bridge.leave();
    await pool.advance(200);
    await pool.until(bridge.leave({ timeoutMs: 300 }), 310);
  });
});
