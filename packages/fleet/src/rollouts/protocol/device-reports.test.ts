/** What gateways know about their devices, and the stages that follow from it. */
import { expect, test } from "vitest";
import { type DeviceCount, maxPositions, readGatewayCount } from "./device-count.ts";
import {
  decodeDeviceReport,
  encodeDeviceReport,
  isDeviceVersion,
  maxDeviceMessageBytes,
  maxDeviceVersionBytes,
} from "./device-messages.ts";
import { DeviceReports } from "./device-reports.ts";
import type { Report } from "./member.ts";
import { shareOf } from "./share.ts";
import { cutoffOver } from "./stage.ts";

const gate = { healthy: 0.99, forMs: 60_000, atLeast: 1 };
const plan = { id: "x", version: "2", stages: [0.1, 1], gate };
const marks = { stage: 0, cutoff: 0.5, isComplete: false, isPaused: false };
const rollouts = new Map([["app", { plan, marks, isRecorded: () => false, isMapFull: false }]]);
const old: Report = { version: "1", health: "healthy" };
const hour = 3_600_000;

function counted(devices: readonly string[]): DeviceCount {
  const reports = new DeviceReports(0);
  for (const device of devices) reports.note(device, { name: "app", periodMs: 1000, report: old }, 0);
  return reports.count(rollouts, 0, 0).rollouts.app!;
}

test.each([
  [20, 0.1, 1, 2],
  [20, 0.01, 3, 3],
  [3, 0.5, 1, 2],
  [3000, 0.001, 1, 3],
])("of %i devices, a stage of %f with at least %i has %i", (total, share, atLeast, size) => {
  const names = Array.from({ length: total }, (_, index) => `device-${index}`);
  const gateways = [0, 1, 2].map((part) => counted(names.filter((_, index) => index % 3 === part)));
  const cutoff = cutoffOver([], gateways, share, { ...gate, atLeast }, 0);
  expect(names.filter((name) => shareOf("x", name) < cutoff)).toHaveLength(size);
});

test("a stage with more devices than the gateways list has nearly its share", () => {
  const names = Array.from({ length: 3000 }, (_, index) => `device-${index}`);
  const gateways = [counted(names.slice(1500)), counted(names.slice(0, 1500))];
  expect(gateways[0]!.positions).toHaveLength(maxPositions);
  expect(cutoffOver([], gateways, 0.5, gate, 0)).toBe(0.5);
  expect(cutoffOver([], gateways, 0.5, gate, 0.6)).toBe(0.6);
});

test("a device counts until it has missed three wake-ups, and is forgotten after ten", () => {
  const reports = new DeviceReports(0);
  reports.note("a", { name: "", periodMs: hour }, 0);
  reports.note("b", { name: "", periodMs: 0 }, 0);
  const at = (hours: number) => {
    const { devices, away } = reports.count(rollouts, 0, hours * hour);
    return [devices, away];
  };
  // A device without a period is expected once a day.
  expect([at(3), at(4), at(11), at(73)]).toEqual([
    [2, 0],
    [1, 1],
    [1, 0],
    [0, 1],
  ]);
});

test("the table is bounded, and forgets the device that was silent longest", () => {
  const reports = new DeviceReports(0, 2);
  for (const name of ["a", "b", "a", "c"]) reports.note(name, { name: "app", periodMs: hour, report: old }, 0);
  expect([...reports.onGatewaysChanged(0)]).toEqual(["a", "c"]);
});

test("the longest report fits its packet", () => {
  const version = "v".repeat(maxDeviceVersionBytes - 2);
  expect([version.length, isDeviceVersion(version), isDeviceVersion(`${version}v`)]).toEqual([78, true, false]);
  const rollout = "x".repeat(32);
  const report = { version, target: version, before: version, rollout, health: "unhealthy", problem: "é".repeat(200) };
  const bytes = encodeDeviceReport({ name: "n".repeat(64), periodMs: 7 * 24 * hour, report: report as Report });
  expect(bytes.length).toBeLessThanOrEqual(maxDeviceMessageBytes);
  expect(decodeDeviceReport(bytes)?.report).toMatchObject({ version, target: version, before: version, rollout });
});

test("what gateways publish is checked", () => {
  const count = {
    devices: 1,
    away: 0,
    longestPeriodMs: 5,
    isLearning: false,
    rollouts: { constructor: counted(["a"]) },
  };
  const read = readGatewayCount(JSON.parse(JSON.stringify(count)))!;
  expect(read).toMatchObject(count);
  expect(read.rollouts.toString).toBeUndefined();
  for (const wrong of [null, 5, {}, { ...count, devices: -1 }, { ...count, rollouts: 3 }])
    expect(readGatewayCount(wrong)).toBeUndefined();
  const damaged = {
    ...count,
    rollouts: { app: { devices: 1, away: 0, periodMs: 5, versions: [{}], rollout: { id: 5 } } },
  };
  expect(readGatewayCount(damaged)!.rollouts.app).toEqual({
    devices: 1,
    away: 0,
    periodMs: 5,
    versions: [],
    problems: [],
    positions: [],
  });
});
