/** The enumeration of `orders.slow.test.ts`, to a greater depth. */
import { expect, test } from "vitest";
import { explore, scenarios } from "./testing/enumeration.ts";

test("any message can be late", () => {
  for (const scenario of scenarios()) expect(explore(scenario, { late: 1, window: Infinity })).toBeGreaterThan(1);
});
