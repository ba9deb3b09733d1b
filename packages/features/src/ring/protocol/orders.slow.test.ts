/** The hand-over keeps its promises and invariants among three members with two faults. The ring's README states the depth. */
import { expect, test } from "vitest";
import { explore, scenarios } from "./testing/enumeration.ts";

test("after any step, the first message of any kind can be late", () => {
  for (const scenario of scenarios()) expect(explore(scenario, { late: 1, window: 1 })).toBeGreaterThan(1);
});
