/** The seeds of the swarm that CI runs. */
import { testSeeds } from "./seed-tests.ts";

testSeeds(1, 40);
