/** Tests the orders of a gateway to its devices, and when it counts them, in virtual time. */

import { filePrefix } from "@hearsay/features/state/protocol/config/reserved-keys";
import { Scheduler } from "@hearsay/node/time/scheduler";
import { expect, test, vi } from "vitest";
import { turns } from "../../../../../node/src/testing/fake-machine.ts";
import { recordingLogger } from "../../../../../node/src/testing/recording-logger.ts";
import type { GatewayCount } from "../../protocol/device-count.ts";
import { decodeDeviceOrder, encodeDeviceReport } from "../../protocol/device-messages.ts";
import type { Report } from "../../protocol/member.ts";
import { hasBegun } from "../../protocol/roster.ts";
import type { Records } from "../model/records.ts";
import type { RolloutStartOptions } from "../model/rollout-api.ts";
import { changeRollout } from "../operator.ts";
import { statusOf } from "../progress/status.ts";
import { FakeRecords, operatorOf } from "../testing/fake-records.ts";
import { startWithAnyGate } from "../testing/fleet-rollout.ts";
import { GatewayRollouts } from "./gateway-rollouts.ts";

const healthy: Report = { version: "1", health: "healthy" };

function stand() {
  const pool = new FakeRecords();
  const { time } = pool;
  const { logger, lines } = recordingLogger();
  const own = pool.join("gw");
  const counts: { readonly at: number; readonly count: GatewayCount | undefined }[] = [];
  const records: Records = {
    ...own,
    reportDevices: (count) => {
      counts.push({ at: time.now(), count });
      return own.reportDevices(count);
    },
  };
  const state = { hasJoined: true, gateways: ["gw"], isMoved: (_: string) => false };
  const gateway = new GatewayRollouts({
    self: "gw",
    records,
    logger,
    scheduler: new Scheduler(time),
    meanOf: () => undefined,
    prefetch: async () => undefined,
    gateways: () => state.gateways,
    homeOf: (device) => (state.isMoved(device) ? "other" : "gw"),
    hasJoined: () => state.hasJoined,
  });
  const report = (device: string, given: Report | undefined = healthy, name = "app", periodMs = 60_000) =>
    gateway.onReport(device, encodeDeviceReport({ name, periodMs, ...(given && { report: given }) }));
  const orderFor = (...given: Parameters<typeof report>) => decodeDeviceOrder(report(...given) as Uint8Array)!;
  const start = async (version: string, options: RolloutStartOptions = {}) => {
    // By then the gateway has published the number of its devices.
    time.advance(10_000);
    await turns();
    await startWithAnyGate(own, version, { stages: [1], ...options });
  };
  return { counts, gateway, lines, orderFor, own, pool, records, report, start, state, time };
}

test("a device gets the new version two seconds after the last change of the roll-out", async () => {
  const { orderFor, own, pool, report, start, state, time } = stand();
  const none = { id: "", isRunning: false, isNew: false, isFile: false, timeoutMs: 0 };
  expect(orderFor("d1")).toEqual(none);
  await start("2", { applyTimeoutMs: 7000, atLeast: 1 });
  const { id } = own.rollout("app")!.plan;
  expect(orderFor("d1")).toEqual({ ...none, id, isRunning: true });
  await own.mark("app", own.rollout("app")!.plan, "stage-0", 1);
  const seen: (string | undefined)[] = [orderFor("d1").version];
  for (const ms of [1999, 1]) {
    time.advance(ms);
    seen.push(orderFor("d1").version);
  }
  expect(seen).toEqual([undefined, undefined, "2"]);
  expect(orderFor("d1")).toEqual({ id, isRunning: true, version: "2", isNew: true, isFile: false, timeoutMs: 7000 });
  pool.shared.set(`${filePrefix}app\0${own.rollout("app")!.plan.version}`, {
    key: "",
    value: new Uint8Array(),
    writer: "gw",
    ms: 0,
  });
  expect(orderFor("d1").isFile).toBe(true);
  expect([orderFor("d1", undefined, ""), orderFor("d1", healthy, "other")]).toEqual([none, none]);
  state.hasJoined = false;
  expect(orderFor("d1")).toEqual(none);
  expect([report("d1", healthy, "a/b"), report("d1", healthy, "")]).toEqual([undefined, expect.anything()]);
});

test("a device that has the version, and one that must go back", async () => {
  const { orderFor, own, start } = stand();
  orderFor("d1");
  await start("2");
  await own.mark("app", own.rollout("app")!.plan, "stage-0", 1);
  orderFor("d1");
  await changeRollout(operatorOf(own), "app", "back", undefined);
  const installed: Report = {
    version: "2",
    target: "2",
    before: "1",
    rollout: own.rollout("app")!.plan.id,
    health: "healthy",
  };
  // The end of a roll-out needs no time to settle.
  expect(orderFor("d1", installed)).toMatchObject({ version: "1", isNew: false, isRunning: false });
});

test("a version that is too long for devices is refused with one line", async () => {
  const { lines, orderFor, start, time } = stand();
  orderFor("d1");
  await start("x".repeat(79));
  for (let i = 0; i < 5; i++) {
    time.advance(5000);
    await turns();
    expect(orderFor("d1").version).toBeUndefined();
  }
  expect(lines.map(({ level, message }) => `${level}: ${message.replace(/x+/, "LONG")}`)).toEqual([
    "warn: roll-out of app LONG: devices will not receive this version, because the version string is longer than 80 bytes",
  ]);
});

test("devices are counted every ten seconds, and in a roll-out ten times in the time that a stage must be healthy", async () => {
  /** Seconds between the counts, while new devices arrive all the time. */
  const gapsFor = async (forMs: number | undefined) => {
    const { counts, gateway, report, start, time } = stand();
    report("d0");
    if (forMs !== undefined) await start("2", { forMs, atLeast: 1000 });
    time.advance(20_000);
    const from = counts.length;
    for (let device = 1; counts.length < from + 4; device++) {
      report(`d${device}`);
      time.advance(100);
      await turns();
    }
    gateway.close();
    expect(time.timers).toEqual([]);
    return counts.slice(from + 1).map(({ at }, i) => Math.round((at - counts[from + i]!.at) / 100) / 10);
  };
  expect([await gapsFor(undefined), await gapsFor(1000), await gapsFor(20_000), await gapsFor(300_000)]).toEqual([
    [10, 10, 10],
    [0.5, 0.5, 0.5],
    [2, 2, 2],
    [5, 5, 5],
  ]);
});

test("a count is published when it changes, again after an error, and removed with the last device", async () => {
  const { counts, gateway, pool, report, state, time } = stand();
  const run = async (ms: number) => {
    for (let passed = 0; passed < ms; passed += 1000) {
      time.advance(1000);
      await turns();
    }
  };
  const hour = 3_600_000;
  report("d1", healthy, "app", hour);
  await run(60_000);
  const before = counts.length;
  await run(30_000);
  expect(counts.length).toBe(before);
  pool.failure = new Error("full");
  report("d2", healthy, "app", hour);
  await run(30_000);
  expect(counts.length).toBeGreaterThan(before + 1);
  pool.failure = undefined;
  await run(10_000);
  const repaired = counts.length;
  await run(30_000);
  expect([counts.length, pool.join("gw").gateways()]).toMatchObject([repaired, [{ name: "gw" }]]);
  // Another gateway takes over all devices.
  state.gateways = ["gw", "other"];
  state.isMoved = () => true;
  await run(30_000);
  expect([counts.at(-1)!.count, pool.join("gw").gateways()]).toEqual([undefined, []]);
  gateway.close();
});

/** A gateway in a first stage that has nearly all devices. `announce` resolves to the version that a device may install. */
async function inFirstStage() {
  const made = stand();
  const { orderFor, own, report, start, time } = made;
  orderFor("d1");
  await start("2", { stages: [0.999, 1] });
  const { plan } = own.rollout("app")!;
  await own.mark("app", plan, "stage-0", 0.999);
  time.advance(10_000);
  const announce = async (device: string, meanwhile = async () => {}) => {
    const answer = report(device, { version: "1", target: "2", health: "applying", rollout: plan.id });
    await meanwhile();
    for (let i = 0; i < 2; i++) {
      time.advance(500);
      await turns();
    }
    return decodeDeviceOrder((await answer)!)!.version;
  };
  /** The number of installations in the roster, after some counts. */
  const openLater = async () => {
    for (let i = 0; i < 4; i++) {
      time.advance(5000);
      await turns();
    }
    return [...own.roster("app", plan).values()].filter(hasBegun).length;
  };
  return { ...made, announce, openLater, plan };
}

test("a canary waits while its installation cannot be recorded, and the status says so", async () => {
  const { announce, own, pool, time } = await inFirstStage();
  pool.failure = new Error("full");
  expect([await announce("d1"), await announce("d1")]).toEqual([undefined, undefined]);
  pool.failure = undefined;
  time.advance(5000);
  expect(statusOf(own, "app")!.warnings).toEqual([expect.stringContaining("the shared map has no room")]);
  expect(await announce("d1")).toBe("2");
  time.advance(5000);
  expect(statusOf(own, "app")!.warnings).toEqual([]);
});

test("a roll-out that stops while an announcement waits gives the device no version", async () => {
  const { announce, own } = await inFirstStage();
  expect(await announce("d1", () => changeRollout(operatorOf(own), "app", "stop", undefined))).toBeUndefined();
});

test("a refusal after a failed write leaves no open installation", async () => {
  const { announce, openLater, pool } = await inFirstStage();
  pool.failure = new Error("full");
  expect(await announce("d1")).toBeUndefined();
  pool.failure = undefined;
  expect(await openLater()).toBe(0);
});

test("a pause during the wait leaves only the installation of a device that has begun", async () => {
  const { announce, openLater, own } = await inFirstStage();
  expect(await announce("d1")).toBe("2");
  expect(await announce("d2", () => changeRollout(operatorOf(own), "app", "pause", undefined))).toBeUndefined();
  expect(await announce("d1")).toBeUndefined();
  expect(await openLater()).toBe(1);
});

test("a late report without the installation does not erase its record", async () => {
  const { announce, openLater, report } = await inFirstStage();
  await announce("d1");
  void report("d1");
  expect(await openLater()).toBe(1);
});

test("a check-in does not read the roster when its sample is full", async () => {
  const { own, records, report } = await inFirstStage();
  // The gateway has counted one device, so the hash draws all of these.
  for (let i = 0; i < 600; i++) report(`early-${i}`);
  expect(own.roster("app", own.rollout("app")!.plan).size).toBeGreaterThanOrEqual(500);
  using reads = vi.spyOn(records as { roster: Records["roster"] }, "roster");
  for (let i = 0; i < 100; i++) report(`late-${i}`);
  // A few devices lie outside the stage, where the sample has room.
  expect(reads.mock.calls.length).toBeLessThan(10);
});
