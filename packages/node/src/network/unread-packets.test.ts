import { setImmediate as nextTurn } from "node:timers/promises";
import { Lateness } from "@hearsay/core";
import { expect, test } from "vitest";
import { systemTime } from "../time/scheduler.ts";
import { UnreadPackets } from "./unread-packets.ts";

test("packets count as unread from a turn that reads libuv's maximum until a turn that reads fewer", async () => {
  const lateness = new Lateness();
  const unread = new UnreadPackets(lateness, systemTime);
  const results: boolean[] = [];
  for (const packets of [31, 31, 32, 32, 5, 32, 0]) {
    for (let i = 0; i < packets; i++) unread.onPacket(0);
    await nextTurn();
    results.push(lateness.hasUnread);
  }
  expect(results).toEqual([false, false, true, true, false, true, false]);
});
