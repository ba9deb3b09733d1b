/**
 * A firmware image for many devices that are awake for a minute in ten: distribution among the devices, and a staged roll-out, with a
 * good image and with one that fails on many devices.
 */

import { Rng } from "@hearsay/core";
import { shortestDeviceGateMs, usualDeviceGateMs } from "@hearsay/fleet/rollouts/protocol/device-gate";
import { isStages } from "@hearsay/fleet/rollouts/protocol/plan";
import { type Progress, SettingError } from "@hearsay/sim/report/experiment";
import type { Plot, Report, Row } from "@hearsay/sim/report/report";
import { figure } from "../tools/phrases.ts";
import { mean, worst } from "../tools/quantile.ts";
import { defineExperiment, runSeed, setting, type ValuesOf } from "../tools/read-settings.ts";
import { DeviceRollout, type DeviceRolloutOptions } from "./device-rollout.ts";

const minute = 60_000;
const hour = 60 * minute;
const megabyte = 1e6;

const declared = {
  devices: setting.integer("devices", 2000, [100, 1_000_000]),
  imageBytes: setting.integer("size of the image", 20_000_000, [1, 100_000_000]),
  periodMs: setting.duration("time from one wake-up of a device to the next", 10 * minute, [minute, 24 * hour]),
  awakeMs: setting.duration("time awake in each period", minute, [10_000, hour]),
  powered: setting.share("share of the devices on mains power; only these send chunks to others", 0.2, [0, 1]),
  churn: setting.share("share of the devices that are replaced by new ones in an hour", 0.01, [0, 0.5]),
  loss: setting.share("share of packets lost", 0.02, [0, 0.5]),
  linkBytes: setting.integer(
    "speed of a device's link in each direction, bytes a second",
    125_000,
    [1000, 1_000_000_000],
  ),
  stages: setting.list("shares of the devices in the stages of the roll-out", "0.01,1", [0.001, 1]),
  gateMs: setting.duration(
    "how long a stage must be healthy, or unhealthy, before the next step",
    usualDeviceGateMs(10 * minute),
    [minute, usualDeviceGateMs(24 * hour)],
  ),
  failing: setting.share("share of the devices on which the bad image fails", 0.2, [0.06, 1]),
};

type Values = ValuesOf<typeof declared>;
type Options = Omit<DeviceRolloutOptions, "failing">;

export const firmware = defineExperiment({
  name: "firmware",
  summary:
    "a firmware image for devices that sleep nine minutes in ten: time, bytes, and a bad image that stops at the canaries",
  settings: declared,
  run,
});

/** Longest simulated time: ms. */
const longestMs = 48 * hour;
/** Share of the devices that ends the run. */
const enough = 0.99;

function* run(report: Report, settings: Values): Generator<Progress, void, void> {
  const options = optionsOf(settings);
  const { devices, periodMs, awakeMs, powered } = options;
  const { table, traffic, plot } = outputOf(report, devices);
  report.notes.push(
    "A device fetches the image when its stage has begun. Copies: bytes of chunks that the publisher has sent, divided by the size of the image.",
  );
  for (const [i, failing] of [0, settings.failing].entries()) {
    const rollout = new DeviceRollout({ ...options, failing }, new Rng(runSeed(report.seed, "firmware")));
    const { fleet } = rollout;
    if (2 * fleet.chunkMs > awakeMs) {
      const seconds = Math.ceil((2 * fleet.chunkMs) / 1000);
      throw new SettingError(
        `awake must be at least ${seconds} s, twice the time needed to transfer one chunk over this link`,
      );
    }
    if (i === 0) {
      // The image has to pass the link of each device once, and only the publisher and devices on mains power send.
      const senders = powered * (awakeMs / periodMs) + options.publisherBytes / options.linkBytes / devices;
      const leastMs = fleet.fileMs / Math.min(senders, awakeMs / periodMs);
      report.notes.push(`With these links, all devices need at least ${Math.round(leastMs / minute)} minutes.`);
    }
    const row = yield* rollOut(report, plot, rollout, options, i === 0);
    table.rows.push(row);
    traffic.rows.push({ image: row.image!, ...trafficOf(rollout) });
  }
  report.conclusions.push(...table.rows.map((row) => conclusionOf(row, devices)));
}

function optionsOf(settings: Values): Options {
  const { devices, imageBytes, periodMs, awakeMs, powered, churn, loss, linkBytes, stages, gateMs } = settings;
  if (awakeMs > periodMs) throw new SettingError("awake must not exceed the period");
  if (!isStages(stages) || stages.at(-1) !== 1)
    throw new SettingError("stages must be increasing fractions that end with 1");
  if (gateMs < shortestDeviceGateMs(periodMs))
    throw new SettingError(`gate must be at least ${shortestDeviceGateMs(periodMs) / 1000} s, four periods`);
  const links = { loss, linkBytes, publisherBytes: 12_500_000 };
  return { ...links, devices, periodMs, awakeMs, size: imageBytes, powered, churn, stages, gateMs };
}

/** Nearly all devices run the image, or none any more. */
function isDone({ marks, updated }: DeviceRollout, devices: number): boolean {
  return isBack(marks) ? updated === 0 : updated >= enough * devices;
}

const isBack = (marks: DeviceRollout["marks"]) => marks?.takenBack !== undefined;

/** Runs a roll-out to its end, plots it, and returns its row of the table. */
function* rollOut(
  report: Report,
  plot: Plot,
  rollout: DeviceRollout,
  options: Options,
  isGood: boolean,
): Generator<Progress, Row, void> {
  const { devices, stages } = options;
  const { fleet } = rollout;
  const image = isGood ? "good" : "bad";
  // Each device checks in once before the start.
  fleet.run(options.periodMs);
  const startedAt = fleet.now;
  let now = 0;
  let canariesMin: number | null = null;
  let fileMin: number | null = null;
  rollout.start();
  while (!isDone(rollout, devices) && fleet.now - startedAt < longestMs) {
    rollout.step();
    now = Math.round((fleet.now - startedAt) / minute);
    if (isBack(rollout.marks) || rollout.marks!.stage > 0 || rollout.marks!.isComplete) canariesMin ??= now;
    if (fleet.complete >= enough * devices) fileMin ??= now;
    report.series(plot, `${image} image: have it`).points.push([now, (100 * fleet.complete) / devices]);
    report.series(plot, `${image} image: run it`).points.push([now, (100 * rollout.updated) / devices]);
    const part = Math.min(1, fleet.arrived / fleet.chunks / devices / (isGood ? 1 : stages[0]!));
    yield { share: isGood ? 0.8 * part : 0.8 + 0.2 * part, doing: `${image} image, minute ${now}` };
  }
  const doneMin = isDone(rollout, devices) ? now : null;
  return {
    image,
    canariesMin,
    fileMin,
    runMin: isBack(rollout.marks) ? null : doneMin,
    installed: rollout.installed,
    backMin: isBack(rollout.marks) ? doneMin : null,
    copies: fleet.publisher.chunkBytes / options.size,
    reportsMb: fleet.publisher.receivedBytes / megabyte,
  };
}

function trafficOf({ fleet }: DeviceRollout): Row {
  const received = [...fleet.received].map((bytes) => bytes / megabyte);
  const sent = [...fleet.sent].map((bytes) => bytes / megabyte);
  const powered = sent.filter((_, device) => fleet.isPowered(device));
  return {
    received: mean(received),
    receivedMost: worst(received),
    poweredSent: mean(powered),
    poweredMost: worst(powered),
    batterySent: mean(sent.filter((_, device) => !fleet.isPowered(device))),
  };
}

function conclusionOf({ image, runMin, backMin, installed, copies }: Row, devices: number): string {
  let outcome = `is neither rolled out nor rolled back after ${longestMs / hour} hours`;
  if (runMin !== null) outcome = `runs on 99 % of ${devices} devices after ${runMin} min`;
  if (backMin !== null) outcome = `is rolled back after ${backMin} min and ${installed} installations`;
  return `The ${image} image ${outcome}. The publisher sends ${figure(copies)} copies.`;
}

function outputOf(report: Report, devices: number) {
  const table = report.table("firmware", `Roll-out of an image to ${devices} devices`, [
    { key: "image", title: "image" },
    { key: "canariesMin", title: "first stage decided, min" },
    { key: "fileMin", title: "99 % have it, min" },
    { key: "runMin", title: "99 % run it, min" },
    { key: "installed", title: "installations" },
    { key: "backMin", title: "rolled back, min" },
    { key: "copies", title: "copies sent by the publisher", digits: 2 },
    { key: "reportsMb", title: "check-in traffic, MB", digits: 2 },
  ]);
  const traffic = report.table("traffic", "Traffic of a device, MB", [
    { key: "image", title: "image" },
    { key: "received", title: "received, mean", digits: 1 },
    { key: "receivedMost", title: "max", digits: 1 },
    { key: "poweredSent", title: "sent on mains power, mean", digits: 1 },
    { key: "poweredMost", title: "max", digits: 1 },
    { key: "batterySent", title: "sent on battery, mean", digits: 3 },
  ]);
  const axes = [{ title: "minutes" }, { title: "% of the devices" }] as const;
  return { table, traffic, plot: report.plot("progress", "Devices with the new image", ...axes) };
}
