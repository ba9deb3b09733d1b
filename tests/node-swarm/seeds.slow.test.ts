/** The seeds of the swarm that CI runs. */
import { testSeeds } from "./seed-tests.ts";
import { ciSeeds } from "./seed-tiers.ts";

testSeeds(ciSeeds);
