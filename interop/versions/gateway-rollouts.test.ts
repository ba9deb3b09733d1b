/** Roll-outs to devices while the gateways are upgraded from 0.6.0, which keeps no record of installations. */
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { released, sixthRelease } from "../../scripts/released.mjs";
import { type Agent, mendedMs, patient, waitFor } from "../harness.ts";
import { reported, Site } from "../rollouts/rollout-site.ts";

/** Starts a gateway, perhaps in the place of an earlier one. Without `checkout`, it runs the present version. */
async function startGateway(site: Site, checkout: string | undefined, earlier?: Agent): Promise<Agent> {
  await earlier?.kill();
  const { name, address } = earlier ?? site.pool.place("gateway");
  const flags = [patient, "-devices", `-files-dir=${join(site.folder, name)}`];
  return site.pool.hearsay({ name, address, join: site.desk, flags, ...(checkout && { checkout }) });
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

describe.concurrent("with gateways of 0.6.0", () => {
  it("a roll-out that 0.6.0 began completes after the upgrade, and rolls back without the publisher", async () => {
    const old = await released(sixthRelease);
    await using site = await Site.open();
    const first = await startGateway(site, old);
    const { finish } = await beginCanary(site, first, old);
    const gateway = await startGateway(site, undefined, first);
    finish();
    await site.until(({ phase, warnings }) => phase === "complete" && warnings?.length === 0);
    expect(site.installed).toEqual(["2", "2"]);
    await site.desk.kill();
    await site.hearsay("rollout rollback", ["app"], gateway);
    await site.until((status) => reported(status).join() === "1,1", gateway);
  });

  it("an installation that a new gateway has recorded can end while old and new gateways run", async () => {
    const old = await released(sixthRelease);
    await using site = await Site.open();
    const first = await startGateway(site, undefined);
    const { finish } = await beginCanary(site, first, old);
    await Promise.all([startGateway(site, old, first), startGateway(site, undefined)]);
    finish();
    expect(await site.until(({ phase }) => phase !== "running")).toMatchObject({ phase: "complete" });
    expect(site.names.map((name) => site.read(name, "applied"))).toEqual(["2", "2"]);
  });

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
      await startGateway(site, after, first);
      expect(await site.until(({ phase }) => phase !== "running")).toMatchObject({
        phase: "back",
        reason: "the devices in stage 1 have not reported since they began to install it",
      });
      expect(site.names.map((name) => site.read(name, "applied")).sort()).toEqual(["", "2"]);
    },
  );
});
