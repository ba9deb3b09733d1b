// @ts-check
/** `npm run year`: runs `tests/cloud-year/main.ts` on the built package and on the last release. That file explains the arguments. */
import { runMain } from "./bootstrap.mjs";
import { build } from "./build.mjs";
import { runComparison } from "./comparison.mjs";

await runMain(async () => {
  await build();
  return runComparison("cloud-year");
});
