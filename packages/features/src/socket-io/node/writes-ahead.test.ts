/** The calls of a server do not overtake the keys that its node has written before. */
import { expect, test } from "vitest";
import { startCluster } from "./testing/cluster.ts";

test("a listener of serverSideEmit reads the sender's key, and its acknowledgement follows its own key", async () => {
  const { pool, servers } = await startCluster({ size: 2 });
  const [sender, receiver] = pool.nodes;
  servers[1]!.on("changed", async (acknowledge: (seen: unknown) => void) => {
    const seen = receiver!.shared.get("topic");
    await receiver!.shared.set("topic", "answered");
    acknowledge(seen);
  });
  await sender!.shared.set("topic", "asked");
  expect(await pool.until(servers[0]!.serverSideEmitWithAck("changed"))).toEqual(["asked"]);
  expect(sender!.shared.get("topic")).toBe("answered");
});
