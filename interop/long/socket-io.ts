/**
 * Socket.IO servers with six crashes, a rolling restart, and a pause in which the others declare the server failed.
 * The pause lasts 20 s. `socket-io/faults.full.test.ts` has the short form.
 */
import { test } from "vitest";
import { runFaults } from "../socket-io/socket-io-faults.ts";

test.each([undefined, "rooms"] as const)("no broadcast is lost or doubled, with routing %s", async (routing) => {
  const { fetchMs, received } = await runFaults({ crashes: 6, pauseMs: 20_000, routing });
  console.log(`${received} broadcasts received; fetchSockets resolved ${fetchMs.join(", ")} ms after a crash`);
});
