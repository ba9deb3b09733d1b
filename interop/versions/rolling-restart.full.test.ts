/** Three agents of the last release are upgraded, and then restarted in turn. This is the short form of `long/rolling-restart.ts`. */
import { it } from "vitest";
import { released } from "../../scripts/released.mjs";
import { rollingRestart } from "./rolling-restart.ts";

it("an upgrade and a rolling restart that wait for /readyz lose no shared key and no count", async () => {
  await rollingRestart(2, await released());
});
