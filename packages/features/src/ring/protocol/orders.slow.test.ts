/** The hand-over keeps its promises and invariants among three members with two faults. The ring's README states the depth. */
import { expect, test } from "vitest";
import { explore, kinds, scenarios } from "./testing/enumeration.ts";

test.each(kinds)("%s and a second fault: after any step, the first message of any kind can be late", (first) => {
  for (const scenario of scenarios(first)) expect(explore(scenario, { late: 1, window: 1 })).toBeGreaterThan(1);
});
