// @ts-check
/** `npm run swarm`: runs `tests/node-swarm/main.ts` on the built package. That file explains the arguments. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { root, runMain } from "./bootstrap.mjs";
import { build } from "./build.mjs";

await runMain(async () => {
  await build();
  // Node.js 20 does not run TypeScript.
  const { build: bundle } = await import("rolldown");
  const file = join(root, "node_modules/.hearsay-swarm.mjs");
  await bundle({
    input: join(root, "tests/node-swarm/main.ts"),
    platform: "node",
    external: /^hearsay/,
    output: { file },
  });
  const { main } = await import(pathToFileURL(file).href);
  return main(process.argv.slice(2));
});
