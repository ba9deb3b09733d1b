/** A part of the swarm's further seeds. */
import { testSeeds } from "./seed-tests.ts";
import { furtherSeedsOf } from "./seed-tiers.ts";

testSeeds(furtherSeedsOf(8));
