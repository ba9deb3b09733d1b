/** One leave with one deadline, over all features that take part in it. */
import { expressStore } from "hearsay/rate-limit";
import { createTestPool, type TestNodeOptions } from "hearsay/testing";
import { describe, expect, onTestFinished, test } from "vitest";
import { range, startCluster } from "../../packages/features/src/socket-io/node/testing/cluster.ts";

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

describe.each([
  ["in calm", undefined, 400],
  ["beside silent s1", 1, 850],
  ["beside silent s2", 2, 850],
])("%s", (_, silent, limitMs) => {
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
      expect(warnings).toEqual(silent ? [expect.stringMatching(/: \d+ keys of rate limits;/)] : []);
    },
  );
});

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
    expect(warnings).toEqual([expect.stringMatching(/: 1 running request handlers, \d+ keys of rate limits;/)]);
  },
);

test("a second call sets the deadline of a node that is cut off, and one warning names all losses", async () => {
  const { pool, leaver, client, warnings, durationOf } = await start();
  for (const i of [1, 2, 3]) pool.pause(i, "20s");
  const first = leaver.leave();
  await pool.advance(100);
  expect(await durationOf(Promise.all([first, leaver.leave({ timeoutMs: 1000 })]))).toBeLessThan(1005);
  expect(warnings).toEqual([expect.stringMatching(/1 sessions.*keys of rate limits.*replicated data/)]);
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
