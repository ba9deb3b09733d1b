import { getEventListeners } from "node:events";
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { expect, test, vi } from "vitest";
import { isFullTier } from "../../../../tests/tiers.ts";
import type { CallOptions, HearsayNode } from "../index.ts";
import { createTestPool } from "./test-pool.ts";

/** The member events of all nodes from now on, with their virtual times. */
function historyOf(nodes: readonly HearsayNode[]): string[] {
  const history: string[] = [];
  for (const node of nodes) {
    for (const type of ["member-join", "member-failed", "member-leave", "member-suspect"] as const)
      node.on(type, ({ name, since }) => history.push(`${node.name} ${type} ${name} ${since.toISOString()}`));
  }
  return history;
}

const names = (node: HearsayNode) => node.alive().map(({ name }) => name);

test("a partition, its end, a crash, a restart and a leave", async () => {
  const pool = await createTestPool(3);
  const [a, b, c] = pool.nodes as [HearsayNode, HearsayNode, HearsayNode];
  expect(pool.nodes.map(names)).toEqual([
    ["node-1", "node-2"],
    ["node-0", "node-2"],
    ["node-0", "node-1"],
  ]);
  pool.partition([0], [1, 2]);
  await pool.advance("20s");
  expect([a, b, c].map(names)).toEqual([[], ["node-2"], ["node-1"]]);
  pool.heal();
  await pool.until(() => [a, b, c].every((node) => node.alive().length === 2));

  pool.crash(1);
  await pool.until(() => [a, c].every((node) => node.member("node-1")?.status === "failed"));
  await expect(b.userEvent("late")).rejects.toMatchObject({ code: "CLOSED" });
  const again = await pool.restart(1);
  expect([again === b, pool.nodes[1] === again, names(again)]).toEqual([false, true, ["node-0", "node-2"]]);

  await pool.until(c.leave());
  await pool.advance("1s");
  expect(a.member("node-2")?.status).toBe("left");
});

test("one seed gives one history, another seed another one", async () => {
  const run = async (seed: number) => {
    const pool = await createTestPool({ nodes: 3, seed });
    const history = historyOf(pool.nodes);
    pool.crash(1);
    await pool.advance("1s");
    await pool.restart(1);
    pool.partition([0]);
    await pool.advance("10s");
    pool.heal();
    await pool.until(() => pool.nodes.every((node) => node.alive().length === 2));
    return { history, end: pool.now(), traffic: pool.nodes.map((node) => node.stats()) };
  };
  const first = await run(1);
  expect(first.history.length).toBeGreaterThan(5);
  const repetitions = isFullTier ? 100 : 10;
  for (let i = 1; i < repetitions; i++) expect(await run(1)).toEqual(first);
  expect(await run(2)).not.toEqual(first);
});

test("a new node joins whichever members still run", async () => {
  const pool = await createTestPool(6);
  for (const node of [0, 1, 2, 3]) pool.crash(node);
  const added = await pool.add({ name: "late" });
  expect(names(added)).toContain("node-4");
  await pool.until(() => pool.nodes[5]!.member("late")?.status === "alive");
});

test("data, events and queries", async () => {
  const pool = await createTestPool({ nodes: [{ name: "web", tags: { role: "web" } }, { name: "db" }] });
  const [web, db] = pool.nodes as [HearsayNode, HearsayNode];
  const events: string[] = [];
  db.on("user-event", ({ name }) => events.push(name));
  web.on("query", (query) => void query.respond("0.5"));
  await web.userEvent("deploy");
  await web.state.set("load", { cpu: 0.5 });
  await db.shared.set("enabled", true);
  await web.counter("visits").add(2);
  await pool.advance("5s");
  expect(events).toEqual(["deploy"]);
  expect([db.state.of("web").get("load"), web.shared.get("enabled"), db.counter("visits").value()]).toEqual([
    { cpu: 0.5 },
    true,
    2n,
  ]);
  expect(db.alive({ role: "web" })).toHaveLength(1);

  const messages = db.channel("invalidate").subscribe();
  await pool.until(messages.ready);
  await pool.until(web.channel("invalidate").publish("user:42"));
  expect((await messages.next()).value).toMatchObject({ from: "web", value: "user:42", missed: 0 });

  const answers = (async () => {
    const found: string[] = [];
    for await (const { from } of db.query("load", undefined, { filterNodes: ["web"], endEarly: true }))
      found.push(from);
    return found;
  })();
  expect(await pool.until(answers)).toEqual(["web"]);
});

test("time limits of calls are virtual", async () => {
  const pool = await createTestPool({ nodes: [{ broadcastTimeoutMs: 100 }, {}] });
  const began = pool.now();
  await expect(pool.until(pool.nodes[0]!.setTags({ role: "web" }))).rejects.toMatchObject({ code: "TIMED_OUT" });
  expect(pool.now() - began).toBe(100);
});

test("the program runs at the time at which it becomes ready, with several waits at once", async () => {
  const pool = await createTestPool(2);
  const began = pool.now();
  const times: number[] = [];
  const wait = async (duration: string) => {
    await pool.advance(duration);
    await pool.advance(duration);
    times.push(pool.now() - began);
  };
  await Promise.all([wait("7s"), wait("1s"), pool.advance("30s")]);
  expect(times).toEqual([2000, 14_000]);
  expect(pool.now() - began).toBe(30_000);
  await expect(pool.until(() => false, "2s")).rejects.toThrow("is still false after 2 s of virtual time");
  await expect(
    pool.until(() => {
      throw new Error("mine");
    }),
  ).rejects.toThrow("mine");
});

test("timers of the program follow, if the test replaces them", async () => {
  vi.useFakeTimers();
  try {
    const pool = await createTestPool({ nodes: 2, advanceTimers: (ms) => vi.advanceTimersByTimeAsync(ms) });
    const began = pool.now();
    const times: number[] = [];
    const timer = setInterval(() => times.push(pool.now() - began), 1000);
    await pool.advance("5s");
    clearInterval(timer);
    expect(times.map((ms) => Math.floor(ms / 100))).toEqual([10, 20, 30, 40, 50]);
  } finally {
    vi.useRealTimers();
  }
});

test("a function that a protocol machine waits for cannot change the node", async () => {
  const pool = await createTestPool(2);
  const [a] = pool.nodes as [HearsayNode];
  const codes = new Set<string>();
  const source = () => {
    a.state.set("load", 1).catch((error) => codes.add(error.code));
    return 1;
  };
  a.aggregate("load", source);
  await pool.advance("1m");
  expect([...codes]).toEqual(["REENTRANT"]);
});

test("no clock, timer, socket or worker of the process is used, even while its timers are replaced", async () => {
  vi.useFakeTimers({ now: 0 });
  try {
    const before = process.getActiveResourcesInfo();
    const pool = await createTestPool(3);
    const [a, b] = pool.nodes as [HearsayNode, HearsayNode];
    const dates: Date[] = [];
    const query = b.query("load");
    a.on("query", ({ deadline }) => dates.push(deadline));
    a.on("state-change", ({ time }) => dates.push(time));
    a.on("shared-change", ({ time }) => dates.push(time));
    await Promise.all([b.state.set("load", 1), b.shared.set("enabled", true), b.userEvent("deploy")]);
    const calls = [b.setTags({ role: "web" }), b.forceLeave("node-9"), query.started.then((began) => began.deadline)];
    pool.crash(2);
    await pool.advance("1m");
    dates.push((await Promise.all(calls)).at(-1) as Date, a.shared.entries()[0]!.time, a.member("node-2")!.since);
    dates.push(...a.why("node-2")!.evidence.map(({ time }) => time));
    for await (const { time } of a.shared.watch("", { initial: true })) {
      dates.push(time);
      break;
    }
    expect(dates.length).toBeGreaterThan(8);
    const age = dates.map((date) => pool.now() - date.getTime());
    expect(age.filter((ms) => !(ms >= 0 && ms < 62_000))).toEqual([]);
    expect(vi.getTimerCount()).toBe(0);
    expect(process.getActiveResourcesInfo().filter((name) => !before.includes(name))).toEqual([]);
  } finally {
    vi.useRealTimers();
  }
});

test.each([
  ["bind", "127.0.0.1:0"],
  ["seeds", ["10.0.0.1"]],
  ["snapshotPath", "/tmp/a"],
  ["isolate", true],
  ["name", "node-0"],
])("the option %s is refused", async (name, value) => {
  const nodes = [{}, { [name]: value }];
  await expect(createTestPool({ nodes })).rejects.toMatchObject({
    code: "BAD_OPTION",
    message: expect.stringContaining(`nodes[1].${name}`),
  });
});

test("pools that cannot work are refused", async () => {
  for (const count of [0, 1.5, "3", undefined])
    await expect(createTestPool(count as number)).rejects.toMatchObject({ code: "BAD_OPTION" });
  const nodes = [{}, { label: "other" }];
  await expect(createTestPool({ nodes })).rejects.toThrow("the nodes failed to discover each other");
  const pool = await createTestPool(1);
  expect(() => pool.crash(1)).toThrow("must be an index from 0 to 0");
  await expect(pool.advance("soon")).rejects.toMatchObject({ code: "BAD_OPTION" });
});

test("the traffic in the statistics: what one node sends, the other receives", async () => {
  const pool = await createTestPool(2);
  const [a, b] = pool.nodes as [HearsayNode, HearsayNode];
  await a.state.set("load", "x".repeat(800));
  const has = (from: HearsayNode, to: HearsayNode) =>
    (["packets", "bytes", "statePackets", "stateBytes"] as const).every(
      (what) => from.stats()[`${what}Sent`] === to.stats()[`${what}Received`],
    );
  await pool.until(() => b.state.of("node-0").get("load") !== undefined && has(a, b) && has(b, a));
  const before = a.stats();
  expect(before.stateBytesSent).toBeGreaterThan(before.stateBytesReceived + 700);
  pool.crash(1);
  await pool.advance("2s");
  expect(a.stats().packetsSent).toBeGreaterThan(before.packetsSent);
  expect(a.stats().bytesSent).toBeGreaterThan(before.bytesSent);
  const { packetsReceived, bytesReceived } = a.stats();
  expect({ packetsReceived, bytesReceived }).toEqual({
    packetsReceived: before.packetsReceived,
    bytesReceived: before.bytesReceived,
  });
});

test.each<[string, (node: HearsayNode, options: CallOptions) => Promise<unknown>, result: string]>([
  ["join", (node, options) => node.join(["10.0.0.99"], options), "CLOSED"],
  ["setTags", (node, options) => node.setTags({ role: "web" }, options), "CLOSED"],
  ["forceLeave", (node, options) => node.forceLeave("node-1", options), "CLOSED"],
  ["keys.list", (node, options) => node.keys.list(options), "CLOSED"],
  [
    "the second of two keys.list",
    (node, options) => Promise.all([node.keys.list(), node.keys.list(options)]),
    "CLOSED",
  ],
  ["query", (node, options) => collect(node.query("load", undefined, options)), "CLOSED"],
  ["publish", (node, options) => node.channel("news").publish("x", options), "CLOSED"],
])(
  "a call of %s that a close interrupts is rejected, and leaves no listener on its signal",
  async (_, call, result) => {
    const pool = await createTestPool(2);
    const [node, other] = pool.nodes as [HearsayNode, HearsayNode];
    await pool.until(other.channel("news").subscribe().ready);
    const { signal } = new AbortController();
    const outcome = call(node, { signal }).then(
      () => "done",
      (error: { readonly code: string }) => error.code,
    );
    pool.partition([0]);
    await Promise.resolve();
    expect(getEventListeners(signal, "abort").length).toBeGreaterThan(0);
    await node.close();
    expect(await pool.until(outcome)).toBe(result);
    expect(getEventListeners(signal, "abort")).toEqual([]);
  },
);

async function collect(items: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of items) {
    // Read until the end.
  }
}

test("members exchange files, which are real ones", async () => {
  const pool = await createTestPool(3);
  const [a, b] = pool.nodes as [HearsayNode, HearsayNode];
  const source = fileURLToPath(import.meta.url);
  await a.publishFile(source, { name: "program", version: "1" });
  let path: string | undefined;
  const fetched = b.fetchFile("program").then((file) => {
    path = file.path;
  });
  // The disk needs real time, for which simulated time does not wait.
  while (path === undefined) await Promise.all([pool.advance("100ms"), sleep(5)]);
  await fetched;
  expect(readFileSync(path)).toEqual(readFileSync(source));
  await pool.close();
});
