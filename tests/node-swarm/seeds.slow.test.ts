/** The seeds of the swarm that CI runs. */
import { AGED_SEEDS } from "./draw-aged.ts";
import { FIRMWARE_SEEDS } from "./draw-firmware.ts";
import { NEWCOMER_SEEDS, OWNER_SEEDS } from "./draw-owners.ts";
import { testSeeds } from "./seed-tests.ts";

testSeeds(1, 40);
testSeeds(AGED_SEEDS + 1, AGED_SEEDS + 12);
testSeeds(OWNER_SEEDS + 1, OWNER_SEEDS + 12);
testSeeds(NEWCOMER_SEEDS + 1, NEWCOMER_SEEDS + 6);
testSeeds(FIRMWARE_SEEDS + 1, FIRMWARE_SEEDS + 4);
