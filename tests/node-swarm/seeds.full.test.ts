/** Further seeds of the swarm, for the run before a release. */
import { AGED_SEEDS } from "./draw-aged.ts";
import { testSeeds } from "./seed-tests.ts";

testSeeds(41, 120);
testSeeds(AGED_SEEDS + 13, AGED_SEEDS + 80);
