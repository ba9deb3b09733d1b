/**
 * Socket.IO servers as processes of the built package. `long/socket-io.ts` has the long form.
 * Clients join rooms steadily, so pauses cause replays, also to and from a server of 0.4.0.
 */
import { test } from "vitest";
import { fourthRelease, released, thirdRelease } from "../../scripts/released.mjs";
import { fullOnly, isFullTier } from "../../tests/tiers.ts";
import { runFaults } from "./socket-io-faults.ts";

test.each([undefined, ...fullOnly("rooms")] as const)(
  "no broadcast is lost or doubled in a crash, a rolling restart and a pause, with routing %s",
  async (routing) => {
    await runFaults({ crashes: 1, pauseMs: 1000, routing });
  },
);

if (isFullTier)
  test("no broadcast is lost or doubled in an upgrade from 0.3.0", async () => {
    await runFaults({ crashes: 0, pauseMs: 0, routing: "rooms", upgradeFrom: await released(thirdRelease) });
  });

test.each([...fullOnly(undefined), "rooms"] as const)(
  "no broadcast is lost or doubled in an upgrade from 0.4.0, with routing %s",
  async (routing) => {
    await runFaults({
      crashes: 0,
      pauseMs: 0,
      routing,
      oldRouting: routing,
      upgradeFrom: await released(fourthRelease),
    });
  },
);
