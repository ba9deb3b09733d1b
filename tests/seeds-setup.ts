/** Runs before each test file: seeds the simulations and the property tests. */
import fc from "fast-check";
import { seedShift, shiftSeeds } from "./seeds.ts";

shiftSeeds();
fc.configureGlobal({ seed: 1 + seedShift });
