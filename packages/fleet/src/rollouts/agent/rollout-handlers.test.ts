import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, expect, onTestFinished, test } from "vitest";
import { closedAddress } from "../../../../../tests/loopback.ts";
import { agent, endAgents, ok, signal } from "../../../../agent/test/running-agents.ts";

afterEach(endAgents);

test("an agent takes part when it has found its pool, with the version that its command prints", async () => {
  const first = await agent(
    "-node=a",
    `-retry-join=${await closedAddress()}`,
    "-retry-interval=1s",
    '-rollout=app=echo "1.$HEARSAY_ROLLOUT_NAME" # $SERF_SELF_NAME',
  );
  const at = `-rpc-addr=${first.rpc}`;
  await expect.poll(() => first.out).toContain("Join failed");
  expect(await ok("state", "list", at)).toBe("");
  const second = await agent("-node=b", `-join=${first.gossip}`, "-rollout=app=echo no version; exit 3");
  await expect.poll(() => ok("state", "list", at, "-format=json")).toContain('"1.app"');
  await expect
    .poll(() => second.out)
    .toContain("-rollout app: the installed version cannot be read: exit status 3: no version; trying again in 30 s");
});

test("an agent takes part when a reload has removed retry_join", async () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-rollout-reload-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, "agent.json");
  writeFileSync(file, JSON.stringify({ retry_join: [await closedAddress()] }));
  const alone = await agent("-node=a", `-config-file=${file}`, "-rollout=app=echo 1.5");
  const keys = () => ok("state", "list", `-rpc-addr=${alone.rpc}`);
  await expect.poll(() => alone.out).toContain("Join failed");
  expect(await keys()).toBe("");
  writeFileSync(file, "{}");
  signal("SIGHUP");
  await expect.poll(keys).toContain("1.5");
});
