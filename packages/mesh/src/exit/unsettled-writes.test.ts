import { expect, test } from "vitest";
import { UnsettledWrites } from "./unsettled-writes.ts";

test("equal data settles all writes", () => {
  const writes = new UnsettledWrites();
  writes.onWrite(5);
  writes.onExchange("a", true, 0);
  expect(writes.from).toBeUndefined();
});

test("under steady writes, only those of the last three rounds are unsettled", () => {
  const writes = new UnsettledWrites();
  for (let now = 0; now <= 60_500; now += 100) {
    writes.onExchange(`peer-${(now / 100) % 5}`, false, now);
    writes.onWrite(now);
  }
  expect([writes.from, writes.partners]).toEqual([58_000, ["peer-0", "peer-4", "peer-3"]]);
});

test("the messages that have waited for a blocked event loop settle nothing", () => {
  const writes = new UnsettledWrites();
  writes.onWrite(5);
  for (let i = 0; i < 60; i++) writes.onExchange("a", false, 60_000 + i);
  expect(writes.from).toBe(5);
});
