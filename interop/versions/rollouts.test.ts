/** Signed roll-outs with agents and devices of the releases. Version 0.2.0 checks no signatures. */
import { rmSync, writeFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { fourthRelease, released, secondRelease } from "../../scripts/released.mjs";
import { fullOnly, isFullTier } from "../../tests/tiers.ts";
import { mendedMs, patient, waitFor } from "../harness.ts";
import { reported, Site } from "../rollouts/rollout-site.ts";

describe.concurrent("with a release", () => {
  it.each([...fullOnly(["0.2.0", secondRelease]), ["0.4.0", fourthRelease]])(
    "agents and devices of %s take part, and continue with their files after an upgrade",
    async (_, commit) => {
      const checkout = await released(commit);
      await using site = await Site.open("-devices");
      const checksSignatures = commit !== secondRelease;
      const flags = checksSignatures ? [site.operator] : [];
      const [old, guarded] = await Promise.all([
        site.agent({ checkout, flags }),
        site.agent({ flags: [site.operator] }),
      ]);
      const stop = site.device("old-device", site.desk, flags, checkout);
      site.device("new-device", site.desk, [site.operator]);
      await site.untilCounted([old, guarded], 2);
      await site.publish("2");
      // The warning ends with the roll-out.
      writeFileSync(site.path(guarded.name, "hold"), "");
      await site.hearsay("rollout start", ["-require-files", "-stages=100%", "-for=1s", "app", "2"]);
      const { warnings } = await site.until(() => true);
      rmSync(site.path(guarded.name, "hold"));
      expect(warnings).toEqual(
        checksSignatures ? [] : [expect.stringMatching(new RegExp(`version older than 0.3.0.*: ${old.name}$`))],
      );
      expect(reported(await site.until(({ phase }) => phase === "complete"))).toEqual(["2", "2", "2", "2"]);

      await Promise.all([old.kill(), stop()]);
      const upgraded = await site.agent({ name: old.name, address: old.address, flags: [site.operator] });
      site.device("old-device", site.desk, [site.operator]);
      await site.hearsay("rollout rollback", ["app"]);
      await site.until((status) => reported(status).join() === "1,1,1,1");
      expect(site.names.map((name) => site.read(name, "applied"))).toEqual(site.names.map(() => "2\n1"));
      expect(upgraded.output).not.toMatch(/cannot be read|damaged|corrupt/);
    },
  );

  if (isFullTier)
    it("a device with operators applies nothing behind a gateway of 0.2.0, and says why", async () => {
      await using site = await Site.open();
      const gateway = await site.pool.hearsay({
        checkout: await released(secondRelease),
        join: site.desk,
        flags: [patient, "-devices"],
      });
      site.device("device", gateway, [site.operator]);
      await site.untilCounted([], 1);
      await site.publish("2");
      await site.hearsay("rollout start", ["-for=1h", "app", "2"]);
      await site.until(({ findings }) =>
        findings?.first[0]?.text.includes("the gateway runs a version older than 0.3.0"),
      );
      await waitFor(() => site.output.includes("upgrade the gateways"), mendedMs);
      expect(site.read("device", "applied")).toBe("");
    });
});
