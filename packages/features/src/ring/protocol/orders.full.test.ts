/** The hand-over keeps its promises and invariants among three members with two faults. The ring's README states the depth. */
import { expect, test } from "vitest";
import { explore, kinds, scenarios } from "./testing/enumeration.ts";

test.each(kinds)("%s and a second fault: any message can be late", (first) => {
  for (const scenario of scenarios(first)) expect(explore(scenario, { late: 1, window: Infinity })).toBeGreaterThan(1);
});
