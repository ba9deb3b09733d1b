/** The enumeration of `orders.slow.test.ts`, to a greater depth. */
import { expect, test } from "vitest";
import { explore, kinds, scenarios } from "./testing/enumeration.ts";

test.each(kinds)("%s and a second fault: any message can be late", (first) => {
  for (const scenario of scenarios(first)) expect(explore(scenario, { late: 1, window: Infinity })).toBeGreaterThan(1);
});
