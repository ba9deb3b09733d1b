/** Roll-outs to devices beside gateways of the last release, and during their upgrade. The first stage has three of the twelve devices. */
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { fullOnly } from "../../tests/tiers.ts";
import { withLastRelease } from "./old-members.ts";

const periodMs = 60_000;
const fleetSize = 12;
const meters = Array.from({ length: fleetSize }, (_, i) => `meter-${i}`);
/** The wake-up with the image at which a device dies. 0: during the installation. */
const never = Number.POSITIVE_INFINITY;

async function startFleet(old: Set<string>, diesAt: number) {
  const pool = await createTestPool({ disk: "memory", nodes: Array(2).fill({ devices: true, stateFile: "/state" }) });
  let installations = 0;
  for (const name of meters) {
    let left = never;
    const kill = () => pool.crash(device, { powerCut: true });
    const apply = (version: string) => {
      if (version !== "2") return;
      installations++;
      left = diesAt;
      if (left === 0) kill();
    };
    const rollouts = { firmware: { version: "1", apply } };
    const device = await pool.addDevice({ name, periodMs, awakeMs: 10_000, power: "battery", rollouts });
    device.on("awake", () => {
      if (--left === 0) queueMicrotask(kill);
    });
  }
  await pool.advance(1.5 * periodMs);
  await pool.until(pool.nodes[0]!.rollouts.start("firmware", "2"));
  const state = async () => {
    const { phase, stage } = (await pool.nodes[1]!.rollouts.status("firmware"))!;
    return { phase, stage, installations };
  };
  const run = (periods: number) => pool.advance(periods * periodMs);
  const restart = async (place: number, downPeriods: number) => {
    await pool.until(pool.nodes[place]!.leave());
    await run(downPeriods);
    await pool.restart(place);
  };
  return {
    state,
    run,
    restart,
    async upgrade() {
      for (const [place, { name }] of pool.nodes.entries()) if (old.delete(name)) await restart(place, 0.1);
    },
    async end() {
      for (let left = 30; left > 0 && (await state()).phase === "running"; left--) await run(1);
      return state();
    },
    [Symbol.asyncDispose]: () => pool.close(),
  };
}

type Fleet = Awaited<ReturnType<typeof startFleet>>;

function play(oldGateways: readonly number[], diesAt: number, story: (fleet: Fleet) => Promise<void>) {
  const old = new Set(oldGateways.map((place) => `node-${place}`));
  return withLastRelease(
    (name) => old.has(name),
    async () => {
      await using fleet = await startFleet(old, diesAt);
      await story(fleet);
    },
  );
}

const complete = { phase: "complete", stage: 3, installations: fleetSize };
const rolledBack = { phase: "back", stage: 1, installations: 3 };

test.each([0, ...fullOnly(1)])(
  "beside the old gateway %i, a deadly image is rolled back after three devices",
  (place) =>
    play([place], 0, async (fleet) => {
      await fleet.run(1);
      expect(await fleet.end()).toEqual(rolledBack);
    }),
);

test("a good image completes beside an old gateway that was down at the start of the stage", () =>
  play([0], never, async (fleet) => {
    // The places are given out while the new gateway serves all devices.
    await fleet.restart(0, 4);
    expect(await fleet.state()).toEqual({ phase: "running", stage: 1, installations: 3 });
    expect(await fleet.end()).toEqual(complete);
  }));

test.each([9, ...fullOnly(2, 16)])("a good image completes if both gateways are upgraded after %i periods", (periods) =>
  play([0, 1], never, async (fleet) => {
    await fleet.run(periods);
    await fleet.upgrade();
    expect(await fleet.end()).toEqual(complete);
  }),
);

test.each([2, ...fullOnly(0, 4)])(
  "an image of old gateways that kills at wake-up %i is rolled back by new ones",
  (diesAt) =>
    play([0, 1], diesAt, async (fleet) => {
      await fleet.run(3);
      await fleet.upgrade();
      expect(await fleet.end()).toEqual(rolledBack);
    }),
);
