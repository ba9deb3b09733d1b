/** The seeds of the swarm with large pools that CI runs. */
import { LARGE_SEEDS } from "./draw.ts";
import { testSeeds } from "./seed-tests.ts";

testSeeds(LARGE_SEEDS + 1, LARGE_SEEDS + 6);
// A joiner gets the claim of a new process, and the keys of the earlier one.
testSeeds(LARGE_SEEDS + 44, LARGE_SEEDS + 44);
