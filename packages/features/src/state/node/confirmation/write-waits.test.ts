/** The limit of members, which is too costly for a test pool. tests/state/confirmed-writes.slow.test.ts has the other rules. */
import { expect, test } from "vitest";
import { WriteWaits } from "./write-waits.ts";

test.each([
  [255, "written"],
  [256, "wait works among at most 256 members, but 257 replicate the data"],
])("beside %i other replicas and a Serf agent: %s", async (count, message) => {
  const alive = () => [{ capabilities: "" }, ...Array(count).fill({ capabilities: "sc" })];
  const host = { node: { scheduler: { time: { now: () => 0 } } } };
  const waits = new WriteWaits(host as never, { alive } as never, () => undefined);
  const write = () => {
    throw new Error("written");
  };
  await expect(waits.run("zone", { is: "own" }, { waitMs: 5000, signal: undefined }, write)).rejects.toThrow(message);
});
