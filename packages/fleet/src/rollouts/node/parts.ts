/** The code of roll-outs, loaded as one when a node first needs it. */

export { Guard, guardedRecords } from "./guard.ts";
export { haltReasons } from "./halt.ts";
export { changeRollout, startRollout } from "./operator.ts";
export { RolloutParticipant } from "./participant.ts";
export { recordsOf } from "./records.ts";
export { deviceOverview, statusOf } from "./status.ts";
