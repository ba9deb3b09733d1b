/** `hearsay/dashboard` in Chromium: every view, in each set-up, and each fault within a minute. */
import { expect, test } from "vitest";
import { hasChromium } from "../browser.ts";
import { findFaults } from "./program.ts";

test
  .skipIf(!hasChromium)
  .each([
    { workers: 0, browser: { viewport: { width: 390, height: 800 } } },
    { workers: 3 },
    { workers: 3, balancer: "round-robin" as const },
    { workers: 3, isolate: true, browser: { colorScheme: "dark" as const } },
    { workers: 3, isolate: true, routing: "rooms" as const, balancer: "round-robin" as const },
  ])("%j", async (story) => {
  const times = await findFaults(story);
  console.log(times);
  expect(Math.max(...Object.values(times))).toBeLessThan(60_000);
});
