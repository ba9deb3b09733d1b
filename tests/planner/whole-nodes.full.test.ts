/** The planner's traffic and memory, compared with whole nodes in virtual time. */
import { setImmediate } from "node:timers/promises";
import { plan, planInputs } from "@hearsay/sim";
import type { ExtendedPool } from "@hearsay/sim/pools/extended-pool";
import { expect, test } from "vitest";
import { createTestPool } from "../../packages/hearsay/src/test-pool/test-pool.ts";
import { limitsOf } from "../../packages/sim/src/plan/limits.ts";
import { fullOnly } from "../tiers.ts";
import { memoryInUse } from "./memory-in-use.ts";

/** Frequent push/pulls keep the run short. */
const config = { pushPullIntervalMs: 5000 };
const seconds = 30;

/** The traffic of one member at rest in bytes/s, and the memory of this process while the pool runs. */
async function measure(size: number, compression: boolean) {
  const nodes = Array.from({ length: size }, (_, i) => ({ name: String(i).padStart(12, "n"), config, compression }));
  await using pool = await createTestPool({ nodes });
  const { world } = pool as unknown as ExtendedPool;
  const rate = (key: "bytesSent" | "streamBytesSent") =>
    world.nodes.reduce((sum, { traffic }) => sum + traffic[key], 0) / size / seconds;
  await pool.advance("25s");
  const [udp, tcp] = [rate("bytesSent"), rate("streamBytesSent")];
  await pool.advance(seconds * 1000);
  return { udp: rate("bytesSent") - udp, tcp: rate("streamBytesSent") - tcp, memoryBytes: memoryInUse() };
}

const deviation = (measured: number, planned: number) => Math.abs(measured / planned - 1);

test("compression shortens only the push/pulls", async () => {
  const { bandwidth } = plan(planInputs(10, { config }));
  const { udp, tcp } = await measure(10, true);
  expect(deviation(udp, bandwidth.atRestBytesPerSecond)).toBeLessThan(0.03);
  expect(tcp).toBeLessThan(bandwidth.pushPullBytesPerSecond);
});

test.each([10, ...fullOnly(100)])("%i whole nodes have the planned traffic and memory", async (size) => {
  const { bandwidth, memory } = plan(planInputs(size, { config }));
  // V8 discards optimized code with the last node. A second pool keeps that megabyte out of the freed bytes.
  await using other = await createTestPool(3);
  await other.advance("1m");
  const { udp, tcp, memoryBytes } = await measure(size, false);
  await setImmediate();
  const freedBytes = memoryBytes - memoryInUse();
  expect(deviation(udp, bandwidth.atRestBytesPerSecond)).toBeLessThan(0.03);
  expect(deviation(tcp, bandwidth.pushPullBytesPerSecond)).toBeLessThan(0.1);
  expect(deviation(freedBytes / size, memory.perNodeBytes)).toBeLessThan(0.25);
});

async function suspicionsAfterPauses(pauseMs: number): Promise<number> {
  await using pool = await createTestPool(5);
  let suspicions = 0;
  for (const node of pool.nodes) node.on("member-suspect", () => suspicions++);
  for (let i = 0; i < 12; i++) {
    await pool.advance("5s");
    pool.pause(0, pauseMs);
  }
  return suspicions;
}

test("pauses cause suspicions only beyond the planner's limit for a push/pull", async () => {
  const { available } = limitsOf(planInputs(5)).find(({ key }) => key === "push-pull-pause")!;
  expect(await suspicionsAfterPauses(0.9 * available)).toBe(0);
  expect(await suspicionsAfterPauses(2 * available)).toBeGreaterThan(0);
});
