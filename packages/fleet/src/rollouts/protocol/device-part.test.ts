/** What a device does about its orders, over installations, failures and restarts. Whole fleets are in `node/src/rollout/devices`. */
import { expect, test } from "vitest";
import {
  type DeviceOrder,
  decodeDeviceOrder,
  decodeDeviceReport,
  encodeDeviceOrder,
  encodeDeviceReport,
} from "./device-messages.ts";
import * as part from "./device-part.ts";
import type { Report } from "./member.ts";

const order: DeviceOrder = { id: "x", isRunning: true, version: "2", isNew: true, isFile: false, timeoutMs: 1000 };
const healthy = part.afterCheck(part.restoredState("1", undefined), undefined);

test("a new version is installed, and the one before is remembered", () => {
  expect(part.versionToInstall(healthy, order)).toBe("2");
  const installing = part.whileInstalling(healthy, "2", order);
  const report = { version: "1", target: "2", health: "applying", rollout: "x", before: "1" } as const;
  expect(installing).toEqual({ report, failures: 0, waits: 0 });
  const installed = part.afterInstalling(installing);
  expect(installed.report).toEqual({ ...report, version: "2" });
  expect(part.versionToInstall(installed, order)).toBeUndefined();
  // The program starts again with the version.
  const restarted = part.restoredState("2", installing);
  expect(part.afterCheck(restarted, undefined)).toEqual({
    report: { version: "2", health: "healthy", rollout: "x", before: "1" },
    failures: 0,
    waits: 0,
  });
  expect(part.versionToInstall(restarted, order)).toBeUndefined();
  const { version: _, ...any } = order;
  expect(part.versionToInstall(installed, any)).toBeUndefined();
});

test("the same roll-out keeps the version before, also on the way back; a way back of another one does not go back again", () => {
  const second = part.whileInstalling(
    { ...healthy, report: { version: "2", health: "healthy", rollout: "x", before: "0.9" } },
    "1",
    { ...order, version: "1", isNew: false },
  );
  expect(second.report.before).toBe("0.9");
  const other = part.whileInstalling(healthy, "0", { ...order, id: "y", version: "0", isNew: false });
  expect(other.report).toMatchObject({ rollout: "y", before: "0" });
});

test("after a failure the device waits for 1, 2, 4 … 64 wake-ups", () => {
  let state = part.whileInstalling(healthy, "2", order);
  const waits: number[] = [];
  for (let i = 0; i < 8; i++) {
    state = part.afterFailure(state, "no space");
    expect(state.report).toMatchObject({ health: "unhealthy", problem: "no space", version: "1" });
    let count = 0;
    for (; part.versionToInstall(state, order) === undefined; count++) state = part.afterWakeUp(state);
    waits.push(count);
    state = part.whileInstalling(state, "2", order);
  }
  expect(waits).toEqual([1, 2, 4, 8, 16, 32, 64, 64]);
  // Another version is tried at once, and its failures count anew.
  const failed = part.afterFailure(state, "no space");
  expect(part.versionToInstall(failed, { ...order, version: "3" })).toBe("3");
  expect(part.whileInstalling(failed, "3", order).failures).toBe(0);
});

test.each([
  ["restarted while it installed a version", "1", "the device restarted but is still on 1"],
  ["came back with a third version", "0.9", "the device is on 0.9 instead"],
])("a device that %s has failed, and waits", (_, version, problem) => {
  const state = part.restoredState(version, part.whileInstalling(healthy, "2", order));
  expect(state).toMatchObject({ report: { version, target: "2", health: "unhealthy", problem }, failures: 1 });
  // The present wake-up counts as well.
  expect(part.versionToInstall(part.afterWakeUp(state), order)).toBeUndefined();
  expect(part.versionToInstall(part.afterWakeUp(part.afterWakeUp(state)), order)).toBe("2");
});

test("a restart without an installation changes nothing, and another version without a roll-out begins anew", () => {
  expect(part.restoredState("1", healthy)).toEqual(healthy);
  expect(part.restoredState("3", healthy)).toEqual(part.restoredState("3", undefined));
});

test("an unhealthy device says why, in 200 characters, and nothing once it is healthy again", () => {
  const ill = part.afterCheck(healthy, "x".repeat(300));
  expect(ill.report).toEqual({ version: "1", health: "unhealthy", problem: "x".repeat(200) });
  expect(part.afterCheck(ill, undefined)).toEqual(healthy);
  expect(part.afterInstalling(part.afterFailure(healthy, "no")).report).not.toHaveProperty("problem");
});

test("orders are read as they were written, each flag for itself", () => {
  for (const changes of [
    {},
    { isRunning: false },
    { isNew: false },
    { isFile: true },
    { timeoutMs: 0 },
    { requiresFile: true },
    { proof: null },
  ])
    expect(decodeDeviceOrder(encodeDeviceOrder({ ...order, ...changes }))).toEqual({ ...order, ...changes });
  const { version: _, ...any } = order;
  expect(decodeDeviceOrder(encodeDeviceOrder(any))).toEqual(any);
  const bytes = (value: unknown) => new TextEncoder().encode(JSON.stringify(value));
  for (const wrong of [{}, [1, 1, "2", 1, 0, 5], ["x", 1, 2, 1, 0, 5], ["x", 1, "2", 1, 0], ["x", 1, "2", 1, 0, -5]])
    expect(decodeDeviceOrder(bytes(wrong)), JSON.stringify(wrong)).toBeUndefined();
  const long = (length: number) => decodeDeviceOrder(bytes(["x".repeat(length), 1, "2", 1, 0, 5]));
  expect([long(16 * 1024 - 16)?.version, long(16 * 1024 - 15)]).toEqual(["2", undefined]);
});

test("reports of devices are checked", () => {
  const read = (value: unknown) => decodeDeviceReport(new TextEncoder().encode(JSON.stringify(value)));
  const whole = ["app", 60_000, "unhealthy", "1", "2", "x", "0", "no space"];
  const report = { health: "unhealthy", version: "1", target: "2", rollout: "x", before: "0", problem: "no space" };
  expect(read(whole)).toEqual({ name: "app", periodMs: 60_000, report });
  expect(read(["app", 0, "healthy", "1", "", "", "", ""])).toEqual({
    name: "app",
    periodMs: 0,
    report: { health: "healthy", version: "1" },
  });
  // A device without roll-outs only says that it exists.
  expect([read(["", 5]), read(["", 5, ...whole.slice(2)])]).toEqual([
    { name: "", periodMs: 5 },
    { name: "", periodMs: 5 },
  ]);
  for (const wrong of [[5, 5], ["", -1], ["", 0.5], ["", "5"], whole.slice(0, 3), whole.with(2, "good"), {}, null])
    expect(read(wrong), JSON.stringify(wrong)).toBeUndefined();
  const { problem: _, ...rest } = report;
  const silent = { name: "app", periodMs: 5, report: rest as Report };
  expect(decodeDeviceReport(encodeDeviceReport(silent))).toEqual(silent);
  expect(decodeDeviceReport(encodeDeviceReport({ name: "", periodMs: 5 }))).toEqual({ name: "", periodMs: 5 });
});

test("a restart after the installation, or between two attempts, changes no more than it shows", () => {
  const installed = part.afterCheck(part.afterInstalling(part.whileInstalling(healthy, "2", order)), undefined);
  expect(part.restoredState("2", installed).report).toEqual({
    version: "2",
    health: "healthy",
    rollout: "x",
    before: "1",
  });
  const failed = part.afterFailure(part.whileInstalling(healthy, "2", order), "no space");
  expect(part.restoredState("1", failed)).toEqual(failed);
  expect(part.restoredState("1", undefined)).toEqual({
    report: { version: "1", health: "applying" },
    failures: 0,
    waits: 0,
  });
});
