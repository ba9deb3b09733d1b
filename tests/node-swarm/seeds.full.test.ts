/** Further seeds of the swarm, for the run before a release. */
import { testSeeds } from "./seed-tests.ts";
import { furtherSeeds } from "./seed-tiers.ts";

testSeeds(furtherSeeds);
