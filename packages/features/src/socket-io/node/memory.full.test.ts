/** The memory that a Socket.IO server keeps for the calls of others; needs access to the garbage collector. */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { MiB } from "./messages.ts";
import { range, startCluster } from "./testing/cluster.ts";

setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc") as () => void;

function heapBytes(): number {
  collect();
  return process.memoryUsage().heapUsed;
}

test("a small call does not keep the large answer that arrived with it", async () => {
  const { pool, servers } = await startCluster({ size: 2 });
  servers[1]!.on("report", (done) => {
    done("x".repeat(MiB / 2));
    servers[1]!.emit("said", "reported");
  });
  const before = heapBytes();
  for (const _ of range(60)) await pool.until(servers[0]!.serverSideEmitWithAck("report"));
  expect(heapBytes() - before).toBeLessThan(10 * MiB);
});

test("the limit of the log includes the rooms of its calls", async () => {
  const { servers } = await startCluster({ size: 1, routing: "rooms" });
  const rooms = range(10_000).map(String);
  const before = heapBytes();
  for (const _ of range(100)) servers[0]!.to(rooms).emit("said");
  expect(heapBytes() - before).toBeLessThan(20 * MiB);
});
