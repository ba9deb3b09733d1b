// @ts-check
/** `npm run links`: runs `tests/link-matrix/main.ts` on the sources and on the last release. That file explains the arguments. */
import { bootstrap, runMain } from "./bootstrap.mjs";
import { runComparison } from "./comparison.mjs";

await runMain(async () => {
  await bootstrap();
  return runComparison("link-matrix");
});
