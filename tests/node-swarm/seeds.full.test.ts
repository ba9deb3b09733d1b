/** Further seeds of the swarm, for the run before a release. */
import { AGED_SEEDS } from "./draw-aged.ts";
import { EVENT_SEEDS } from "./draw-events.ts";
import { FIRMWARE_SEEDS, LOST_GATEWAYS_SEEDS, NEVER_WAKES_SEEDS } from "./draw-firmware.ts";
import { MAJORITY_SEEDS } from "./draw-majority.ts";
import { NEWCOMER_SEEDS, OWNER_SEEDS } from "./draw-owners.ts";
import { RECOVERY_SEEDS } from "./draw-recovery.ts";
import { REUNION_SEEDS } from "./draw-reunions.ts";
import { testSeeds } from "./seed-tests.ts";

testSeeds(41, 120);
testSeeds(AGED_SEEDS + 13, AGED_SEEDS + 80);
testSeeds(OWNER_SEEDS + 13, OWNER_SEEDS + 120);
testSeeds(NEWCOMER_SEEDS + 7, NEWCOMER_SEEDS + 30);
testSeeds(MAJORITY_SEEDS + 4, MAJORITY_SEEDS + 100);
testSeeds(REUNION_SEEDS + 11, REUNION_SEEDS + 60);
testSeeds(EVENT_SEEDS + 9, EVENT_SEEDS + 200);
testSeeds(FIRMWARE_SEEDS + 5, FIRMWARE_SEEDS + 80);
testSeeds(NEVER_WAKES_SEEDS + 3, NEVER_WAKES_SEEDS + 30);
testSeeds(LOST_GATEWAYS_SEEDS + 2, LOST_GATEWAYS_SEEDS + 12);
testSeeds(RECOVERY_SEEDS + 6, RECOVERY_SEEDS + 60);
