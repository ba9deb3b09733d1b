/** Tests the durations, time limits and errors of a test pool. */
import { expect, test } from "vitest";
import type { TestNodeOptions } from "./api.ts";
import { createTestPool } from "./test-pool.ts";

async function outcome(act: () => unknown): Promise<string> {
  try {
    return String(await act());
  } catch (error) {
    const { code, message } = error as { readonly code?: string; readonly message: string };
    return `${code}: ${message}`;
  }
}

test("durations, and values that are refused", async () => {
  const pool = await createTestPool(1);
  const passed = async (duration: number | string) => {
    const began = pool.now();
    return outcome(async () => {
      await pool.advance(duration);
      return pool.now() - began;
    });
  };
  const given = [0, 250, "250ms", "1.5s", "2m", "10", "-1s", -1, Number.NaN, Number.POSITIVE_INFINITY, null as never];
  const results: string[] = [];
  for (const duration of given) results.push(`${duration}: ${await passed(duration)}`);
  expect(results.join("\n")).toMatchInlineSnapshot(`
    "0: 0
    250: 250
    250ms: 250
    1.5s: 1500
    2m: 120000
    10: BAD_OPTION: duration must be a number of milliseconds or a string such as "10s", received "10"
    -1s: BAD_OPTION: duration must be a number of milliseconds or a string such as "10s", received "-1s"
    -1: BAD_OPTION: duration must be a number of milliseconds or a string such as "10s", received -1
    NaN: BAD_OPTION: duration must be a number of milliseconds or a string such as "10s", received NaN
    Infinity: BAD_OPTION: duration must be a number of milliseconds or a string such as "10s", received Infinity
    null: BAD_OPTION: duration must be a number of milliseconds or a string such as "10s", received null"
  `);
  await pool.close();
});

test("a wait ends after a minute, or at the given time", async () => {
  const pool = await createTestPool(1);
  const waits = async (what: (() => boolean) | Promise<unknown>, limit?: string) => {
    const began = pool.now();
    return `${await outcome(() => pool.until(what as Promise<unknown>, limit))}, ${pool.now() - began} ms`;
  };
  const began = pool.now();
  expect([
    await waits(() => false),
    await waits(new Promise(() => {}), "5s"),
    await waits(() => pool.now() >= began + 66_000),
    await waits(Promise.resolve("done")),
    await waits(Promise.reject(new Error("mine"))),
  ]).toEqual([
    "TIMED_OUT: the condition is still false after 60 s of virtual time, 60000 ms",
    "TIMED_OUT: the promise has not settled after 5 s of virtual time, 5000 ms",
    "undefined, 1000 ms",
    "done, 0 ms",
    "undefined: mine, 0 ms",
  ]);
  await pool.close();
});

test("`advanceTimers` gets steps of 100 ms at most, and its error ends the wait", async () => {
  const steps: number[] = [];
  let failure: Error | undefined;
  const pool = await createTestPool({
    nodes: 1,
    advanceTimers: (ms) => {
      steps.push(ms);
      if (failure) throw failure;
    },
  });
  steps.length = 0;
  await pool.advance(1050);
  expect([Math.max(...steps), steps.reduce((sum, ms) => sum + ms, 0)]).toEqual([100, 1050]);
  failure = new Error("mine");
  expect(await outcome(() => pool.advance("1s"))).toBe("undefined: mine");
  failure = undefined;
  expect(await outcome(() => pool.advance("1s"))).toBe("undefined");
  await pool.close();
});

test("wrong options of a pool and its nodes", async () => {
  const create = (options: unknown) => outcome(async () => (await createTestPool(options as never)).nodes.length);
  const results = [
    await create(0),
    await create(1.5),
    await create({}),
    await create({ nodes: [{ bind: "10.0.0.1" }] }),
    await create({ nodes: [{}, { signal: undefined, seeds: [] }] }),
    await create({ nodes: [{ name: "a" }, { name: "a" }] }),
    await create({ nodes: [{}, { name: "node-0" }] }),
    await create({ nodes: [{ label: "x" }, { label: "y" }] }),
  ];
  expect(results.join("\n")).toMatchInlineSnapshot(`
    "BAD_OPTION: nodes must be a node count or an array of node options
    BAD_OPTION: nodes must be a node count or an array of node options
    BAD_OPTION: nodes must be a node count or an array of node options
    BAD_OPTION: nodes[0].bind is not supported in a test pool
    BAD_OPTION: nodes[1].seeds is not supported in a test pool
    BAD_OPTION: nodes[1].name must be unique in the pool, received "a"
    BAD_OPTION: nodes[1].name must be unique in the pool, received "node-0"
    TIMED_OUT: the nodes failed to discover each other; use the same label, keys and profile on all nodes"
  `);
  const pool = await createTestPool(2);
  expect(await outcome(() => pool.crash(2))).toBe("BAD_OPTION: node must be an index from 0 to 1, received 2");
  expect(await outcome(() => pool.partition([0], [5]))).toContain("node must be an index from 0 to 1, received 5");
  await pool.close();
});

test("a new node starts although its seeds do not answer, and joins when they do", async () => {
  const pool = await createTestPool(3);
  pool.partition([0, 1, 2]);
  const began = pool.now();
  const added = await pool.add();
  expect([added.name, added.alive().length]).toEqual(["node-3", 0]);
  expect(pool.now() - began).toBeLessThanOrEqual(3100);
  expect(added.health()).toMatchObject({ ready: false, reasons: [{ code: "joining" }] });
  pool.heal();
  await pool.until(() => added.alive().length === 3);
  await pool.until(added.ready(), "5s");
  await pool.close();
});

test("parts of a pool that have forgotten each other merge by way of the seeds", async () => {
  const lines: string[] = [];
  const note = (_: object, text: string) => void lines.push(text);
  const logger = { trace() {}, debug() {}, info: note, warn: note, error: note };
  const config = { reconnectTimeoutMs: 20_000, reconnectIntervalMs: 0, gossipToTheDeadMs: 1000 };
  const nodes: readonly TestNodeOptions[] = Array.from({ length: 4 }, () => ({
    config,
    logger,
    tombstoneTimeoutMs: 20_000,
  }));
  const pool = await createTestPool({ nodes, seed: 3 });
  pool.partition([0, 1], [2, 3]);
  await pool.until(() => pool.nodes.every((node) => node.members().length === 2), "10m");
  pool.heal();
  await pool.until(() => pool.nodes.every((node) => node.alive().length === 3), "5m");
  expect(lines.find((line) => /^joined seed .*, which was not in the member list/.test(line))).toBeDefined();
  await pool.close();
});

test("a join of many silent addresses contacts 16 at a time", async () => {
  const pool = await createTestPool({ nodes: 1, seed: 2 });
  const targets = Array.from({ length: 40 }, (_, i) => `10.77.0.${i + 1}`);
  const began = pool.now();
  const result = await pool.until(pool.nodes[0]!.join(targets), "10m");
  expect([result.contacted, result.failures.length]).toEqual([0, 40]);
  // Each batch waits for the stream timeout of 10 s.
  expect(pool.now() - began).toBeCloseTo(Math.ceil(40 / 16) * 10_000);
  await pool.close();
});

test("why addresses could not be joined", async () => {
  const pool = await createTestPool({ nodes: [{}, { label: "other" }].slice(0, 1) });
  await pool.add({ label: "other", name: "stranger" });
  const stranger = `${pool.nodes[1]!.address}:7946`;
  const targets = ["10.77.0.1", "nowhere", "srv:_hearsay._udp.nowhere", "10.0.0.1:0", "a b", "[::1", stranger];
  const { contacted, failures } = await pool.until(pool.nodes[0]!.join(targets), "2m");
  const lines = failures.map(({ address, error }) => `${address}: ${error}`).sort();
  expect([contacted, ...lines].join("\n")).toMatchInlineSnapshot(`
    "0
    10.0.0.1:0: "10.0.0.1:0": the join target must have a port from 1 to 65535
    10.0.0.2:7946: 10.0.0.2:7946 closed the connection without responding (possible causes: a different label, a blocked source address, an overloaded peer, or an RPC server or service mesh sidecar on that port)
    10.77.0.1:7946: 10.77.0.1:7946 did not answer in time
    [::1: "[::1": the join target must have a closing bracket after the IPv6 address
    a b: "a b": the join target must be an IP address or a host name
    nowhere: "nowhere": no such host in DNS (ENOTFOUND)
    srv:_hearsay._udp.nowhere: "_hearsay._udp.nowhere": no SRV records in DNS (ENOTFOUND)"
  `);
  await pool.close();
});

test("a pool that closes lets a running leave end", async () => {
  const pool = await createTestPool(3);
  pool.partition([0]);
  const left = pool.nodes[0]!.leave();
  await pool.close();
  await expect(left).resolves.toBeUndefined();
});
