// @ts-check
/**
 * Makes the screenshots of the lab for the docs: `node scripts/lab-screenshots.mjs [FOLDER]`. Needs pngquant, and
 * Chromium: see `scripts/peers.mjs`.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { chromium } from "playwright-core";
import { root, runMain, SetupError } from "./bootstrap.mjs";
import { build } from "./build.mjs";
import { findPeers } from "./peers.mjs";
import { saveScreenshot } from "./screenshot.mjs";

/** @typedef {import("playwright-core").Page} Page */

const wide = { viewport: { width: 1280, height: 800 } };
const phone = { viewport: { width: 390, height: 664 } };

/** @type {readonly { name: string, isTour?: boolean, options: import("playwright-core").BrowserContextOptions }[]} */
const pictures = [
  { name: "lab-light", options: wide },
  { name: "lab-dark", options: { ...wide, colorScheme: "dark" } },
  { name: "lab-tour", isTour: true, options: wide },
  { name: "lab-phone", options: phone },
];

await runMain(async () => {
  await build();
  const { chromium: executablePath } = await findPeers();
  if (executablePath === undefined) throw new SetupError("Chromium is missing: apt-get install chromium");
  const folder = process.argv[2] ?? join(root, "docs/pictures");
  const hearsay = join(root, "packages/hearsay/bin/hearsay.mjs");
  const server = spawn(process.execPath, [hearsay, "lab", "-port=0"], { stdio: ["ignore", "pipe", "inherit"] });
  const browser = await chromium.launch({ executablePath });
  try {
    const [line] = await once(server.stdout, "data");
    const url = /http:\S+/.exec(String(line))?.[0] ?? "";
    for (const { name, isTour, options } of pictures) {
      const context = await browser.newContext(options);
      const page = await context.newPage();
      page.setDefaultTimeout(120_000);
      await page.goto(url);
      await page.locator(".headline", { hasText: "all is quiet" }).waitFor();
      await (isTour ? halfMerged(page) : twoFanOuts(page));
      await page.evaluate(() => scrollTo(0, 0));
      await page.mouse.move(0, 0);
      // A rumour has only one hue.
      await saveScreenshot(page, join(folder, `${name}.png`), isTour ? 128 : 12);
      await context.close();
    }
  } finally {
    await browser.close();
    server.kill();
  }
  return 0;
});

/** Spreads a rumour with fan-out 3 and then 6, and stops the time while packets still travel. @param {Page} page */
async function twoFanOuts(page) {
  await page.getByRole("slider", { name: "Selected member" }).press("Home");
  await page.getByRole("button", { name: "Infect 0" }).click();
  await page.getByRole("slider", { name: "Selected member" }).press("Escape");
  await page.getByRole("rowheader", { name: "this run", exact: true }).waitFor();
  // The last click takes some time, in which the packets would arrive.
  await page.getByRole("combobox", { name: "Speed" }).selectOption("100 times slower");
  await page.getByRole("slider", { name: "Fan-out" }).press("End");
  await page.getByRole("rowheader", { name: "fan-out 6", exact: true }).waitFor();
  await page.getByRole("button", { name: "Stop time" }).click();
}

/** Goes to the step of the merge tour in which the higher version wins. @param {Page} page */
async function halfMerged(page) {
  await page.getByRole("button", { name: "A merge: the higher version wins" }).click();
  for (let step = 1; step <= 3; step++) await page.getByRole("button", { name: "Next" }).click();
  await page.getByText("4 of 6 · time has stopped").waitFor();
}
