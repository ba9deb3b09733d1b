/** Whole nodes in networks that pass only TCP: the promises of "Without UDP" in docs/production/ports.md. */
import type { HearsayNode } from "hearsay";
import { createTestPool, type TestNodeOptions } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";
import type { MemoryPool } from "../../packages/hearsay/src/test-pool/test-pool.ts";
import { fullOnly } from "../tiers.ts";

/** Whether UDP passes from one node to another. */
type Passes = (from: number, to: number) => boolean;
const never: Passes = () => false;
const always: Passes = () => true;
const ignore = () => {};
const logger = { trace: ignore, debug: ignore, info: ignore, warn: ignore, error: ignore };

/** Starts the nodes one after the other, behind the block. */
async function start(count: number, passes: Passes, optionsOf: (i: number) => TestNodeOptions = () => ({})) {
  const pool = (await createTestPool({ nodes: [{ logger, ...optionsOf(0) }], disk: "memory" })) as MemoryPool;
  onTestFinished(() => pool.close());
  const setUdp = (rule: Passes) => {
    pool.world.network.filter = (from, to) => from === to || rule(from.index, to.index);
  };
  setUdp(passes);
  for (let i = 1; i < count; i++) await pool.add({ logger, ...optionsOf(i) });
  const failed: string[] = [];
  const watch = (node: HearsayNode) =>
    node.on("member-failed", ({ name }) => failed.push(name)).on("query", (query) => query.respond("").catch(ignore));
  pool.nodes.forEach(watch);
  return { pool, failed, watch, setUdp };
}

function sumOf({ nodes }: MemoryPool, name: string): number {
  return nodes.reduce((sum, node) => sum + node.metrics().find((one) => one.name === name)!.samples[0]!.value, 0);
}
const copiesOf = (pool: MemoryPool) => sumOf(pool, "hearsay_packet_copies_sent_total");
const codesOf = (node: HearsayNode) => node.health().reasons.map(({ code }) => code);

/** A tag, an event and a query of `sender` must reach each node once, within a second. */
async function expectNews(pool: MemoryPool, sender: HearsayNode): Promise<void> {
  const [receivers, answers]: [string[], string[]] = [[], []];
  const names = pool.nodes.map(({ name }) => name).sort();
  const value = `${pool.now()}`;
  for (const node of pool.nodes) node.on("user-event", () => receivers.push(node.name));
  sender.setTags({ value }).catch(ignore);
  await sender.userEvent("news");
  const ask = async () => {
    for await (const { from } of sender.query("all", undefined, { timeout: 1000 })) answers.push(from);
  };
  await pool.until(ask());
  expect(pool.nodes.map((node) => node.member(sender.name)?.tags.value)).toEqual(names.map(() => value));
  expect(receivers.sort()).toEqual(names);
  expect(answers.sort()).toEqual(names);
}

test.each<[string, Passes]>([
  ["at all", never],
  ["to and from one node", (from, to) => from !== 3 && to !== 3],
  ["to one node", (_, to) => to !== 3],
  ["from one node", (from) => from !== 3],
  ["between two hosts with two workers each", (from, to) => from % 2 === to % 2],
])("with no UDP %s, news arrives, and the copies end with the block", async (_, passes) => {
  const { pool, failed, setUdp } = await start(4, passes);
  await pool.advance("20s");
  for (const sender of [...pool.nodes, ...pool.nodes]) await expectNews(pool, sender);
  setUdp(always);
  await pool.advance("15s");
  const copies = copiesOf(pool);
  expect(copies).toBeGreaterThan(0);
  expect(pool.nodes.flatMap(codesOf)).toEqual([]);
  await pool.advance("75s");
  expect([copiesOf(pool), sumOf(pool, "hearsay_connections"), failed]).toEqual([copies, 0, []]);
});

test("copies do not count as UDP, in the health or in the figures", async () => {
  const { pool } = await start(3, never);
  await pool.advance("70s");
  for (const node of pool.nodes) {
    const message = expect.stringContaining("runs over TCP");
    expect(node.health()).toMatchObject({ ready: true, reasons: [{ code: "udp-unreachable", message }] });
    expect(node.stats()).toMatchObject({ packetsReceived: 0, bytesReceived: 0 });
  }
});

test("all members answer the first query of a newcomer without UDP", async () => {
  const { pool, watch } = await start(11, (from, to) => from !== 11 && to !== 11);
  await pool.advance("5s");
  const newcomer = watch(await pool.add({ logger }));
  await pool.until(newcomer.ready(), "2s");
  await expectNews(pool, newcomer);
});

test("a rolling restart loses no write and fails no member, and each start takes at most 2 s", async () => {
  const { pool, failed, watch } = await start(4, never);
  await pool.until(Promise.all(pool.nodes.map((node) => node.ready())), "2s");
  for (let round = 0; round < 20; round++) {
    const leaver = pool.nodes[round % 4]!;
    const others = pool.nodes.filter((node) => node !== leaver);
    await pool.advance("1s");
    await leaver.shared.set(`key-${round}`, round);
    const leave = leaver.leave();
    await pool.until(() => others.every((node) => node.member(leaver.name)?.status === "left"), "1s");
    await pool.until(leave);
    const node = watch(await pool.restart(round % 4));
    await pool.until(node.ready(), "2s");
    expect(node.shared.count()).toBe(round + 1);
  }
  expect(failed).toEqual([]);
});

const detectors: TestNodeOptions[] = [{}, { detector: "phi" }, { detector: "cut" }, { hostGraceMs: 500 }];

test.each(detectors)(
  "with %j, a new block and short pauses fail no member, and real failures are found",
  async (options) => {
    const { pool, failed, setUdp } = await start(6, always, () => options);
    await pool.advance("10s");
    setUdp(never);
    for (const paused of [4, 5, 4, 5]) {
      await pool.advance(12_300);
      pool.pause(paused, "2s");
    }
    await pool.advance("30s");
    expect(failed).toEqual([]);
    const isFailed = (name: string) => pool.nodes.slice(0, 3).every((node) => node.member(name)?.status === "failed");
    pool.crash(4, { powerCut: true });
    await pool.until(() => isFailed("node-4"), options.hostGraceMs ? "3s" : "15s");
    await pool.advance("5s");
    pool.crash(3);
    await pool.until(() => isFailed("node-3"), "1s");
  },
);

test("a query that TCP has held back does not run after the outage, but an event does", async () => {
  const { pool } = await start(3, never);
  await pool.advance("10s");
  const [sender, receiver] = [pool.nodes[0]!, pool.nodes[1]!];
  const received: string[] = [];
  const record = ({ name }: { name: string }) => received.push(name);
  receiver.on("query", record).on("user-event", record);
  pool.partition([0]);
  await sender.query("expired", undefined, { timeout: 1000 }).started;
  await sender.userEvent("event");
  await pool.advance("2500ms");
  pool.heal();
  await pool.advance("20s");
  pool.pause(1, "3s");
  await sender.query("during a pause", undefined, { timeout: 1000 }).started;
  await pool.advance("5s");
  expect(received).toEqual(["event", "during a pause"]);
});

test("relays keep a cut pair alive, and the pair reports the cut", async () => {
  const { pool, failed } = await start(4, never);
  await pool.advance("10s");
  pool.cut(0, 1);
  await pool.until(() => codesOf(pool.nodes[0]!).includes("cut-pair"), "90s");
  expect(failed).toEqual([]);
});

test("the encryption key can be changed", async () => {
  const [old, next] = [1, 2].map((byte) => Buffer.alloc(32, byte).toString("base64")) as [string, string];
  const { pool, failed } = await start(3, never, () => ({ keys: [old] }));
  await pool.advance("5s");
  const { keys } = pool.nodes[0]!;
  await pool.until(keys.install(next));
  await pool.until(keys.use(next));
  await pool.until(keys.remove(old));
  await pool.advance("30s");
  await expectNews(pool, pool.nodes[1]!);
  expect(failed).toEqual([]);
});

test("a federation carries counters and events between its zones", async () => {
  const { pool, failed } = await start(4, never, (i) => ({ tags: { zone: i < 2 ? "eu" : "us" }, levels: {} }));
  await pool.advance("40s");
  const [sender, receiver] = [pool.nodes[1]!, pool.nodes[3]!];
  const event = new Promise((resolve) => receiver.on("user-event", resolve));
  await sender.userEvent("deploy", undefined, { scope: "all" });
  await sender.counter("hits", { scope: "all" }).add(1);
  await pool.until(event, "2s");
  await pool.until(() => receiver.counter("hits", { scope: "all" }).value() === 1n, "5s");
  expect(failed).toEqual([]);
});

test("with enforced claims, the warning of a joiner names UDP", async () => {
  const warnings: string[] = [];
  const warn = (_: object, message: string) => void warnings.push(message);
  const options = { signedClaims: "enforce", identityFile: "/identity.json" } as const;
  const { pool } = await start(2, never, (i) => ({ ...options, logger: i === 1 ? { ...logger, warn } : logger }));
  await pool.advance("30s");
  expect(warnings.join("\n")).toMatch(/"enforce" needs UDP/);
});

test.each([1, ...fullOnly(2, 3, 4, 5)])("members that restart in pairs are not listed as leaving: %i", async (seed) => {
  await using pool = await createTestPool({ seed, nodes: 8 });
  for (const i of pool.nodes.keys()) pool.setLink(i, { blocksUdp: true });
  await pool.advance("8s");
  for (const first of [0, 2, 4, 6]) {
    const pair = [first, first + 1];
    await pool.until(Promise.all(pair.map((i) => pool.nodes[i]!.leave().then(() => pool.nodes[i]!.close()))));
    await pool.advance(300);
    for (const i of pair) await pool.restart(i);
    await pool.until(Promise.all(pair.map((i) => pool.nodes[i]!.ready())));
  }
  await pool.advance("5s");
  expect(pool.nodes.map((node) => node.alive().length)).toEqual(pool.nodes.map(() => 7));
});
