/** The configuration that `hearsay plan` prints: an agent starts with it, and its node has the planned settings. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { LocalPort } from "@hearsay/node/port/local-port";
import { afterAll, afterEach, expect, onTestFinished, test, vi } from "vitest";
import { agent, endAgents, ok, signal } from "../../../agent/test/running-agents.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-plan-"));
const file = join(folder, "agent.json");
afterEach(endAgents);
afterAll(() => rmSync(folder, { recursive: true }));

const plan = (...flags: string[]) => ok("plan", "-nodes=20", "-profile=local", ...flags);

test("an agent runs with the printed file, and a change of the file needs a restart", async () => {
  const timing = ["-gossip-interval=50.5ms", "-gossip-nodes=5", "-probe-interval=1m30s", "-probe-timeout=1.5s"];
  const flags = [...timing, "-reconnect-interval=7s", "-host-grace=600ms"];
  const [, printed] = /^Configuration file for agents\n(.*)/ms.exec(await plan(...flags))!;
  const planned = JSON.parse(await plan(...flags, "-json"));
  expect(planned.agent).toEqual({ config: JSON.parse(printed!), libraryOnly: [] });
  expect(planned.agent.config).toMatchObject({ profile: "local", host_grace: "600ms" });

  const open = vi.spyOn(LocalPort, "open");
  onTestFinished(() => open.mockRestore());
  writeFileSync(file, printed!);
  const running = await agent(`-config-file=${file}`);
  const [, settings] = open.mock.calls[0]!;
  expect(settings.config).toEqual(planned.inputs.config);

  writeFileSync(file, JSON.stringify({ ...planned.agent.config, gossip_nodes: 6 }));
  signal("SIGHUP");
  await expect.poll(() => running.out).toContain('restart the agent to apply these changed settings: "gossip_nodes"');
});

test.each(["lan", "wan", "local"])("the file repeats no value of the profile %s", async (profile) => {
  const fileOf = async (...flags: string[]) =>
    JSON.parse(await ok("plan", "-nodes=20", `-profile=${profile}`, "-json", ...flags)).agent.config;
  expect(await fileOf()).toEqual({ profile });
  expect(await fileOf("-probe-interval=7s")).toEqual({ profile, probe_interval: "7s" });
});

test("the plan names the changed settings that an agent lacks", async () => {
  const flags = ["-suspicion-mult=9", "-nacks=false"];
  expect(await plan(...flags)).toContain("Agents have no setting for -suspicion-mult, -nacks.");
  expect(JSON.parse(await plan(...flags, "-json")).agent.libraryOnly).toEqual(["suspicionMult", "nacks"]);
});
