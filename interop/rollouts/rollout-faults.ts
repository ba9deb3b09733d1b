/** Roll-outs with faults among real agents and devices. After each one, the status has to equal the disks. */
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { RolloutStatus } from "hearsay";
import { expect } from "vitest";
import { mendedMs, patient, waitFor } from "../harness.ts";
import { reported, Site } from "./rollout-site.ts";

export async function rollOutWithFaults(agentCount: number, deviceCount: number): Promise<void> {
  await using site = await Site.open();
  const publisher = await site.pool.hearsay({
    join: site.desk,
    flags: [patient, `-files-dir=${join(site.folder, "other")}`],
  });
  const agents = await Promise.all(Array.from({ length: agentCount }, () => site.agent()));
  for (let i = 0; i < deviceCount; i++) site.device(`device-${i}`, site.desk);
  await site.untilCounted(agents, deviceCount);
  const start = (version: string, ...flags: string[]) =>
    site.hearsay("rollout start", ["-stages=100%", "-for=8s", ...flags, "app", version]);
  const end = async (phase: string, version: string): Promise<RolloutStatus> => {
    const status = await site.until((now) => now.phase !== "running" && !now.returning && now.findings?.count === 0);
    const all = site.names.map(() => version);
    expect([status.phase, reported(status), site.installed]).toEqual([phase, all, all]);
    return status;
  };

  // A good version. One agent is killed during `apply`, and its command switches the version after the restart.
  const victim = agents[0]!;
  writeFileSync(site.path(victim.name, "hold"), "");
  await site.publish("2");
  await start("2");
  // A restarted agent is unhealthy until it has seen the version.
  await waitFor(() => site.read(victim.name, "applied") === "2", mendedMs);
  await site.hearsay("rollout pause", ["app"]);
  await victim.kill();
  await site.agent({ name: victim.name, address: victim.address });
  const isTold = ({ findings }: RolloutStatus) =>
    findings?.first.some(({ text }) => text.includes("restarted with version 1"));
  await site.until(isTold);
  rmSync(site.path(victim.name, "hold"));
  await site.until((now) => !isTold(now));
  await site.hearsay("rollout resume", ["app"]);
  await end("complete", "2");

  await site.publish("3", "broken");
  await start("3");
  expect((await end("back", "2")).causes?.first[0]?.text).toBe("3: exit status 1: broken");

  // A mistyped version has no file.
  await expect(start("2.O")).rejects.toThrow("version 2.O of the file app has not been published");
  await start("2.O", "-require-files=false");
  expect((await end("back", "2")).causes?.first[0]?.text).toMatch(/^2.O: exit status 1: cp: /);

  await site.publish("4", "image 4", publisher);
  await waitFor(async () => /^app +4 /m.test(await site.hearsay("files")), mendedMs);
  await publisher.kill();
  await start("4", "-apply-timeout=2s");
  expect((await end("back", "2")).causes?.first[0]?.text).toMatch(/^4: the file did not arrive within 2 s/);
}
