/**
 * Agents and devices get a good, a bad and a mistyped version, and a version whose publisher crashes. An agent is killed during
 * `apply`. The status of the roll-out must match the disks. `long/rollouts.ts` has more agents and devices.
 */
import { it } from "vitest";
import { rollOutWithFaults } from "./rollout-faults.ts";

it("the status equals the disks of two agents and a device", () => rollOutWithFaults(2, 1));
