/** Three agents of a release are upgraded, and then restarted in turn. This is the short form of `long/rolling-restart.ts`. */
import { it } from "vitest";
import { fourthRelease, released, secondRelease } from "../../scripts/released.mjs";
import { fullOnly } from "../../tests/tiers.ts";
import { rollingRestart } from "./rolling-restart.ts";

it.each([...fullOnly(["0.2.0", secondRelease]), ["0.4.0", fourthRelease]])(
  "an upgrade from %s and a rolling restart that wait for /readyz lose no shared key and no count",
  async (_, commit) => {
    await rollingRestart(2, await released(commit));
  },
);
