/** Starts and restarts of members in a federation. */
import { expect, test } from "vitest";
import {
  expectDeliveryAfterRestart,
  expectDeployWithoutLoss,
  expectPromptFirstMessages,
  federationOf,
} from "./deploy-stories.ts";

test("the first message of a channel waits only for the answers of the bridges", expectPromptFirstMessages);

test.each([0, 150, 1500, 12_000])("a message arrives that is published %i ms after its bridge has restarted", (ms) =>
  expectDeliveryAfterRestart(130_000, ms),
);

test.each([0, 10])("a new bridge with turns of %i ms causes no report of a loss", expectDeployWithoutLoss);

test("a member that restarts in a quiet zone learns of the other zones as soon as a newcomer", async () => {
  const pool = await federationOf("eu-bridge", "us-bridge", "us-member");
  await pool.advance("130s");
  pool.crash(2, { powerCut: true });
  const node = await pool.restart(2);
  await pool.advance("4s");
  expect(JSON.stringify(await pool.until(node.zones(), "1s"))).toContain('"eu"');
});

test.each([[[]], [["ap-bridge"]]])("a first message waits for a zone that is cut off, beside %j", async (others) => {
  const pool = await federationOf("eu-bridge", "us-bridge", ...others);
  pool.partition([1]);
  await pool.advance("90s");
  const since = pool.now();
  await pool.until(pool.nodes[0]!.channel("room", { scope: "all" }).publish("hello"));
  expect(pool.now() - since).toBeGreaterThan(2500);
});
