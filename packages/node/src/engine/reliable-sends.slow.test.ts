import type { Swim } from "@hearsay/core";
import { expect, onTestFinished, test, vi } from "vitest";
import type { TimeSource } from "../time/scheduler.ts";
import { ReliableSends } from "./reliable-sends.ts";

test.each([
  ["with the last result of a slow member", 3, 4000, 12_000],
  ["after 5 s without progress", 3, 6000, 5000],
  ["after 30 s despite progress", 10, 4000, 30_000],
])("a flush ends %s", async (_when, messages, intervalMs, expectedMs) => {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const time = { now: Date.now, setTimer: setTimeout, clearTimer: clearTimeout };
  let started = 0;
  const swim = {
    member: () => ({ endpoint: {} }),
    sendUserStream: (...[, , , done]: Parameters<Swim["sendUserStream"]>) =>
      setTimeout(() => done?.(undefined), ++started * intervalMs),
  };
  const sends = new ReliableSends(swim as unknown as Swim, time as unknown as TimeSource, (run) => run(Date.now()));
  for (let i = 0; i < messages; i++) void sends.send("peer", Uint8Array.of(i), 0);
  const endedAt = sends.flush().then(Date.now);
  await vi.runAllTimersAsync();
  expect(await endedAt).toBe(expectedMs);
});

test.each([undefined, "refused"])("a queue that never empties regains the space of each result: %s", (failure) => {
  const callbacks: Parameters<Swim["sendUserStream"]>[3][] = [];
  const swim = {
    member: () => ({ endpoint: {} }),
    noteDrop: vi.fn(),
    sendUserStream: (...[, , , done]: Parameters<Swim["sendUserStream"]>) => callbacks.push(done),
  };
  const sends = new ReliableSends(swim as unknown as Swim, { now: () => 0 } as TimeSource, (run) => run(0));
  void sends.send("peer", Uint8Array.of(1), 0);
  // Five of these messages would fill the queue.
  const large = new Uint8Array(20 * 1024 * 1024);
  for (let i = 0; i < 6; i++) {
    void sends.send("peer", large, 0);
    expect(swim.noteDrop).not.toHaveBeenCalled();
    callbacks.pop()!(failure);
  }
});
