// @ts-check
/** Saves screenshots for the docs. They are part of the tarball, so pngquant reduces each to a palette of colours. */
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { SetupError } from "./bootstrap.mjs";

/** @param {import("playwright-core").Page} page
 *  @param {string} path of a PNG file
 *  @param {number} colours size of the palette */
export async function saveScreenshot(page, path, colours = 128) {
  const input = await page.screenshot();
  const { error, status, stdout, stderr } = spawnSync("pngquant", ["--nofs", "--speed=1", "--strip", String(colours)], {
    input,
  });
  if (error) throw new SetupError(`pngquant cannot run (${error.message}): apt-get install pngquant`);
  if (status !== 0) throw new SetupError(`pngquant failed: ${stderr}`);
  writeFileSync(path, stdout);
}
