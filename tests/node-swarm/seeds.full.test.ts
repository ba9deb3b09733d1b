/** Further seeds of the swarm, for the run before a release. */
import { testSeeds } from "./seed-tests.ts";

testSeeds(41, 120);
