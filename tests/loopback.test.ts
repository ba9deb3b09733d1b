import { expect, test } from "vitest";
import { freePort } from "./loopback.ts";

/** Linux's default. The ranges of macOS and Windows begin higher. */
const FIRST_EPHEMERAL_PORT = 32_768;

test("free ports differ, and no socket with port 0 can get them", async () => {
  const ports = [];
  for (let i = 0; i < 200; i++) ports.push(await freePort());
  expect(new Set(ports).size).toBe(200);
  expect(Math.max(...ports)).toBeLessThan(FIRST_EPHEMERAL_PORT);
});
