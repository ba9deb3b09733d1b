import { expect, test } from "vitest";
import { expiryTransitMs } from "../maps/shared-map.ts";
import { clockEvent, clockQuestion, decodeClockNotice, encodeClockNotice } from "./clock-notice.ts";

test("only a whole notice with a finite time is decoded", () => {
  const notice = encodeClockNotice(1_790_000_000_000.5);
  expect(decodeClockNotice(notice)).toBe(1_790_000_000_000.5);
  const invalid = [
    clockQuestion,
    notice.subarray(0, -1),
    ...[Number.NaN, Number.POSITIVE_INFINITY].map(encodeClockNotice),
  ];
  for (const bytes of invalid) expect(decodeClockNotice(bytes)).toBeUndefined();
});

test("a notice causes an event only while the clock is beyond a limit", () => {
  const peer = { name: "b", endpoint: { address: "127.0.0.2", port: 7946 }, alive: true };
  const offsets = [1001, 1000, 0, -expiryTransitMs, -expiryTransitMs - 1];
  const types = offsets.map((aheadMs) => clockEvent(peer, aheadMs, 1000)?.type);
  expect(types).toEqual(["clock-refused", undefined, undefined, undefined, "clock-slow"]);
});
