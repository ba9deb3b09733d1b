// @ts-check
/**
 * Makes the screenshots of the dashboard for the docs: `node scripts/dashboard-screenshots.mjs [FOLDER]`. Needs pngquant, and
 * Chromium: see `scripts/peers.mjs`.
 */
import { join } from "node:path";
import { chromium } from "playwright-core";
import { root, runMain, SetupError } from "./bootstrap.mjs";
import { findPeers } from "./peers.mjs";
import { saveScreenshot } from "./screenshot.mjs";
import { startSimulatedAgent } from "./simulated-agent.mjs";

const wide = { viewport: { width: 1280, height: 830 } };
const phone = { viewport: { width: 390, height: 844 } };

/** @type {readonly { name: string, view: string, members: number, choices?: Record<string, string>, options: import("playwright-core").BrowserContextOptions }[]} */
const pictures = [
  { name: "dashboard-light", view: "#map", members: 240, options: wide },
  { name: "dashboard-zones", view: "#map", members: 30, choices: { "Colour by": "state key load" }, options: wide },
  { name: "dashboard-data", view: "#data", members: 30, options: wide },
  { name: "dashboard-dark", view: "#versions/shop", members: 240, options: { ...wide, colorScheme: "dark" } },
  { name: "dashboard-phone", view: "#map", members: 30, choices: { "Place by": "tag role" }, options: phone },
];

await runMain(async () => {
  const { chromium: executablePath } = await findPeers();
  if (executablePath === undefined) throw new SetupError("Chromium is missing: apt-get install chromium");
  const folder = process.argv[2] ?? join(root, "docs/pictures");
  const browser = await chromium.launch({ executablePath });
  try {
    for (const { name, view, members, choices = {}, options } of pictures) {
      const agent = await startSimulatedAgent({ members, failed: [10, 25] });
      const context = await browser.newContext(options);
      const page = await context.newPage();
      await page.goto(`${agent.url}#token=secret`);
      await page.evaluate((hash) => location.assign(hash), view);
      await page.getByText(`2 of ${members} members have failed`).waitFor();
      for (const [menu, choice] of Object.entries(choices))
        await page.getByRole("combobox", { name: menu }).selectOption(choice);
      await page.waitForTimeout(1000);
      await saveScreenshot(page, join(folder, `${name}.png`));
      await context.close();
      agent.close();
    }
  } finally {
    await browser.close();
  }
  return 0;
});
