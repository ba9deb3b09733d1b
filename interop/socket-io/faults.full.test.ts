/**
 * Socket.IO servers as processes of the built package. `long/socket-io.ts` has the long form.
 * Clients join rooms steadily, so pauses cause replays, also to and from a server of the last release.
 */
import { test } from "vitest";
import { released } from "../../scripts/released.mjs";
import { fullOnly } from "../../tests/tiers.ts";
import { runFaults } from "./socket-io-faults.ts";

test.each([undefined, ...fullOnly("rooms")] as const)(
  "no broadcast is lost or doubled in a crash, a rolling restart and a pause, with routing %s",
  async (routing) => {
    await runFaults({ crashes: 1, pauseMs: 1000, routing });
  },
);

test.each([...fullOnly(undefined), "rooms"] as const)(
  "no broadcast is lost or doubled in an upgrade from the last release, with routing %s",
  async (routing) => {
    await runFaults({ crashes: 0, pauseMs: 0, routing, upgradeFrom: await released() });
  },
);
