/** A signed roll-out with an agent and a device of the last release. */
import { expect, it } from "vitest";
import { released } from "../../scripts/released.mjs";
import { reported, Site } from "../rollouts/rollout-site.ts";

it("an agent and a device of the last release take part, and continue with their files after an upgrade", async () => {
  const checkout = await released();
  await using site = await Site.open();
  const flags = [site.operator];
  const [old, current] = await Promise.all([site.agent({ checkout, flags }), site.agent({ flags })]);
  const stop = site.device("old-device", site.desk, flags, checkout);
  site.device("new-device", site.desk, flags);
  await site.untilCounted([old, current], 2);
  await site.publish("2");
  await site.hearsay("rollout start", ["-stages=100%", "-for=8s", "app", "2"]);
  expect(reported(await site.until(({ phase }) => phase === "complete"))).toEqual(["2", "2", "2", "2"]);

  await Promise.all([old.kill(), stop()]);
  const upgraded = await site.agent({ name: old.name, address: old.address, flags });
  site.device("old-device", site.desk, flags);
  await site.hearsay("rollout rollback", ["app"]);
  await site.until((status) => reported(status).join() === "1,1,1,1");
  expect(site.names.map((name) => site.read(name, "applied"))).toEqual(site.names.map(() => "2\n1"));
  expect(upgraded.output).not.toMatch(/cannot be read|damaged|corrupt/);
});
