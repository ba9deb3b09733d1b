/**
 * Plays devices against gateways that restart at random instants, are cut off, and have clocks a minute apart. A bad image stays within
 * the first stage, and a good image completes. The roll-outs have default settings, apart from the gate of devices without a period.
 */
import { Rng } from "@hearsay/core";
import { startRollout } from "@hearsay/fleet/rollouts/node/operator";
import { decodeDeviceOrder, encodeDeviceReport } from "@hearsay/fleet/rollouts/protocol/device-messages";
import type { Report } from "@hearsay/fleet/rollouts/protocol/member";
import { phaseOf } from "@hearsay/fleet/rollouts/protocol/plan";
import { shareOf } from "@hearsay/fleet/rollouts/protocol/share";
import { expect, test } from "vitest";
import { operatorOf } from "../../packages/fleet/src/rollouts/node/testing/fake-records.ts";
import { isFullTier } from "../tiers.ts";
import { PlayedGateways } from "./played-gateways.ts";

const periodMs = 60_000;
const stepMs = 250;
const stepsPerPeriod = periodMs / stepMs;
const never = Number.POSITIVE_INFINITY;
/** A stage needs up to one period to reach its devices, and six for its gate. */
const undisturbedPeriods = 21;

interface Story {
  readonly devices: number;
  /** The devices that report their period. The others wake as often, by a timer of their own. */
  readonly periods: "all" | "none" | "half";
  readonly seed: number;
}

interface Device {
  readonly name: string;
  readonly periodMs: number;
  report: Report;
  /** The check-ins until the device dies. */
  left: number;
}

/** Returns the faults by step. They follow each other without end, and the first one ends just before the roll-out starts. */
function drawFaults(rng: Rng, gateways: PlayedGateways, startStep: number, lastStep: number) {
  const faults = new Map<number, () => void>();
  const outages: (readonly [from: number, to: number])[] = [];
  const restart = (places: readonly number[], from: number, to: number) => {
    faults.set(from, () => places.map((place) => gateways.kill(place)));
    faults.set(to, () => places.map((place) => gateways.start(place)));
    if (places.length > 1) outages.push([from, to]);
  };
  const firstEnd = startStep - 1 - rng.below(stepsPerPeriod / 4);
  restart(rng.float() < 0.7 ? [0, 1, 2] : [1], firstEnd - 8, firstEnd);
  for (let from = startStep + 1 + rng.below(stepsPerPeriod); from < lastStep; ) {
    const kind = rng.below(4);
    const to = from + 4 + rng.below(rng.float() < 0.15 ? 5 * stepsPerPeriod : 80);
    const place = rng.below(3);
    if (kind === 0) {
      faults.set(from, () => gateways.isolate(place)).set(to, () => gateways.heal());
      outages.push([from, to]);
    } else restart(kind === 1 ? [0, 1, 2] : [place], from, to);
    from = to + 1 + rng.below(4 * stepsPerPeriod);
  }
  return { faults, outages };
}

/** @param life the check-ins of a device with the image, beginning with the report of its success */
async function play({ devices: count, periods, seed }: Story, life: number, mostPeriods: number) {
  const rng = new Rng(seed);
  const gateways = new PlayedGateways([0, 1, 2].map((place) => ((place + seed) % 3) * 30_000));
  // Small fleets can wake all at once, like cron jobs.
  const isInStep = count <= 400 && seed % 4 === 0;
  const wakers = Array.from({ length: stepsPerPeriod }, (): Device[] => []);
  const devices = Array.from({ length: count }, (_, i): Device => {
    const hasPeriod = periods === "all" || (periods === "half" && i % 2 === 0);
    return {
      name: String(i),
      periodMs: hasPeriod ? periodMs : 0,
      report: { version: "1", health: "healthy" },
      left: never,
    };
  });
  for (const device of devices) wakers[isInStep ? 0 : rng.below(stepsPerPeriod)]!.push(device);
  let installed = 0;
  const send = (device: Device, report: Report) =>
    gateways.report(device.name, encodeDeviceReport({ name: "firmware", periodMs: device.periodMs, report }));
  const install = async (device: Device, rollout: string) => {
    const answer = await send(device, { version: "1", target: "2", health: "applying", rollout, before: "1" });
    if (!answer || decodeDeviceOrder(answer)!.version !== "2") return;
    installed++;
    Object.assign(device, { report: { version: "2", health: "healthy", rollout, before: "1" }, left: life });
    wake(device);
  };
  const wake = (device: Device) => {
    if (device.left-- <= 0) return;
    const answer = send(device, device.report) as Uint8Array | undefined;
    const order = answer && device.report.version === "1" ? decodeDeviceOrder(answer) : undefined;
    if (order?.version === "2") void install(device, order.id);
  };

  const startStep = 2 * stepsPerPeriod + rng.below(stepsPerPeriod);
  const lastStep = startStep + mostPeriods * stepsPerPeriod;
  const { faults, outages } = drawFaults(rng, gateways, startStep, lastStep);
  const records = gateways.records(0);
  let step = 0;
  const advance = async () => {
    faults.get(step)?.();
    for (const device of wakers[step++ % stepsPerPeriod]!) wake(device);
    await gateways.advance(stepMs);
  };
  while (step < startStep) await advance();
  // The start is refused until a gateway has counted a device.
  const options = periods === "none" ? { forMs: 6 * periodMs } : {};
  const start = () => startRollout(operatorOf(records), "firmware", "2", options);
  while (records.gateways().length === 0) await advance();
  await start();
  const rollout = () => records.rollout("firmware")!;
  while (step < lastStep && (step % 20 > 0 || phaseOf(rollout().marks) === "running")) await advance();

  const { plan, marks } = rollout();
  const outageSteps = outages.reduce((sum, [from, to]) => sum + Math.max(Math.min(to, step) - from, 0), 0);
  return {
    phase: phaseOf(marks),
    installed,
    mostCanaries: devices.filter(({ name }) => shareOf(plan.id, name) < plan.stages[0]!).length + plan.gate.atLeast,
    periods: (step - startStep - outageSteps) / stepsPerPeriod,
    keys: gateways.keys,
  };
}

const kinds = ["all", "none", "half"] as const;
const storiesOf = (devices: number, seeds: number): Story[] =>
  Array.from({ length: seeds }, (_, i) => ({ devices, periods: kinds[i % kinds.length]!, seed: i + 1 }));
/**
 * In seed 20, all devices ask for a place at once, before the gateways have noticed a partition.
 * In seed 48, the waiting devices return from an outage of more than three periods.
 */
const stories = isFullTier
  ? [...[3, 20, 400].flatMap((devices) => storiesOf(devices, 100)), ...storiesOf(100_000, 2)]
  : [...storiesOf(3, 1), ...storiesOf(20, 3), ...[20, 48].map((seed) => storiesOf(20, seed).at(-1)!)];
const limit = { timeout: 900_000 };

test.for(stories)("a deadly image: $devices devices, $periods with a period, seed $seed", limit, async (story) => {
  // The fifth wake-up after the installation is the last one within the gate.
  const { phase, installed, mostCanaries, keys } = await play(story, (5 * story.seed) % 7, 16);
  expect(phase).not.toBe("complete");
  expect(installed).toBeGreaterThan(0);
  expect(installed).toBeLessThanOrEqual(mostCanaries);
  expect(keys).toBeLessThanOrEqual(2000);
});

test.for(stories)("a good image: $devices devices, $periods with a period, seed $seed", limit, async (story) => {
  const { phase, installed, periods, keys } = await play(story, never, 60);
  expect([phase, installed]).toEqual(["complete", story.devices]);
  expect(periods).toBeLessThanOrEqual(1.3 * undisturbedPeriods);
  expect(keys).toBeLessThanOrEqual(2000);
});
