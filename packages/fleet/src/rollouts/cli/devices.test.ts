/** `hearsay devices`, and the devices in `hearsay rollout status`. */
import { readFileSync } from "node:fs";
import { afterEach, beforeEach, expect, test } from "vitest";
import { CliStand } from "../../../../agent/test/cli.ts";
import { showRollout } from "../../../../agent/test/examples.ts";

let stand: CliStand;
beforeEach(async () => {
  stand = await CliStand.open();
});
afterEach(() => stand[Symbol.asyncDispose]());

const versions = [
  { version: "1.0", devices: 1900, healthy: 1900 },
  { version: "2.0", devices: 20, healthy: 19 },
];
const problems = [{ device: "meter-17", problem: "2.0: exit status 1: no radio" }];

test("counts", async () => {
  expect(await stand.ok("devices")).toBe(
    "No gateway has seen a device. To make an agent a gateway, start it with -devices.\n",
  );
  stand.node.devices = async () => ({ gateways: 2, devices: 0, away: 0, rollouts: [] });
  expect(await stand.ok("devices")).toMatch(/^devices {3}0, .*\ngateways {2}2\n$/);
  const rollouts = [{ name: "firmware", versions, problems }];
  stand.node.devices = async () => ({ gateways: 3, devices: 1920, away: 4, rollouts });
  expect(await stand.ok("devices")).toBe(`devices   1920, plus 4 that have missed more than three wake-ups
gateways  3

ROLL-OUT  VERSION  DEVICES  HEALTHY
firmware  1.0      1900     1900
firmware  2.0      20       19

firmware  meter-17  2.0: exit status 1: no radio
`);
  expect(JSON.parse(await stand.ok("devices", "-format=json"))).toEqual(await stand.node.devices());
});

test("the output in docs/fleets/sleeping-devices.md", async () => {
  const page = readFileSync(new URL("../../../../../docs/fleets/sleeping-devices.md", import.meta.url), "utf8");
  const [, shown] = /^\$ hearsay devices\n(.*?)^```/ms.exec(page)!;
  const counts = [
    { version: "1.0", devices: 19_781, healthy: 19_781 },
    { version: "2.0", devices: 199, healthy: 199 },
  ];
  const rollouts = [{ name: "firmware", versions: counts, problems: [] }];
  stand.node.devices = async () => ({ gateways: 3, devices: 19_980, away: 20, rollouts });
  expect(await stand.ok("devices")).toBe(shown);
});

test("a roll-out to devices only", async () => {
  const devices = { healthy: 19, unhealthy: 1, pending: 0, failed: 0, away: 4, versions, problems, isLearning: true };
  showRollout(stand.node, {
    name: "firmware",
    version: "2.0",
    from: "1.0",
    phase: "running",
    time: new Date(2026, 0, 2, 10),
    stages: [0.01, 1],
    stage: 1,
    healthy: 0.99,
    forMs: 300_000,
    atLeast: 1,
    members: { healthy: 0, unhealthy: 0, pending: 0, failed: 0 },
    versions: [],
    problems: [],
    findings: { count: 1, first: [{ name: "meter-17", isDevice: true, state: "unhealthy", text: "2.0: no radio" }] },
    devices,
  });
  expect(await stand.ok("rollout", "status", "firmware")).toBe(`roll-out    firmware 2.0, before 1.0
started     2026-01-02 10:00:00
state       running, stage 1 of 2 (1 %)
gate        99 % healthy for 5m
this stage  19 healthy, 1 unhealthy, 0 pending, 0 failed
waiting     for all devices to check in after a gateway change

VERSION  DEVICES  HEALTHY
1.0      1900     1900
2.0      20       19

NOW                STATE      REASON
meter-17 (device)  unhealthy  2.0: no radio
`);
});
