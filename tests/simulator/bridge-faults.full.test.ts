import { expect, test } from "vitest";
import { lostZoneMs, outagesWithFailure } from "../../bench/bridge-faults.mjs";

// Few bridges are the hard case: their suspicions wait for no confirmation.
const small = { seed: 1, zones: 2, members: 2 };

test("outages of 10 s on slow links with packet loss fail no bridge", () => {
  expect(outagesWithFailure(small, 30)).toBe(0);
});

test.each([2, 4])("the loss of one of %i zones is known within a minute", (zones) => {
  expect(lostZoneMs({ seed: 1, zones, members: 3 })).toBeLessThan(60_000);
});
