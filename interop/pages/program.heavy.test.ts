/** `hearsay/dashboard` in Chromium, below a path of an Express application with three workers. */
import { expect, test } from "vitest";
import { hasChromium } from "../browser.ts";
import { findFaults } from "./program.ts";

test.skipIf(!hasChromium)("the page stays with one worker, and shows each fault", async () => {
  expect(Object.keys(await findFaults({ workers: 3 }))).toEqual(["slow-reader", "slow-handler", "frozen"]);
});
