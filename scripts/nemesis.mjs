// @ts-check
/** `npm run nemesis`: runs `interop/nemesis/main.ts` on the built package. That file explains the arguments. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { root, runMain } from "./bootstrap.mjs";
import { build } from "./build.mjs";
import { released } from "./released.mjs";

await runMain(async () => {
  await build();
  // Node.js 20 does not run TypeScript. Each run has its own bundle, because several can go side by side.
  const { build: bundle } = await import("rolldown");
  const file = join(root, `node_modules/.hearsay-nemesis-${process.pid}.mjs`);
  const input = join(root, "interop/nemesis/main.ts");
  await bundle({ input, platform: "node", external: "rolldown", output: { file } });
  const { main } = await import(pathToFileURL(file).href).finally(() => rmSync(file));
  return main(process.argv.slice(2), root, released);
});
