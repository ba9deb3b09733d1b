/** `waitForRollout` resolves only at the real end of a roll-out, and rejects when it cannot see that end. Time is virtual. */
import { readFileSync } from "node:fs";
import type { HearsayNode, RolloutStartOptions } from "hearsay";
import { waitForRollout } from "hearsay/app";
import { createTestPool, type TestPool } from "hearsay/testing";
import { describe, expect, test, vi } from "vitest";
import { Fleet, kinds } from "./rollout-fleet.ts";

/** Begins a wait, whose state a test can read without awaiting it. */
function begin(node: HearsayNode, options?: { signal: AbortSignal }) {
  const wait = { isOver: false, result: waitForRollout(node, "app", options) };
  const end = () => (wait.isOver = true);
  wait.result.then(end, end);
  return wait;
}

describe.each(kinds)("with %s", (kind) => {
  test("a good version resolves as complete, after a pause", async () => {
    await using fleet = await Fleet.open(kind);
    await fleet.during(fleet.start("2"));
    await fleet.during(fleet.desk.rollouts.pause("app"));
    const wait = begin(fleet.desk);
    await fleet.run(40);
    expect(wait.isOver).toBe(false);
    await fleet.during(fleet.desk.rollouts.resume("app"));
    expect(await fleet.pool.until(wait.result, "5m")).toMatchObject({ phase: "complete", version: "2" });
    expect(fleet.installed).toEqual(["2", "2"]);
  });

  test("a bad version resolves when the old one is installed again", async () => {
    let finishRollback = () => {};
    const rollback = new Promise<void>((resolve) => (finishRollback = resolve));
    await using fleet = await Fleet.open(kind, {
      isHealthy: ({ version }) => version === "1",
      async apply(machine, version) {
        if (version === "1") await rollback;
        machine.version = version;
      },
    });
    await fleet.during(fleet.start("2"));
    const wait = begin(fleet.desk);
    await fleet.until(({ phase }) => phase === "back");
    await fleet.run(30);
    expect([wait.isOver, fleet.installed]).toEqual([false, ["2", "2"]]);
    finishRollback();
    expect(await fleet.pool.until(wait.result, "1m")).toMatchObject({ phase: "back", returning: 0 });
    expect(fleet.installed).toEqual(["1", "1"]);
  });
});

test("a removed plan rejects", async () => {
  await using fleet = await Fleet.open("members");
  await fleet.during(fleet.start("2", { forMs: 600_000 }));
  const { result } = begin(fleet.desk);
  await fleet.run(2);
  await fleet.forge([...fleet.keys().keys()].find((key) => key.endsWith("app"))!, undefined);
  await expect(fleet.pool.until(result)).rejects.toThrow("was replaced or removed");
});

/** Starts a roll-out that runs until the test ends it. */
async function startLong(pool: TestPool, options?: RolloutStartOptions): Promise<void> {
  await pool.advance("25s");
  await pool.until(pool.nodes[0]!.rollouts.start("app", "2", { stages: [1], forMs: 3_600_000, ...options }));
  await pool.advance("25s");
}

/** The first node takes no part; the two others do. */
async function runningPool(): Promise<TestPool> {
  const pool = await createTestPool({ nodes: [{ stateFile: "state" }, {}, {}], disk: "memory" });
  for (const node of pool.nodes.slice(1)) await pool.until(node.rollout("app", { version: "1", apply() {} }));
  await startLong(pool);
  return pool;
}

test("a stop resolves, and so does a later call", async () => {
  await using pool = await runningPool();
  const { result } = begin(pool.nodes[1]!);
  await pool.until(pool.nodes[0]!.rollouts.stop("app"));
  expect(await pool.until(result)).toMatchObject({ phase: "stopped" });
  expect(await waitForRollout(pool.nodes[1]!, "app")).toMatchObject({ phase: "stopped" });
});

test("a replacement rejects, and does not report the next roll-out's end", async () => {
  await using pool = await runningPool();
  const { result } = begin(pool.nodes[0]!);
  await pool.advance("100ms");
  await pool.nodes[0]!.rollouts.stop("app");
  await pool.nodes[0]!.rollouts.start("app", "3", { stages: [1], forMs: 0 });
  await expect(pool.until(result)).rejects.toThrow("the roll-out of app 2 was replaced");
});

test("a node that starts cut off waits for the pool's roll-out, and does not report the one in its state file", async () => {
  await using pool = await runningPool();
  await pool.until(pool.nodes[0]!.rollouts.stop("app"));
  await pool.until(pool.nodes[0]!.saveState());
  await pool.advance("5s");
  const index = pool.nodes.length;
  await pool.until((await pool.add({ stateFile: "late" })).ready());
  await pool.until(pool.nodes[index]!.saveState());
  pool.crash(index);
  await pool.until(pool.nodes[0]!.rollouts.start("app", "3", { stages: [1], forMs: 0 }));
  pool.partition([0, 1, 2], [index]);
  const node = await pool.restart(index);
  expect(await node.rollouts.status("app")).toMatchObject({ version: "2", phase: "stopped" });
  const wait = begin(node);
  await pool.advance("20s");
  expect(wait.isOver).toBe(false);
  pool.heal();
  expect(await pool.until(wait.result, "3m")).toMatchObject({ version: "3", phase: "complete" });
});

test("a halted roll-out has not ended", async () => {
  await using pool = await runningPool();
  const wait = begin(pool.nodes[1]!);
  pool.crash(2);
  await pool.advance("1m");
  expect((await pool.nodes[1]!.rollouts.status("app"))!.warnings).toEqual([expect.stringContaining("is halted")]);
  expect(wait.isOver).toBe(false);
});

test("a rollback on the small side of a partition has not ended", async () => {
  await using pool = await runningPool();
  pool.partition([0], [1, 2]);
  await pool.advance("1m");
  await pool.until(pool.nodes[0]!.rollouts.back("app"));
  const wait = begin(pool.nodes[0]!);
  await pool.advance("30s");
  expect(wait.isOver).toBe(false);
  pool.heal();
  expect(await pool.until(wait.result, "3m")).toMatchObject({ returning: 0, versions: [{ version: "1", members: 2 }] });
});

describe("a rollback of devices", () => {
  /** The last node is the only gateway. All devices have the new version. */
  async function openSite(options?: RolloutStartOptions) {
    const pool = await createTestPool({ nodes: [{}, {}, { devices: true }] });
    const installed = ["1", "1", "1"];
    for (const i of installed.keys()) {
      const app = { version: () => installed[i]!, apply: (version: string) => (installed[i] = version) };
      await pool.addDevice({ periodMs: 10_000, awakeMs: 3000, power: "battery", rollouts: { app } });
      await pool.advance("3s");
    }
    await startLong(pool, options);
    expect(installed).toEqual(["2", "2", "2"]);
    return { pool, installed, desk: pool.nodes[0]!, [Symbol.asyncDispose]: () => pool.close() };
  }

  test.each(["crashed", "left"])("has not ended while their gateway has %s", async (fault) => {
    await using site = await openSite();
    const { pool, desk, installed } = site;
    if (fault === "left") await pool.until(pool.nodes[2]!.leave());
    pool.crash(2);
    await pool.until(desk.rollouts.back("app"));
    const wait = begin(desk);
    await pool.advance("1m");
    expect(wait.isOver).toBe(false);
    await pool.restart(2);
    expect(await pool.until(wait.result, "5m")).toMatchObject({ phase: "back", returning: 0 });
    expect(installed).toEqual(["1", "1", "1"]);
  });

  test("says so if it is not confirmed in twice the time limit", async () => {
    await using site = await openSite({ applyTimeoutMs: 40_000 });
    const { pool, desk } = site;
    pool.crash(2);
    await pool.until(desk.rollouts.back("app"));
    const wait = begin(desk);
    await pool.advance("79s");
    expect(wait.isOver).toBe(false);
    expect(await pool.until(wait.result, "3s")).toMatchObject({ phase: "back", returning: 1 });
  });
});

test.each(["ABORTED", "LEFT", "CLOSED"] as const)("rejects with %s, during the call and before it", async (code) => {
  await using pool = await runningPool();
  const [node, stop] = [pool.nodes[0]!, new AbortController()];
  const { result } = begin(node, { signal: stop.signal });
  await pool.advance("100ms");
  if (code === "ABORTED") stop.abort();
  else await pool.until(code === "LEFT" ? node.leave() : node.close());
  // Virtual time stands still here.
  await expect(result).rejects.toMatchObject({ code });
  await expect(waitForRollout(node, "app", { signal: stop.signal })).rejects.toMatchObject({ code });
  expect(await pool.nodes[1]!.rollouts.status("app")).toMatchObject({ phase: "running" });
});

test("an aborted signal also rejects if the roll-out has ended", async () => {
  await using pool = await runningPool();
  await pool.until(pool.nodes[0]!.rollouts.stop("app"));
  await expect(begin(pool.nodes[0]!, { signal: AbortSignal.abort() }).result).rejects.toMatchObject({
    code: "ABORTED",
  });
});

test("the sample of docs/fleets/rollouts.md reports a bad version", async () => {
  await using pool = await createTestPool({ nodes: 1 });
  const [node, error] = [pool.nodes[0]!, vi.fn()];
  await pool.until(node.rollout("settings", { version: "1", apply() {}, isHealthy: () => false }));
  const page = readFileSync(new URL("../../docs/fleets/rollouts.md", import.meta.url), "utf8");
  const [, body] = /```ts\nimport [^\n]*waitForRollout[^\n]*(.*?)```/s.exec(page)!;
  const sample = new Function("node", "waitForRollout", "signal", "console", `return (async () => {${body}})()`);
  await pool.until(sample(node, waitForRollout, undefined, { error }), "10m");
  expect(error.mock.calls).toEqual([[expect.stringMatching(/^version 2 has failed: .*unhealthy/)]]);
});

test("wrong arguments reject", async () => {
  await using pool = await createTestPool({ nodes: 1 });
  const node = pool.nodes[0]!;
  const rejected = (code: string, ...args: unknown[]) =>
    expect(Reflect.apply(waitForRollout, undefined, args)).rejects.toMatchObject({ code });
  await rejected("ROLLOUT", node, "unknown");
  await rejected("BAD_KEY_NAME", node, "a/b");
  await rejected("BAD_OPTION", node, "app", { signal: 1000 });
  await rejected("BAD_OPTION", Promise.resolve(node), "app");
  await rejected("BAD_OPTION", node.rollouts, "app");
  await rejected("UNSUPPORTED", { rollout() {} }, "app");
});
