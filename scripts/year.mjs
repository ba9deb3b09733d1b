// @ts-check
/** `npm run year`: runs `tests/cloud-year/main.ts` on the built package and on the last release. That file explains the arguments. */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { root, runMain } from "./bootstrap.mjs";
import { build } from "./build.mjs";
import { bringNode, nodeVersions } from "./peers.mjs";
import { released } from "./released.mjs";

await runMain(async () => {
  await build();
  const args = process.argv.slice(2);
  const node = process.versions.node === nodeVersions.fast ? process.execPath : await bringNode(nodeVersions.fast);
  if (node !== process.execPath)
    return spawnSync(node, [fileURLToPath(import.meta.url), ...args], { stdio: "inherit" }).status ?? 1;

  // Node.js 20 does not run TypeScript.
  const { build: bundle } = await import("rolldown");
  const file = join(root, ".cache/cloud-year.mjs");
  await bundle({
    input: join(root, "tests/cloud-year/main.ts"),
    platform: "node",
    external: "rolldown",
    output: { file },
  });
  const { main } = await import(pathToFileURL(file).href);
  return main(args, root, released);
});
