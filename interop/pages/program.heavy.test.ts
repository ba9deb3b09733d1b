/**
 * `hearsay/dashboard` in Chromium, below a path of an Express application with three workers.
 * The page shows a slow reader, a slow handler and a frozen server, and stays with one worker.
 */
import { expect, test } from "vitest";
import { hasChromium } from "../browser.ts";
import { findFaults } from "./program.ts";

test.skipIf(!hasChromium)("behind a round-robin balancer, the page shows each fault of another worker", async () => {
  const times = await findFaults({ workers: 3, balancer: "round-robin" });
  expect(Object.keys(times).sort()).toEqual(["frozen", "slow-handler", "slow-reader"]);
});
