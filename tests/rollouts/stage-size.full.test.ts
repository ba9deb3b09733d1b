/** A stage stays within its share and its places when a gateway ends just as the stage begins. The roll-outs have default settings. */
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
    /** The devices have their three places, whether or not the stage has members. */
    expectFirstStage() {
      const canaries = [...installed].filter((name) => devices.has(name)).length;
      expect(canaries).toBeGreaterThanOrEqual(3);
      // The devices within the share of 1 % need no place, and chance decides their number.
      expect(canaries).toBeLessThanOrEqual(3 + Math.ceil(size / 20));
    },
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

/** The rows of a short run, and with `FULL=true` all other combinations. */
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
    await fleet.pool.advance(4.5 * periodMs);
    fleet.expectFirstStage();
  },
);

test.each(stories({ devices: 10, ending: "close", returns: true }))(
  "the first stage has three canaries if a gateway ends just after the start: %j",
  async (story) => {
    await using fleet = await startFleet(story);
    await fleet.start();
    await fleet.endGateway(story);
    await fleet.until(({ stage }) => stage === 1);
    await fleet.pool.advance(4.5 * periodMs);
    fleet.expectFirstStage();
  },
);

test.each(stories({ devices: 10, ending: "power cut", returns: true }))(
  "other devices take the places of canaries that never begin, also if a gateway ends just before that: %j",
  async (story) => {
    await using fleet = await startFleet(story);
    await fleet.start();
    await fleet.until(({ devices }) => devices!.pending > 0);
    const { first } = (await fleet.status()).findings!;
    const canaries = first.filter(({ name }) => fleet.devices.has(name) && !fleet.installed.has(name));
    for (const { name } of canaries) fleet.pool.crash(fleet.devices.get(name)!, { powerCut: true });
    await fleet.until(({ devices }) => devices!.away > 0);
    await fleet.endGateway(story);
    await fleet.pool.advance(3.5 * periodMs);
    fleet.expectFirstStage();
  },
);

test("the devices get their places beside members if their only gateway restarts just after the start", async () => {
  const story = { devices: 10, members: 2, ending: "kill", returns: true } as const;
  await using fleet = await startFleet(story, 0);
  await fleet.start();
  await fleet.pool.advance(50);
  await fleet.endGateway(story);
  await fleet.until(({ stage }) => stage === 1);
  await fleet.pool.advance(4.5 * periodMs);
  fleet.expectFirstStage();
});

test.each(stories({ devices: 10, ending: "kill", returns: true }).filter(({ devices }) => devices === 10))(
  "the default gate has the longer period of the devices whose gateway has ended: %j",
  async (story) => {
    await using fleet = await startFleet(story, 3, 3 * periodMs);
    // An early check-in would tell the restarted gateway the period.
    for (const device of [...fleet.devices.values()].slice(3)) fleet.pool.pause(device, 2 * periodMs);
    await fleet.endGateway(story);
    await fleet.pool.advance("10s");
    await fleet.start();
    expect((await fleet.status()).forMs).toBe(18 * periodMs);
  },
);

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
