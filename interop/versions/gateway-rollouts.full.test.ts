/** Roll-outs to devices while the gateways are upgraded from 0.6.0, which keeps no record of installations, or from 0.7.0, which awaits no wake-up. */
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { homeGateway } from "../../packages/fleet/src/devices/node/home-gateway.ts";
import { released, seventhRelease, sixthRelease } from "../../scripts/released.mjs";
import { type Agent, mendedMs, patient, waitFor } from "../harness.ts";
import { reported, Site } from "../rollouts/rollout-site.ts";

type Place = Pick<Agent, "name" | "address">;

/** Without `checkout`, the gateway runs the present version. */
function startGateway(site: Site, checkout?: string, { name, address }: Place = site.pool.place("gateway")) {
  const flags = [patient, "-devices", `-files-dir=${join(site.folder, name)}`];
  return site.pool.hearsay({ name, address, join: site.desk, flags, ...(checkout && { checkout }) });
}

/**
 * The place of a second gateway that takes no device from `home`. 0.6.0 counts a device as lost if it changes its gateway during the
 * check of a new version.
 */
function placeWithoutDevices(site: Site, home: Agent): Place {
  const place = site.pool.place("gateway");
  for (let suffix = 0; ; suffix++) {
    const name = `second-${suffix}`;
    if (site.names.every((device) => homeGateway(device, [home.name, name]) === home.name)) return { ...place, name };
  }
}

/** Starts a roll-out to one device of each version, and resolves when the canary is in the middle of its installation. */
async function beginCanary(site: Site, gateway: Agent, old: string) {
  const stops = [site.device("old-device", gateway, [], old), site.device("new-device", gateway)];
  for (const name of site.names) writeFileSync(site.path(name, "hold"), "");
  await site.publish("2", undefined, gateway);
  await site.untilCounted([], 2);
  await site.hearsay("rollout start", ["-require-files", "-stages=50%,100%", "-for=1s", "app", "2"], gateway);
  const canary = () => site.names.findIndex((name) => site.read(name, "applied") === "2");
  await waitFor(
    () => canary() >= 0,
    mendedMs,
    () => site.output,
  );
  const finish = () => {
    for (const name of site.names) rmSync(site.path(name, "hold"));
  };
  return { finish, brick: () => stops[canary()]!("SIGKILL") };
}

describe.concurrent.each([
  ["0.6.0", sixthRelease],
  ["0.7.0", seventhRelease],
])("with gateways of %s", (_, release) => {
  it("a roll-out that the old gateway began completes after the upgrade, and rolls back without the publisher", async () => {
    const old = await released(release);
    await using site = await Site.open();
    const first = await startGateway(site, old);
    const { finish } = await beginCanary(site, first, old);
    await first.kill();
    const gateway = await startGateway(site, undefined, first);
    finish();
    await site.until(({ phase, warnings }) => phase === "complete" && warnings?.length === 0);
    expect(site.installed).toEqual(["2", "2"]);
    await site.desk.kill();
    await site.hearsay("rollout rollback", ["app"], gateway);
    await site.until((status) => reported(status).join() === "1,1", gateway);
  });

  it("an installation that a new gateway has recorded can end at an old gateway, while a new one has the record", async () => {
    const old = await released(release);
    await using site = await Site.open();
    const first = await startGateway(site, undefined, { ...site.pool.place("gateway"), name: "first" });
    const { finish } = await beginCanary(site, first, old);
    await first.kill();
    await Promise.all([
      startGateway(site, old, first),
      startGateway(site, undefined, placeWithoutDevices(site, first)),
    ]);
    finish();
    const status = await site.until(({ phase }) => phase !== "running");
    expect(status.phase, JSON.stringify(status)).toBe("complete");
    expect(site.names.map((name) => site.read(name, "applied"))).toEqual(["2", "2"]);
  });
});

describe.concurrent("with gateways of 0.6.0", () => {
  it.each(["upgrade", "downgrade"])(
    "after the gateway's %s, the mark `begun` stops an image that bricked the canary",
    async (change) => {
      const old = await released(sixthRelease);
      const [before, after] = change === "upgrade" ? [old, undefined] : [undefined, old];
      await using site = await Site.open();
      const first = await startGateway(site, before);
      const { brick } = await beginCanary(site, first, old);
      await brick();
      // The leave hands the mark over to the desk.
      await first.leave();
      await first.kill();
      await startGateway(site, after, first);
      expect(await site.until(({ phase }) => phase !== "running")).toMatchObject({
        phase: "back",
        // The gateway writes the reason, in the wording of its release.
        reason:
          change === "upgrade"
            ? "the devices in stage 1 have not checked in since they started installing the update"
            : "the devices in stage 1 have not reported since they began to install it",
      });
      expect(site.names.map((name) => site.read(name, "applied")).sort()).toEqual(["", "2"]);
    },
  );
});
