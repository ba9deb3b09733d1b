/** Staged roll-outs of whole pools, in virtual time. */
import type { HearsayNode, RolloutStatus } from "hearsay";
import { afterEach, expect, test } from "vitest";
import type { TestPool } from "../../packages/hearsay/src/test-pool/api.ts";
import { createTestPool } from "../../packages/hearsay/src/test-pool/test-pool.ts";

let pool: TestPool;
afterEach(() => pool.close());

/** The version of each node, as its program knows it, and all versions that were applied since the start. */
const installed = new Map<string, string>();
const applied: string[] = [];

/** Takes part with the version that is installed, also after a restart. */
async function takePart(node: HearsayNode, isGood: (version: string) => boolean = () => true): Promise<void> {
  const { name } = node;
  const version = installed.get(name) ?? "1.0";
  installed.set(name, version);
  const apply = (wanted: string) => {
    applied.push(`${name} ${wanted}`);
    installed.set(name, wanted);
  };
  await pool.until(node.rollout("app", { version, apply, isHealthy: () => isGood(installed.get(name)!) }));
}

/** What the nodes have logged about roll-outs themselves, without repetitions. */
const logged = new Set<string>();
const ignore = () => {};
const note = (_: object, text: string) => void (text.startsWith("roll-out of app 2.0") && logged.add(text));
const logger = { trace: ignore, debug: ignore, info: note, warn: note, error: note };

/** Resolves when the nodes have been members for long enough to decide. */
async function start(nodes: number, isGood?: (version: string) => boolean): Promise<readonly HearsayNode[]> {
  installed.clear();
  applied.length = 0;
  logged.clear();
  pool = await createTestPool({ nodes: new Array(nodes).fill({ profile: "local", logger }) });
  for (const node of pool.nodes) await takePart(node, isGood);
  await pool.advance("5s");
  return pool.nodes;
}

const having = (version: string) => [...installed].flatMap(([name, one]) => (one === version ? [name] : []));
const numberOf = (name: string) => Number(name.slice("node-".length));
const status = (node: HearsayNode) => pool.until(node.rollouts.status("app")) as Promise<RolloutStatus>;
const change = (node: HearsayNode, kind: "pause" | "resume" | "stop" | "back") =>
  pool.until(node.rollouts[kind]("app"));

test("a good version reaches all members, stage by stage, and those that join later", async () => {
  const [node] = await start(4);
  await pool.until(node!.rollouts.start("app", "2.0", { stages: [0.1, 0.5, 1], forMs: 2000 }));
  const seen = new Set<number>();
  await pool.until(() => seen.add(having("2.0").length).has(4));
  expect([1, 2, 4].filter((count) => seen.has(count))).toEqual([1, 2, 4]);
  await pool.advance("5s");
  const versions = [{ version: "2.0", members: 4, healthy: 4 }];
  expect(await status(node!)).toMatchObject({ version: "2.0", from: "1.0", phase: "complete", stage: 3, versions });
  await takePart(await pool.add());
  await pool.until(() => having("2.0").length === 5);
});

test("a bad version stops at the canaries, which go back", async () => {
  const [node] = await start(4, (version) => version !== "2.0");
  await pool.until(node!.rollouts.start("app", "2.0", { stages: [0.1, 1], forMs: 5000 }));
  await pool.until(() => applied.length === 2);
  await pool.advance("10s");
  const [canary] = applied[0]!.split(" ");
  expect(applied).toEqual([`${canary} 2.0`, `${canary} 1.0`]);
  expect(await status(node!)).toMatchObject({ phase: "back", reason: "1 of 1 members in stage 1 are unhealthy" });
  expect([...logged]).toEqual([
    "roll-out of app 2.0: stage 1 of 2",
    "roll-out of app 2.0: rolled back: 1 of 1 members in stage 1 are unhealthy",
  ]);
  await expect(change(node!, "resume")).rejects.toMatchObject({ code: "ROLLOUT" });
});

test("a version that ends its process is rolled back, also by processes that start with it", async () => {
  const nodes = await start(5);
  const observer = () => pool.nodes.find(({ name }) => installed.get(name) === "1.0")!;
  await pool.until(nodes[0]!.rollouts.start("app", "2.0", { stages: [0.1, 1], forMs: 5000 }));
  await pool.until(() => having("2.0").length === 1);
  const canary = numberOf(having("2.0")[0]!);
  pool.crash(canary);
  await pool.advance("20s");
  expect(await status(observer())).toMatchObject({ phase: "back", members: { failed: 1 } });
  expect(having("2.0")).toHaveLength(1);
  await takePart(await pool.restart(canary));
  await pool.until(() => having("2.0").length === 0);
});

test.each([
  ["that cannot start, so that the old one does again", "1.0"],
  ["that calls itself by another version", "2.0.0"],
])("an image %s is not installed again and again", async (_, restarted) => {
  const nodes = await start(5);
  await pool.until(nodes[0]!.rollouts.start("app", "2.0", { stages: [0.1, 1], forMs: 100_000 }));
  // Each attempt ends the process of the canary.
  const times: number[] = [];
  const restart = async () => {
    const seen = applied.length;
    await pool.until(() => applied.length > seen, "10m");
    times.push(pool.now());
    const canary = numberOf(applied.at(-1)!.split(" ")[0]!);
    installed.set(`node-${canary}`, applied.at(-1)!.endsWith(" 2.0") ? restarted : "1.0");
    pool.crash(canary);
    await takePart(await pool.restart(canary));
  };
  await restart();
  await restart();
  expect(times[1]! - times[0]!).toBeGreaterThan(60_000);
  await pool.until(() => logged.size > 1, "10m");
  expect([...logged].at(-1)).toBe("roll-out of app 2.0: rolled back: 1 of 1 members in stage 1 are unhealthy");
  await pool.advance("1m");
  expect(having("1.0")).toHaveLength(5);
  expect(applied.filter((line) => line.endsWith("2.0"))).toHaveLength(2);
});

test("a restart after a pause that came before the version was applied is no failed attempt", async () => {
  await start(3);
  await pool.until(pool.nodes[0]!.rollouts.start("app", "2.0", { stages: [0.1, 1], forMs: 100_000 }));
  const canary = () => pool.nodes.findIndex((node) => node.state.get<{ target?: string }>("rollout/app")?.target);
  await pool.until(() => canary() >= 0);
  const index = canary();
  const other = pool.nodes[(index + 1) % 3]!;
  await change(other, "pause");
  await pool.advance("5s");
  expect(applied).toEqual([]);
  pool.crash(index);
  await takePart(await pool.restart(index));
  await pool.advance("10s");
  await change(other, "resume");
  await pool.until(() => applied.length === 1, "30s");
  expect(applied).toEqual([`node-${index} 2.0`]);
});

test("only the larger side of a partition continues, and a stop on the other side holds", async () => {
  const nodes = await start(7);
  await pool.until(nodes[0]!.rollouts.start("app", "2.0", { stages: [0.1, 0.5, 1], forMs: 20_000 }));
  await pool.until(() => having("2.0").length === 1);
  const canary = numberOf(having("2.0")[0]!);
  const others = [...nodes.keys()].filter((index) => index !== canary);
  // The canary is healthy, but on the smaller side, which must not decide for the others. It notices the partition within 20 s.
  const [smaller, larger] = [[canary, ...others.slice(0, 2)], others.slice(2)];
  pool.partition(smaller, larger);
  await pool.advance("30s");
  expect(await status(nodes[canary]!)).toMatchObject({ phase: "running", stage: 1 });
  expect(smaller.filter((index) => installed.get(`node-${index}`) === "2.0")).toEqual([canary]);
  await change(nodes[canary]!, "stop");
  await pool.advance("5s");
  expect(await status(nodes[larger[0]!]!)).toMatchObject({ phase: "running" });
  pool.heal();
  const phases = () => Promise.all(nodes.map(async (node) => (await status(node)).phase));
  await pool.advance("20s");
  expect(new Set(await phases())).toEqual(new Set(["stopped"]));
  const before = applied.length;
  await pool.advance("10s");
  expect(applied).toHaveLength(before);
});

test("two operators at the same moment: one roll-out remains, and a stop wins over a resume", async () => {
  const nodes = await start(4);
  const options = { stages: [0.5, 1], forMs: 5000 };
  const [a, b] = nodes as [HearsayNode, HearsayNode];
  await pool.until(Promise.all([a.rollouts.start("app", "2.0", options), b.rollouts.start("app", "3.0", options)]));
  await pool.advance("3s");
  const found = await Promise.all(nodes.map(async (node) => (await status(node)).version));
  expect(new Set(found).size).toBe(1);
  await expect(pool.until(a.rollouts.start("app", "4.0"))).rejects.toMatchObject({ code: "ROLLOUT" });
  await change(a, "pause");
  await pool.advance("1s");
  await pool.until(Promise.all([a.rollouts.resume("app"), b.rollouts.stop("app")]));
  await pool.advance("20s");
  expect(await status(a)).toMatchObject({ phase: "stopped", reason: "by an operator" });
  expect(having(found[0]!).length).toBeLessThan(4);
  await pool.until(a.rollouts.start("app", "4.0", { stages: [1], forMs: 1000 }));
  await pool.until(() => having("4.0").length === 4);
});

test("a version that raises an aggregate of the pool is rolled back", async () => {
  const [node] = await start(4);
  for (const one of pool.nodes) {
    const errors = () => (installed.get(one.name) === "2.0" ? 1 : 0);
    one.aggregate("errors", errors, { roundMs: 100, epochRounds: 20 });
  }
  const aggregate = { name: "errors", most: 0.1 };
  await pool.until(node!.rollouts.start("app", "2.0", { stages: [0.1, 1], forMs: 5000, aggregate }));
  await pool.until(() => applied.length === 2);
  expect(having("1.0")).toHaveLength(4);
  expect(await status(node!)).toMatchObject({ phase: "back", reason: "the mean of errors was 0.250 in stage 1" });
});

test("a pause holds back members that have not begun, and a failed version is tried again", async () => {
  const [node] = await start(1);
  const calls: string[] = [];
  const apply = async (version: string) => {
    calls.push(version);
    if (calls.length === 1) throw new Error("no space");
  };
  await pool.until(node!.rollout("disk", { version: "1.0", apply }));
  await pool.until(node!.rollouts.start("disk", "2.0", { stages: [1], forMs: 3_600_000 }));
  const report = () => node!.state.get<{ health: string; problem?: string }>("rollout/disk")!;
  await pool.until(() => report().health === "applying");
  await pool.until(node!.rollouts.pause("disk"));
  await pool.advance("10s");
  expect([calls, report()]).toEqual([[], { version: "1.0", health: "healthy" }]);
  await pool.until(node!.rollouts.resume("disk"));
  await pool.until(() => report().health === "unhealthy");
  expect(report().problem).toBe("no space");
  await pool.until(() => report().health === "healthy", "2m");
  expect(calls).toEqual(["2.0", "2.0"]);
});

test("a version that takes too long is rolled back, and is not applied twice at the same time", async () => {
  const [node] = await start(1);
  const calls: string[] = [];
  let running = 0;
  const apply = async (version: string, { signal }: { signal: AbortSignal }) => {
    calls.push(version);
    expect(++running).toBe(1);
    if (version === "2.0") await new Promise((resolve) => signal.addEventListener("abort", resolve));
    running--;
    signal.throwIfAborted();
  };
  await pool.until(node!.rollout("slow", { version: "1.0", apply }));
  await pool.until(node!.rollouts.start("slow", "2.0", { stages: [1], forMs: 70_000, applyTimeoutMs: 20_000 }));
  const now = () => pool.until(node!.rollouts.status("slow")) as Promise<RolloutStatus>;
  await pool.until(() => calls.length === 1);
  await pool.advance("19s");
  expect(await now()).toMatchObject({ applyTimeoutMs: 20_000, members: { pending: 1 }, problems: [] });
  await pool.advance("2s");
  const problems = [{ member: node!.name, problem: "2.0: timed out after 20 s" }];
  expect(await now()).toMatchObject({ members: { unhealthy: 1 }, problems });
  // The second attempt, after a minute, does not make the member look better.
  await pool.until(() => calls.at(-1) === "1.0", "3m");
  expect(calls).toEqual(["2.0", "2.0", "1.0"]);
  expect(await now()).toMatchObject({ phase: "back", reason: "1 of 1 members in stage 1 are unhealthy" });
});
