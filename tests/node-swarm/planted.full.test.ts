/** Each checker of the swarm catches a bug that is planted into the nodes, and finds nothing in the same history without it. */
import { expect, test } from "vitest";
import { fixedSeeds } from "../seeds.ts";
import { cases, isCaught } from "./planted.ts";
import { aggregateCases } from "./planted-aggregates.ts";
import { eventCases } from "./planted-events.ts";
import { mainOrderCases } from "./planted-order.ts";
import { mainOwnerCases } from "./planted-owners.ts";
import { mainRecoveryCases } from "./planted-recovery.ts";
import { useCases } from "./planted-use.ts";
import { seedOffset } from "./seed-tests.ts";

fixedSeeds();

// The histories force their bugs to show, so any seed will do. `planted-seeds.full.test.ts` checks that with further seeds.
test.each([
  ...cases,
  ...eventCases,
  ...mainOwnerCases,
  ...mainRecoveryCases,
  ...useCases,
  ...aggregateCases,
  ...mainOrderCases,
])("%s", async (...planted) => {
  expect(await isCaught(planted, seedOffset + 1)).toBe(true);
});
