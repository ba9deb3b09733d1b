/** Devices on mains power that cannot reach each other get their image from the gateway, in virtual time. */

import { expect, onTestFinished, test } from "vitest";
import { createTestPool, type MemoryPool } from "../../packages/hearsay/src/test-pool/test-pool.ts";

test("all devices behind NAT have the image within two periods", async () => {
  const [count, periodMs] = [40, 120_000];
  const pool = (await createTestPool({ disk: "memory", nodes: [{ devices: true }] })) as MemoryPool;
  onTestFinished(() => pool.close());
  const gateway = pool.nodes[0]!;
  pool.world.network.uneven();
  pool.world.network.open = (...ends) => ends.some(({ endpoint }) => endpoint.address === gateway.address);
  pool.disk(0).write("/image", Buffer.alloc(1_000_000, "0123456789a"));
  await pool.until(gateway.publishFile("/image", { name: "firmware", version: "2" }));
  let installed = 0;
  const rollouts = { firmware: { version: "1", apply: () => void installed++ } };
  for (let i = 0; i < count; i++) await pool.addDevice({ name: `meter-${i * 7919}`, periodMs, rollouts });
  await pool.advance(2 * periodMs);
  await pool.until(gateway.rollouts.start("firmware", "2", { stages: [1], requireFiles: false }));
  await pool.advance(2 * periodMs);
  expect(installed).toBe(count);
});
