import { afterEach, expect, test } from "vitest";
import { closedAddress } from "../../../../../tests/loopback.ts";
import { agent, endAgents, ok } from "../../../../agent/test/running-agents.ts";

afterEach(endAgents);

test("an agent takes part when it has found its pool, with the version that its command prints", async () => {
  const first = await agent(
    ...["-node=a", `-retry-join=${await closedAddress()}`, "-retry-interval=1s"],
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
