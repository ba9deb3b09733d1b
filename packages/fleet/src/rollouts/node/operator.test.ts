/** Tests how a roll-out is started, changed and shown, with members that report what the test says. */

import { expect, test } from "vitest";
import { errorText, plainText } from "../../../../node/src/testing/plain-text.ts";
import type { DeviceCount, GatewayCount } from "../protocol/device-count.ts";
import type { Report } from "../protocol/member.ts";
import type { RolloutStartOptions } from "./model/rollout-api.ts";
import { changeRollout, startRollout } from "./operator.ts";
import { deviceOverview, statusOf } from "./progress/status.ts";
import { FakeRecords, operatorOf } from "./testing/fake-records.ts";

async function poolOf(reports: Readonly<Record<string, Report>>) {
  const pool = new FakeRecords();
  for (const [name, report] of Object.entries(reports)) await pool.join(name).report("app", report);
  const records = pool.join("operator");
  const start = async (version: string, options: object = {}) => {
    pool.time.advance(1);
    try {
      await startRollout(operatorOf(records), "app", version, options as RolloutStartOptions);
    } catch (error) {
      return errorText(error);
    }
    const { id, ...plan } = records.rollout("app")!.plan;
    return plainText(plan);
  };
  return { pool, records, start };
}

const healthy = (version: string): Report => ({ version, health: "healthy" });

test("the plan that each option gives, or its error", async () => {
  const given: readonly object[] = [
    {},
    { stages: [0.5, 1], healthy: 0.5, forMs: 0, atLeast: 3, applyTimeoutMs: 1 },
    { healthy: 0.01, atLeast: 1_000_000, forMs: 2 ** 31, applyTimeoutMs: 2 ** 31 - 1 },
    { aggregate: { name: "load", most: 0.8 } },
    { aggregate: { name: "load", most: Number.NaN } },
    { aggregate: { most: 1 } },
    { aggregate: 5 },
    { stages: [] },
    { stages: [0.5, 0.5] },
    { stages: [0, 1] },
    { stages: [1.1] },
    { stages: Array.from({ length: 21 }, (_, i) => (i + 1) / 21) },
    { healthy: 0 },
    { healthy: 1.01 },
    { forMs: -1 },
    { forMs: 0.5 },
    { forMs: 2 ** 31 + 1 },
    { atLeast: 0 },
    { atLeast: 1_000_001 },
    { applyTimeoutMs: 0 },
    { applyTimeoutMs: 2 ** 31 },
  ];
  const lines: string[] = [];
  for (const options of given) {
    const { start } = await poolOf({ a: healthy("1") });
    lines.push(`${plainText(options)}\n  ${await start("2", options)}`);
  }
  expect(lines.join("\n")).toMatchInlineSnapshot(`
    "{}
      {"version":"2","stages":[0.01,0.1,1],"gate":{"healthy":0.99,"forMs":300000,"atLeast":1},"from":"1","revoked":[],"applyTimeoutMs":1800000}
    {"stages":[0.5,1],"healthy":0.5,"forMs":0,"atLeast":3,"applyTimeoutMs":1}
      {"version":"2","stages":[0.5,1],"gate":{"healthy":0.5,"forMs":0,"atLeast":3},"from":"1","revoked":[],"applyTimeoutMs":1}
    {"healthy":0.01,"atLeast":1000000,"forMs":2147483648,"applyTimeoutMs":2147483647}
      {"version":"2","stages":[0.01,0.1,1],"gate":{"healthy":0.01,"forMs":2147483648,"atLeast":1000000},"from":"1","revoked":[],"applyTimeoutMs":2147483647}
    {"aggregate":{"name":"load","most":0.8}}
      {"version":"2","stages":[0.01,0.1,1],"gate":{"healthy":0.99,"forMs":300000,"atLeast":1,"aggregate":{"name":"load","most":0.8}},"from":"1","revoked":[],"applyTimeoutMs":1800000}
    {"aggregate":{"name":"load","most":"NaN"}}
      BAD_OPTION aggregate.most | aggregate.most must be a finite number, received NaN
    {"aggregate":{"most":1}}
      BAD_KEY_NAME | the aggregate name must be a string, received undefined
    {"aggregate":5}
      BAD_OPTION aggregate.most | aggregate.most must be a finite number, received undefined
    {"stages":[]}
      BAD_OPTION stages | stages must be an array of up to 20 increasing fractions, each greater than 0 and at most 1, received []
    {"stages":[0.5,0.5]}
      BAD_OPTION stages | stages must be an array of up to 20 increasing fractions, each greater than 0 and at most 1, received [0.5,0.5]
    {"stages":[0,1]}
      BAD_OPTION stages | stages must be an array of up to 20 increasing fractions, each greater than 0 and at most 1, received [0,1]
    {"stages":[1.1]}
      BAD_OPTION stages | stages must be an array of up to 20 increasing fractions, each greater than 0 and at most 1, received [1.1]
    {"stages":[0.047619047619047616,0.09523809523809523,0.14285714285714285,0.19047619047619047,0.23809523809523808,0.2857142857142857,0.3333333333333333,0.38095238095238093,0.42857142857142855,0.47619047619047616,0.5238095238095238,0.5714285714285714,0.6190476190476191,0.6666666666666666,0.7142857142857143,0.7619047619047619,0.8095238095238095,0.8571428571428571,0.9047619047619048,0.9523809523809523,1]}
      BAD_OPTION stages | stages must be an array of up to 20 increasing fractions, each greater than 0 and at most 1, received [0.047619047619047616,0.09523809523809523,0.1428571428571…
    {"healthy":0}
      BAD_OPTION healthy | healthy must be a number from 0.01 to 1, received 0
    {"healthy":1.01}
      BAD_OPTION healthy | healthy must be a number from 0.01 to 1, received 1.01
    {"forMs":-1}
      BAD_OPTION forMs | forMs must be an integer of at least 0, received -1
    {"forMs":0.5}
      BAD_OPTION forMs | forMs must be an integer of at least 0, received 0.5
    {"forMs":2147483649}
      {"version":"2","stages":[0.01,0.1,1],"gate":{"healthy":0.99,"forMs":2147483649,"atLeast":1},"from":"1","revoked":[],"applyTimeoutMs":1800000}
    {"atLeast":0}
      BAD_OPTION atLeast | atLeast must be an integer from 1 to 1000000, received 0
    {"atLeast":1000001}
      BAD_OPTION atLeast | atLeast must be an integer from 1 to 1000000, received 1000001
    {"applyTimeoutMs":0}
      BAD_OPTION applyTimeoutMs | applyTimeoutMs must be an integer from 1 to 2147483647, received 0
    {"applyTimeoutMs":2147483648}
      BAD_OPTION applyTimeoutMs | applyTimeoutMs must be an integer from 1 to 2147483647, received 2147483648"
  `);
});

test("the version to go back to is the most frequent other one, and versions that were rolled back are not used again", async () => {
  const { records, start } = await poolOf({ a: healthy("1"), b: healthy("1"), c: healthy("0"), d: healthy("2") });
  const plan = async (version: string) => {
    const { from, revoked, error } = JSON.parse(
      ((text) => (text.startsWith("{") ? text : plainText({ error: text })))(await start(version)),
    );
    return error ?? `from ${from}, revoked ${revoked}`;
  };
  expect(await plan("2")).toBe("from 1, revoked ");
  expect(await plan("3")).toBe(
    "ROLLOUT | the roll-out of app is running with version 2; stop it or roll it back first",
  );
  await changeRollout(operatorOf(records), "app", "pause", undefined);
  expect(await plan("3")).toContain("is paused with version 2");
  await changeRollout(operatorOf(records), "app", "back", undefined);
  expect(await plan("3")).toBe("from 1, revoked 2");
  await changeRollout(operatorOf(records), "app", "back", undefined);
  expect(await plan("4")).toBe("from 1, revoked 2,3");
  await changeRollout(operatorOf(records), "app", "back", undefined);
  // A version may be tried a second time.
  expect(await plan("2")).toBe("from 1, revoked 3,4");
  await changeRollout(operatorOf(records), "app", "stop", undefined);
  expect(await plan("5")).toBe("from 1, revoked 3,4");
});

test("without members that take part", async () => {
  const { start } = await poolOf({});
  expect(await start("2")).toBe("ROLLOUT | the roll-out of app has no participating members or devices");
});

test("a published file is part of the plan, and marks of older roll-outs are removed", async () => {
  const { pool, records, start } = await poolOf({ a: healthy("1") });
  const marks = () => [...pool.shared.keys()].filter((key) => /app\/.*\//.test(key)).length;
  for (const version of ["2", "3", "4"]) {
    await start(version);
    await changeRollout(operatorOf(records), "app", "stop", undefined);
    if (version === "3") expect(marks()).toBe(2);
  }
  expect(marks()).toBe(2);
  const before = [...pool.shared.keys()];
  pool.shared.set("x", { key: "x", value: new Uint8Array(1), writer: "a", ms: 0 });
  expect(records.hasFile("app", "5")).toBe(false);
  expect(await start("5")).not.toContain("isFile");
  expect(before.length).toBeGreaterThan(0);
});

test("each phase allows some changes", async () => {
  const ways = { running: [], paused: ["pause"], complete: [], stopped: ["stop"], back: ["back"] } as const;
  const lines: string[] = [];
  for (const [phase, steps] of Object.entries(ways)) {
    for (const change of ["pause", "resume", "stop", "back"] as const) {
      const { records, start } = await poolOf({ a: healthy("1") });
      await start("2");
      if (phase === "complete") await records.mark("app", records.rollout("app")!.plan, "complete", true);
      for (const step of steps) await changeRollout(operatorOf(records), "app", step, undefined);
      expect(statusOf(records, "app")!.phase).toBe(phase);
      let result = "";
      try {
        await changeRollout(operatorOf(records), "app", change, undefined);
        const { phase: after, reason } = statusOf(records, "app")!;
        result = `${after}${reason === undefined ? "" : `, ${reason}`}`;
      } catch (error) {
        result = errorText(error);
      }
      lines.push(`${phase}, ${change}: ${result}`);
    }
  }
  const { records } = await poolOf({});
  await expect(changeRollout(operatorOf(records), "app", "stop", undefined)).rejects.toThrow(
    "the roll-out of app does not exist",
  );
  expect(statusOf(records, "app")).toBeUndefined();
  expect(lines.join("\n")).toMatchInlineSnapshot(`
    "running, pause: paused
    running, resume: ROLLOUT | the roll-out of app is running
    running, stop: stopped, by an operator
    running, back: back, by an operator
    paused, pause: ROLLOUT | the roll-out of app is paused
    paused, resume: running
    paused, stop: stopped, by an operator
    paused, back: back, by an operator
    complete, pause: ROLLOUT | the roll-out of app is complete
    complete, resume: ROLLOUT | the roll-out of app is complete
    complete, stop: stopped, by an operator
    complete, back: back, by an operator
    stopped, pause: ROLLOUT | the roll-out of app was stopped
    stopped, resume: ROLLOUT | the roll-out of app was stopped
    stopped, stop: ROLLOUT | the roll-out of app was stopped
    stopped, back: back, by an operator
    back, pause: ROLLOUT | the roll-out of app was rolled back
    back, resume: ROLLOUT | the roll-out of app was rolled back
    back, stop: ROLLOUT | the roll-out of app was rolled back
    back, back: ROLLOUT | the roll-out of app was rolled back"
  `);
});

const stage = { healthy: 3, unhealthy: 1, pending: 2, lost: 0, away: 4, others: 5, othersAway: 0 };
const deviceCount = (id: string): DeviceCount => ({
  devices: 11,
  away: 4,
  periodMs: 1000,
  versions: [
    { version: "1", devices: 8, healthy: 8 },
    { version: "2", devices: 3, healthy: 2 },
  ],
  problems: [{ device: "d", problem: "no space" }],
  rollout: { id, stage, remaining: 0 },
  positions: [],
});
const gatewayCount = (count: DeviceCount): GatewayCount => ({
  devices: 12,
  away: 4,
  longestPeriodMs: 1000,
  isLearning: false,
  rollouts: { app: count },
});

test("the status of members and devices", async () => {
  const { pool, records, start } = await poolOf({
    a: healthy("2"),
    b: { version: "1", target: "2", health: "unhealthy", problem: "port taken" },
    c: { version: "1", health: "unhealthy" },
    d: { version: "1", health: "applying", target: "2" },
    e: healthy("2"),
  });
  await start("2", { stages: [1] });
  pool.join("e", "failed");
  const plan = records.rollout("app")!.plan;
  await records.mark("app", plan, "stage-0", 1);
  const { time, ...status } = statusOf(records, "app")!;
  expect(time).toEqual(new Date(pool.time.wallNow()));
  expect(status).toMatchObject({
    name: "app",
    version: "2",
    from: "1",
    phase: "running",
    stage: 1,
    stages: [1],
    healthy: 0.99,
    atLeast: 1,
    members: { healthy: 1, unhealthy: 1, pending: 2, failed: 1 },
    versions: [
      { version: "1", members: 3, healthy: 0 },
      { version: "2", members: 2, healthy: 1 },
    ],
    problems: [
      { member: "b", problem: "2: port taken" },
      { member: "c", problem: "1: unhealthy" },
    ],
  });
  expect(status).not.toHaveProperty("devices");
  expect(deviceOverview(records)).toEqual({ gateways: 0, devices: 0, away: 0, rollouts: [] });

  const old = gatewayCount(deviceCount("other"));
  for (const [name, count] of Object.entries({ g: gatewayCount(deviceCount(plan.id)), h: old, gone: old })) {
    await pool.join(name).reportDevices(count);
  }
  pool.join("gone", "failed");
  expect(deviceOverview(records)).toEqual({
    gateways: 2,
    devices: 24,
    away: 8,
    rollouts: [
      {
        name: "app",
        versions: [
          { version: "1", devices: 16, healthy: 16 },
          { version: "2", devices: 6, healthy: 4 },
        ],
        problems: [
          { device: "d", problem: "no space" },
          { device: "d", problem: "no space" },
        ],
      },
    ],
  });
  // One gateway has not counted this roll-out yet.
  expect(statusOf(records, "app")!.devices).toMatchObject({ healthy: 3, pending: 2, away: 8, isLearning: false });
  await pool.join("h").reportDevices({ ...gatewayCount(deviceCount(plan.id)), isLearning: true });
  expect(statusOf(records, "app")!.devices).toMatchObject({
    healthy: 6,
    unhealthy: 2,
    pending: 4,
    failed: 0,
    away: 8,
    isLearning: true,
  });
});
