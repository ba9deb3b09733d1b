/** The list of commands. The code of a command is loaded only when it runs, so that short commands start quickly. */

import { CHANNEL_SPEC } from "@hearsay/features/channels/cli/specs";
import { DEVICE_SPECS } from "@hearsay/features/devices/cli/specs";
import { FILE_SPECS } from "@hearsay/features/files/cli/specs";
import { IDENTITY_SPEC } from "@hearsay/features/identity/cli/specs";
import { ROLLOUT_SPEC } from "@hearsay/features/rollouts/cli/specs";
import { STATE_SPECS } from "@hearsay/features/state/cli/specs";
import { PLAN_SPEC } from "./commands/plan-spec.ts";
import { SIM_SPEC } from "./sim-spec.ts";
import type { CommandSpec } from "./spec.ts";
import { AGENT_SPEC } from "./specs/agent.ts";
import { OWN_SPECS } from "./specs/agent-own.ts";
import { DIAGNOSIS_SPECS } from "./specs/diagnosis.ts";
import { MESSAGE_SPECS } from "./specs/messages.ts";
import { POOL_SPECS } from "./specs/pool.ts";

/** Sorted by name. */
export const COMMAND_SPECS: readonly CommandSpec[] = [
  AGENT_SPEC,
  CHANNEL_SPEC,
  IDENTITY_SPEC,
  PLAN_SPEC,
  ROLLOUT_SPEC,
  SIM_SPEC,
  ...OWN_SPECS,
  ...DEVICE_SPECS,
  ...DIAGNOSIS_SPECS,
  ...FILE_SPECS,
  ...MESSAGE_SPECS,
  ...POOL_SPECS,
  ...STATE_SPECS,
].sort((a, b) => (a.name < b.name ? -1 : 1));
