/** The seeds of the swarm that CI runs. */
import { AGED_SEEDS } from "./draw-aged.ts";
import { EVENT_SEEDS } from "./draw-events.ts";
import { FIRMWARE_SEEDS, LOST_GATEWAYS_SEEDS, NEVER_WAKES_SEEDS } from "./draw-firmware.ts";
import { MAJORITY_SEEDS } from "./draw-majority.ts";
import { NEWCOMER_SEEDS, OWNER_SEEDS } from "./draw-owners.ts";
import { RECOVERY_SEEDS } from "./draw-recovery.ts";
import { REUNION_SEEDS } from "./draw-reunions.ts";
import { testSeeds } from "./seed-tests.ts";

testSeeds(1, 40);
testSeeds(AGED_SEEDS + 1, AGED_SEEDS + 12);
testSeeds(OWNER_SEEDS + 1, OWNER_SEEDS + 12);
testSeeds(NEWCOMER_SEEDS + 1, NEWCOMER_SEEDS + 6);
testSeeds(MAJORITY_SEEDS + 1, MAJORITY_SEEDS + 3);
testSeeds(REUNION_SEEDS + 1, REUNION_SEEDS + 10);
testSeeds(EVENT_SEEDS + 1, EVENT_SEEDS + 8);
testSeeds(FIRMWARE_SEEDS + 1, FIRMWARE_SEEDS + 4);
testSeeds(NEVER_WAKES_SEEDS + 1, NEVER_WAKES_SEEDS + 2);
testSeeds(LOST_GATEWAYS_SEEDS + 1, LOST_GATEWAYS_SEEDS + 1);
testSeeds(RECOVERY_SEEDS + 1, RECOVERY_SEEDS + 5);
