// @ts-check
/** Starts the commands that compare this checkout with the last release in the simulator. */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { root } from "./bootstrap.mjs";
import { bringNode, nodeVersions } from "./peers.mjs";
import { released } from "./released.mjs";

/** Simulations allocate quickly and keep little, so a larger heap (MB) saves CPU time. */
const largeHeap = ["--min-semi-space-size=64", "--max-semi-space-size=64"];

/**
 * Runs `main.ts` of a folder on the fastest Node.js, with this process's arguments. Returns the exit code.
 * @param {string} name the folder in `tests/`
 * @returns {Promise<number>}
 */
export async function runComparison(name) {
  const node = process.versions.node === nodeVersions.fast ? process.execPath : await bringNode(nodeVersions.fast);
  if (node !== process.execPath)
    return spawnSync(node, [...largeHeap, ...process.argv.slice(1)], { stdio: "inherit" }).status ?? 1;

  // Node.js 20 does not run TypeScript.
  const { build: bundle } = await import("rolldown");
  const file = join(root, `.cache/${name}.mjs`);
  await bundle({
    input: join(root, `tests/${name}/main.ts`),
    platform: "node",
    external: "rolldown",
    output: { file },
  });
  const { main } = await import(pathToFileURL(file).href);
  return main(process.argv.slice(2), root, released);
}
