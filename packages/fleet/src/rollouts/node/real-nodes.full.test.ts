/** Roll-outs among real nodes: wrong clocks, and the files that outlast a process. */

import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { realDisk } from "@hearsay/node/disk/disk";
import { systemPlatform } from "@hearsay/node/platform/platform";
import { Scheduler, systemTime } from "@hearsay/node/time/scheduler";
import type { HearsayNode, NodeOptions } from "hearsay/api";
import { createNode, createNodeOn } from "hearsay/node";
import { afterAll, describe, expect, test } from "vitest";
import { stateFiles } from "./devices/state-files.ts";
import { Attempts } from "./members/attempts.ts";
import { Guard } from "./model/guard.ts";
import { FakeRecords } from "./testing/fake-records.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-real-rollouts-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function start(name: string, seed?: HearsayNode, options: NodeOptions = {}, aheadMs = 0): Promise<HearsayNode> {
  const all = {
    name,
    bind: "127.0.0.1:0",
    profile: "wan",
    seeds: seed ? [`${seed.address}:${seed.port}`] : [],
    ...options,
  } as const;
  if (aheadMs === 0) return createNode(all);
  const scheduler = new Scheduler({ ...systemTime, wallNow: () => Date.now() + aheadMs });
  return createNodeOn({ ...systemPlatform(), scheduler }, all);
}

const part = { version: "1", apply() {} };

describe("real nodes", () => {
  test.each([
    [600_000, "ahead of"],
    [-600_000, "behind"],
  ])("a command of a node whose clock is %i ms off fails, and writes nothing", async (aheadMs, word) => {
    await using member = await start("member");
    const queries: string[] = [];
    member.on("query", ({ name }) => queries.push(name));
    await member.rollout("app", part);
    await using desk = await start("desk", member, {}, aheadMs);
    await expect.poll(() => desk.state.of("member").get("rollout/app")).toBeDefined();
    const message = `the clock on desk is 10 minutes ${word} the clock on member`;
    await expect(desk.rollouts.start("app", "2")).rejects.toThrow(message);
    await expect(desk.rollouts.back("app")).rejects.toThrow(message);
    expect([await desk.rollouts.names(), queries]).toEqual([[], []]);
  });

  test("the status names a member whose clock makes it miss the plan", async () => {
    await using desk = await start("desk");
    await using _right = await start("right", desk);
    await using slow = await start("slow", desk, {}, -600_000);
    await desk.rollout("app", part);
    await slow.rollout("app", part);
    await expect.poll(() => desk.alive().length).toBe(2);
    await desk.rollouts.start("app", "2", { stages: [1] });
    const finding = async () =>
      (await desk.rollouts.status("app"))?.findings?.first.find(({ name }) => name === "slow");
    await expect
      .poll(async () => (await finding())?.text)
      .toMatch(/has not begun to apply 2: .* synchronize its clock/);
  });

  test("an abort ends the calls that wait for the key of the node", async () => {
    let release = () => {};
    const released = new Promise<void>((resolve) => {
      release = resolve;
    });
    const disk = { ...realDisk, temporaryFolder: () => released.then(realDisk.temporaryFolder) };
    await using desk = await createNodeOn({ ...systemPlatform(), disk }, { name: "desk", bind: "127.0.0.1:0" });
    using _ = { [Symbol.dispose]: release };
    await desk.rollout("app", part);
    const calls = [
      (signal: AbortSignal) => desk.rollouts.key({ signal }),
      (signal: AbortSignal) => desk.rollouts.start("app", "2", { signal }),
    ];
    for (const call of calls) {
      const controller = new AbortController();
      setImmediate(() => controller.abort());
      await expect(call(controller.signal)).rejects.toMatchObject({ code: "ABORTED" });
    }
    expect(await desk.rollouts.names()).toEqual([]);
  });

  test("a node with a state file keeps the signed plan and its end when the pool has lost them", async () => {
    await using desk = await start("desk", undefined, { files: { folder: join(folder, "desk") } });
    const { publicKey, isKept } = await desk.rollouts.key();
    const options = { rolloutOperators: [publicKey], stateFile: join(folder, "state") };
    await desk.rollout("app", part);
    await desk.rollouts.start("app", "2");
    await desk.rollouts.stop("app");
    const first = await start("member", desk, options);
    await expect.poll(async () => (await first.rollouts.status("app"))?.phase).toBe("stopped");
    await first.close();
    for (const file of ["state", "state.keys", "state.log"]) rmSync(join(folder, file), { force: true });
    await using second = await start("member", undefined, options);
    expect([isKept, await second.rollouts.status("app")]).toMatchObject([true, { version: "2", phase: "stopped" }]);
  });
});

test("the first format of each file opens", async () => {
  const key = "5XHfeT3KS0WYX3BT1pP4_Haqc7zr5kZywi-P4eTt3bo";
  const copy = join(folder, "stored");
  cpSync(new URL("../../../../../tests/compatibility/stored-rollouts", import.meta.url), copy, { recursive: true });
  const context = { disk: realDisk, self: "a", records: new FakeRecords().join("a"), logger: undefined };
  const guard = await new Guard({
    ...context,
    operators: () => [key],
    path: join(copy, "state.signed-rollouts"),
  }).load();
  const { plan, marks } = guard.obey("app", undefined)!;
  expect([plan.version, marks.isComplete]).toEqual(["2", true]);
  // The signature of the plan is still valid, too.
  const fresh = new Guard({ ...context, operators: () => [key], path: undefined });
  expect(fresh.obey("app", { plan, marks, commands: {} })?.plan).toEqual(plan);
  // These two were written by 860c2624.
  const attempts = new Attempts("app", { ...context, stateFile: join(copy, "state") });
  await attempts.load();
  expect(attempts.last(plan)).toEqual({ version: "2", before: "1", failures: 0 });
  const report = { version: "2", target: "2", health: "healthy", rollout: plan.id, before: "1" };
  expect(await stateFiles(copy, realDisk).load("app")).toEqual({ report, failures: 0, waits: 0 });
});
