/** `rollouts/faults.full.test.ts` with ten agents and five devices: `npm test -- --project long rollouts`. */
import { it } from "vitest";
import { rollOutWithFaults } from "../rollouts/rollout-faults.ts";

it("the status equals the disks of ten agents and five devices", () => rollOutWithFaults(10, 5));
