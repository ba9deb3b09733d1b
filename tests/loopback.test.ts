import { expect, test } from "vitest";
import { freePort, reserveSubnet } from "./loopback.ts";
import { needsLoopbackAddresses } from "./needs.ts";

/** Linux's default. The ranges of macOS and Windows begin higher. */
const FIRST_EPHEMERAL_PORT = 32_768;

test("free ports differ, and no socket with port 0 can get them", async () => {
  const ports = [];
  for (let i = 0; i < 200; i++) ports.push(await freePort());
  expect(new Set(ports).size).toBe(200);
  expect(Math.max(...ports)).toBeLessThan(FIRST_EPHEMERAL_PORT);
});

test("reserved subnets differ", needsLoopbackAddresses, () => {
  // Without the lock, about eight pairs would be equal.
  expect(new Set(Array.from({ length: 400 }, reserveSubnet)).size).toBe(400);
});
