/** Devices and gateways of 0.6.0 and of this version together: a roll-out in the middle of a key rotation. */
import { describe, expect, it } from "vitest";
import { released, sixthRelease } from "../../scripts/released.mjs";
import { patient } from "../harness.ts";
import { reported, Site } from "../rollouts/rollout-site.ts";

const keyOf = (byte: number) => Buffer.alloc(32, byte).toString("base64");
const [old, fresh] = [keyOf(1), keyOf(2)];
/** Three chunks. */
const image = "0123456789a".repeat(60_000);

async function rollOut(site: Site): Promise<void> {
  await site.publish("2", image);
  await site.hearsay("rollout start", ["-require-files", "-stages=100%", "-for=1s", "app", "2"]);
  expect(reported(await site.until(({ phase }) => phase === "complete"))).toEqual(site.names.map(() => "2"));
  expect(site.names.filter((name) => site.read(name, "image") !== image)).toEqual([]);
}

async function countedDevices(site: Site): Promise<unknown> {
  return JSON.parse(await site.hearsay("keys", ["-list", "-format=json"])).devices;
}

describe.concurrent("with 0.6.0", () => {
  it("a new gateway serves an old device that lacks the primary key, and counts it", async () => {
    const checkout = await released(sixthRelease);
    await using site = await Site.open("-devices", `-encrypt=${old}`);
    const joining = { join: site.desk, flags: [`-encrypt=${old}`] };
    const members = await Promise.all([site.pool.hearsay({ ...joining, checkout }), site.pool.serf(joining)]);
    for (const step of ["install", "use"]) await site.hearsay("keys", [`-${step}=${fresh}`]);
    site.device("old-device", site.desk, [`-encrypt=${old}`], checkout);
    site.device("new-device", site.desk, [`-encrypt=${fresh},${old}`]);
    await site.untilCounted([], 2);
    await rollOut(site);
    expect(await countedDevices(site)).toMatchObject({ keys: { [old]: 1, [fresh]: 1 } });
    expect(await site.hearsay("keys", ["-list"])).toContain(`${old}  [3/3]  devices: 1`);
    // These members skip the count in the gateway's answer.
    for (const member of members) expect(await site.hearsay("keys", ["-list"], member)).toContain(`${old}  [3/3]\n`);
  });

  it("an old gateway serves a new device through a rotation, and the count is incomplete", async () => {
    const checkout = await released(sixthRelease);
    await using site = await Site.open(`-encrypt=${old}`);
    const flags = [patient, "-devices", `-encrypt=${old}`];
    const gateway = await site.pool.hearsay({ checkout, join: site.desk, flags });
    site.device("new-device", gateway, [`-encrypt=${fresh},${old}`]);
    await site.untilCounted([], 1);
    for (const step of [`-install=${fresh}`, `-use=${fresh}`, `-remove=${old}`]) await site.hearsay("keys", [step]);
    await rollOut(site);
    const reason = `gateway ${gateway.name} did not report a device count`;
    expect(await countedDevices(site)).toEqual({ keys: {}, incomplete: [expect.stringContaining(reason)] });
    expect(site.desk.output).toContain(`the count is incomplete: ${reason}`);
  });
});
