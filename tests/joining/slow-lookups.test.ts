/** A silent name server delays neither the other seeds nor the program's lookups. Time is virtual. */

import { promises as dns } from "node:dns";
import { systemResolver } from "@hearsay/node/network/resolve";
import { LocalPort } from "@hearsay/node/port/local-port";
import type { TimeSource } from "@hearsay/node/time/scheduler";
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test, vi } from "vitest";

type Zone = Record<string, { readonly ms: number; readonly address?: string }>;

/** A pool of one member, and a name server. The lookup of a name that the zone lacks times out after 10 s. */
async function setUp() {
  const pool = await createTestPool(1);
  const zone: Zone = {};
  const running = new Map<() => void, string>();
  const warn = vi.fn();
  let time: TimeSource;
  vi.spyOn(dns, "lookup").mockImplementation(async (host) => {
    const { ms, address } = zone[host] ?? { ms: 10_000 };
    await new Promise<void>((resolve) => {
      const end = () => void (running.delete(end) && resolve());
      running.set(end, host);
      time.setTimer(end, ms);
    });
    if (!address) throw Object.assign(new Error("getaddrinfo"), { code: "EAI_AGAIN" });
    return [{ address, family: 4 }] as never;
  });
  onTestFinished(async () => {
    await pool[Symbol.asyncDispose]();
    for (const end of running.keys()) end();
    vi.restoreAllMocks();
  });
  /** The test pool refuses the option `seeds`. */
  function add(seeds: string[]) {
    const { open } = LocalPort;
    vi.spyOn(LocalPort, "open").mockImplementationOnce((features, settings, context, platform) => {
      time = platform!.scheduler.time;
      vi.spyOn(performance, "now").mockImplementation(() => time.now());
      return open(features, Object.assign(settings, { seeds }), context, { ...platform!, resolver: systemResolver() });
    });
    return pool.add({ logger: { trace() {}, debug() {}, info() {}, warn, error() {} } }, { wait: false });
  }
  return { pool, zone, running, warn, add, address: pool.nodes[0]!.address };
}

test("silent names take one lookup at a time, delay no other name, and end with the node", async () => {
  const { pool, zone, running, add, address } = await setUp();
  zone.refused = { ms: 1 };
  const node = await add(["one", "two", "three", "refused"]);
  await pool.advance("10s");
  for (let i = 0; i < 30; i++) {
    await pool.advance("1s");
    expect([...running.values()].filter((host) => host !== "refused").length).toBeLessThanOrEqual(1);
  }
  zone.refused = { ms: 1, address };
  const joined = node.join(["one", "two", "three", "refused"]).catch((error) => error);
  await pool.advance(200);
  expect(node.alive()).toHaveLength(1);
  await pool.until(node.close());
  expect(await joined).toMatchObject({ code: "CLOSED" });
  for (const end of running.keys()) end();
  await pool.advance(1);
  expect(running.size).toBe(0);
});

test("a name that has timed out works again when its name server returns", async () => {
  const { pool, zone, add, address } = await setUp();
  const node = await add(["lost", "back"]);
  await pool.advance("20s");
  zone.back = { ms: 1, address };
  await pool.until(node.ready(), 30_000);
  // The name has also left the queue of silent names.
  node.join(["lost"]).catch(() => {});
  await pool.until(node.join(["back"]), 200);
});

test("the ports of a silent host leave room for a name that resolves later", async () => {
  const { pool, zone, add, address } = await setUp();
  const silent = await pool.add({}, { wait: false });
  zone.later = { ms: 50, address };
  const node = await add([]);
  pool.partition([1]);
  node.join([`${silent.address}:7946-7999`, "later", "never"]).catch(() => {});
  await pool.advance(300);
  expect(node.member(pool.nodes[0]!.name)?.status).toBe("alive");
});

test("a host of an SRV record waits for no silent host, in the first join or a later one", async () => {
  const { pool, zone, add, address } = await setUp();
  const records = ["mute-1", "mute-2", "answers"].map((name) => ({ name, port: 7946, priority: 0, weight: 0 }));
  vi.spyOn(dns.Resolver.prototype, "resolveSrv").mockResolvedValue(records);
  const node = await add([]);
  for (const seed of [await add([]), await add([])]) {
    zone.answers = { ms: 1, address: seed.address };
    const joined = node.join(["srv:_hearsay._tcp.test"]);
    await pool.advance(200);
    expect(node.member(seed.name)?.status).toBe("alive");
    await pool.until(joined);
  }
  records.push({ ...records[0]!, name: address });
  const joined = node.join(["srv:_hearsay._tcp.test"]);
  await pool.advance(200);
  expect(node.member(pool.nodes[0]!.name)?.status).toBe("alive");
  await pool.until(joined);
});

test("rounds that share a slow lookup do not take the seed for silent", async () => {
  const { pool, zone, warn, add, address } = await setUp();
  zone.slow = { ms: 8000, address };
  const node = await add(["slow"]);
  await pool.until(node.ready(), 10_000);
  expect(dns.lookup).toHaveBeenCalledOnce();
  expect(warn.mock.calls).toEqual([]);
});

test("a failed lookup does not restart the wait for seeds-unreached", async () => {
  const { pool, zone, add, address } = await setUp();
  const found = { ms: 1, address: "10.9.0.1" };
  zone.flaky = found;
  const node = await add([address, "flaky", "10.9.0.2"]);
  const codes = () => node.health().reasons.map(({ code }) => code);
  await pool.advance("60s");
  expect(codes()).toEqual(["seeds-unreached"]);
  zone.flaky = { ms: 1 };
  await pool.advance("25s");
  expect(codes()).toEqual([]);
  zone.flaky = found;
  await pool.advance("25s");
  expect(codes()).toEqual(["seeds-unreached"]);
});
