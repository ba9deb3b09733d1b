/** A stage keeps the size of its plan when a gateway ends just as the stage begins or widens. The roll-outs have default settings. */
import { homeGateway } from "@hearsay/fleet/devices/node/home-gateway";
import type { Device } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { fullOnly } from "../tiers.ts";

const periodMs = 60_000;
const endings = ["close", "kill", "leave", "power cut"] as const;

interface Story {
  readonly devices: number;
  /** Members that take part. They judge the stages, too. */
  readonly members?: number;
  readonly ending: (typeof endings)[number];
  readonly returns: boolean;
}

/**
 * Two gateways and an operator's node. The gateway that stays is the home of `staying` devices, and the other one of the rest.
 * @param restPeriodMs the period of the rest
 */
async function startFleet(
  { devices: size, members = 0 }: Pick<Story, "devices" | "members">,
  staying = 3,
  restPeriodMs = periodMs,
) {
  const gateways = ["stays", "ends"];
  const nodes = [...gateways.map((name) => ({ name, devices: true, stateFile: "/state" })), { name: "desk" }];
  const pool = await createTestPool({ disk: "memory", nodes });
  const installed = new Set<string>();
  const part = (name: string) => ({ version: "1", apply: () => void installed.add(name), isHealthy: () => true });
  for (let i = 0; i < members; i++) await (await pool.add({})).rollout("firmware", part(`member-${i}`));
  const devices = new Map<string, Device>();
  for (let i = 0; devices.size < size; i++) {
    const name = `meter-${i}`;
    const stays = devices.size < staying;
    if (homeGateway(name, gateways) !== (stays ? "stays" : "ends")) continue;
    const options = { name, periodMs: stays ? periodMs : restPeriodMs, awakeMs: 10_000, power: "battery" } as const;
    devices.set(name, await pool.addDevice({ ...options, rollouts: { firmware: part(name) } }));
  }
  await pool.advance(2.5 * restPeriodMs);
  const { rollouts } = pool.nodes[2]!;
  const status = async () => (await rollouts.status("firmware"))!;
  return {
    pool,
    devices,
    installed,
    rollouts,
    status,
    start: () => pool.until(rollouts.start("firmware", "2")),
    async until(holds: (now: Awaited<ReturnType<typeof status>>) => boolean, periods = 12) {
      for (let left = periods * periodMs; left > 0 && !holds(await status()); left -= 1000) await pool.advance(1000);
      expect(await status()).toSatisfy(holds);
    },
    async endGateway({ ending, returns }: Story) {
      if (ending === "close" || ending === "leave") await pool.until(pool.nodes[1]![ending]());
      else pool.crash(1, { powerCut: ending === "power cut" });
      if (returns) await pool.restart(1);
    },
    [Symbol.asyncDispose]: () => pool.close(),
  };
}

/** The rows of CI, and in the full tier all other combinations. */
function stories(...inCi: Story[]): Story[] {
  const fleets = [{ devices: 10 }, { devices: 100 }, { devices: 10, members: 2 }];
  const all = fleets.flatMap((fleet) =>
    endings.flatMap((ending) => [true, false].map((returns): Story => ({ ...fleet, ending, returns }))),
  );
  const isInCi = (story: Story) => inCi.some((one) => JSON.stringify(one) === JSON.stringify(story));
  return [...inCi, ...fullOnly(...all.filter((story) => !isInCi(story)))];
}

test.each(stories({ devices: 10, ending: "kill", returns: true }))(
  "the first stage has three canaries if a gateway ends just before the start: %j",
  async (story) => {
    await using fleet = await startFleet(story);
    await fleet.endGateway(story);
    await fleet.start();
    await fleet.until(({ stage }) => stage === 1);
    await fleet.pool.advance(3 * periodMs);
    expect(fleet.installed.size).toBe(3);
  },
);

test.each(stories({ devices: 10, ending: "close", returns: true }))(
  "the first stage has three canaries if a gateway ends just after the start: %j",
  async (story) => {
    await using fleet = await startFleet(story);
    await fleet.start();
    await fleet.endGateway(story);
    await fleet.until(({ stage }) => stage === 1);
    await fleet.pool.advance(3 * periodMs);
    expect(fleet.installed.size).toBe(3);
  },
);

test.each(stories({ devices: 10, ending: "power cut", returns: true }))(
  "a stage widens only by its silent canaries if a gateway ends just before that: %j",
  async (story) => {
    await using fleet = await startFleet(story);
    await fleet.start();
    await fleet.until(({ devices }) => devices!.pending > 0);
    const { first } = (await fleet.status()).findings!;
    const canaries = first.filter(({ name }) => fleet.devices.has(name) && !fleet.installed.has(name));
    for (const { name } of canaries) fleet.pool.crash(fleet.devices.get(name)!, { powerCut: true });
    await fleet.until(({ devices }) => devices!.away > 0);
    // A stage widens when it has been too small for 30 s.
    await fleet.pool.advance("20s");
    await fleet.endGateway(story);
    await fleet.pool.advance(5 * periodMs);
    expect([(await fleet.status()).stage, fleet.installed.size]).toEqual([1, 3]);
  },
);

test.each(stories())("the second stage has its share if a gateway ends just before its start: %j", async (story) => {
  await using fleet = await startFleet(story);
  await fleet.start();
  await fleet.until(({ devices, members }) => devices!.healthy + members.healthy === 3);
  await fleet.pool.advance(6 * periodMs - 10_000);
  await fleet.endGateway(story);
  await fleet.until(({ stage }) => stage === 2);
  await fleet.pool.advance(3 * periodMs);
  expect(fleet.installed.size).toBe(Math.max(3, story.devices / 10));
});

test("members wait for the devices if the only gateway with devices restarts just after the start", async () => {
  const story = { devices: 10, members: 2, ending: "kill", returns: true } as const;
  await using fleet = await startFleet(story, 0);
  await fleet.start();
  await fleet.pool.advance(50);
  await fleet.endGateway(story);
  await fleet.until(({ stage }) => stage === 1);
  await fleet.pool.advance(3 * periodMs);
  expect(fleet.installed.size).toBe(3);
});

test.each(stories({ devices: 10, ending: "kill", returns: true }).filter(({ devices }) => devices === 10))(
  "the first stage waits for the longer period of the devices whose gateway has ended: %j",
  async (story) => {
    await using fleet = await startFleet(story, 3, 10 * periodMs);
    // An early check-in would tell the restarted gateway the period.
    for (const device of [...fleet.devices.values()].slice(3)) fleet.pool.pause(device, 2 * periodMs);
    await fleet.endGateway(story);
    await fleet.start();
    await fleet.until(({ stage }) => stage === 1, 25);
    await fleet.pool.advance(15 * periodMs);
    expect(fleet.installed.size).toBe(3);
  },
);

test("members wait for the devices if the only gateway with devices restarts during a pause", async () => {
  const story = { devices: 10, members: 2, ending: "kill", returns: true } as const;
  await using fleet = await startFleet(story, 0);
  await fleet.start();
  await fleet.pool.until(fleet.rollouts.pause("firmware"));
  await fleet.pool.advance(2 * periodMs);
  await fleet.endGateway(story);
  await fleet.pool.until(fleet.rollouts.resume("firmware"));
  await fleet.until(({ stage }) => stage === 1);
  await fleet.pool.advance(3 * periodMs);
  expect(fleet.installed.size).toBe(3);
});

test("a slow device that takes no part does not delay the first stage after a restart of its gateway", async () => {
  const story = { devices: 10, ending: "kill", returns: true } as const;
  await using fleet = await startFleet(story);
  const names = Array.from({ length: 20 }, (_, i) => `sensor-${i}`);
  const name = names.find((one) => homeGateway(one, ["stays", "ends"]) === "ends")!;
  const sensor = await fleet.pool.addDevice({ name, periodMs: 10 * periodMs, awakeMs: 10_000, power: "battery" });
  await fleet.pool.advance(11 * periodMs);
  // An early check-in would tell the restarted gateway the period.
  fleet.pool.pause(sensor, 5 * periodMs);
  await fleet.endGateway(story);
  await fleet.start();
  await fleet.until(({ stage }) => stage === 1, 3);
});

test("a gateway that has left early in a long pause does not delay the first stage", async () => {
  await using fleet = await startFleet({ devices: 10 });
  // During the wait after a restart, the gateways judge the roll-out, but begin no stage.
  await fleet.endGateway({ devices: 10, ending: "kill", returns: true });
  await fleet.start();
  await fleet.pool.advance(0.75 * periodMs);
  await fleet.pool.until(fleet.rollouts.pause("firmware"));
  await fleet.pool.advance(periodMs);
  await fleet.endGateway({ devices: 10, ending: "leave", returns: false });
  await fleet.pool.advance(5 * periodMs);
  expect((await fleet.status()).stage).toBe(0);
  await fleet.pool.until(fleet.rollouts.resume("firmware"));
  await fleet.until(({ stage }) => stage === 1, 0.25);
});

test("a gateway without devices does not delay the first stage", async () => {
  await using fleet = await startFleet({ devices: 2 });
  await fleet.start();
  await fleet.until(({ stage }) => stage === 1, 0.25);
});

test.each([2, ...fullOnly(10)])("a roll-out to %i devices completes if a gateway never returns", async (devices) => {
  await using fleet = await startFleet({ devices }, 1);
  await fleet.start();
  await fleet.endGateway({ devices, ending: "power cut", returns: false });
  await fleet.until(({ phase }) => phase === "complete", 25);
  expect(fleet.installed.size).toBe(devices);
});
