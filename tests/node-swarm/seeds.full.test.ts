/** Further seeds of the swarm, for the run before a release. */
import { AGED_SEEDS } from "./draw-aged.ts";
import { OWNER_SEEDS } from "./draw-owners.ts";
import { testSeeds } from "./seed-tests.ts";

testSeeds(41, 120);
testSeeds(AGED_SEEDS + 13, AGED_SEEDS + 80);
testSeeds(OWNER_SEEDS + 13, OWNER_SEEDS + 120);
