import { expect, it } from "vitest";
import { RoundTrips } from "./round-trips.ts";

it("computes the retransmission timeout of RFC 6298", () => {
  const roundTrips = new RoundTrips();
  expect(roundTrips.timeoutMs).toBe(Number.POSITIVE_INFINITY);
  roundTrips.add(100);
  // SRTT 100, RTTVAR 50.
  expect(roundTrips.timeoutMs).toBe(300);
  roundTrips.add(180);
  // RTTVAR 3/4 * 50 + 1/4 * 80, SRTT 7/8 * 100 + 1/8 * 180.
  expect(roundTrips.timeoutMs).toBe(340);
});
