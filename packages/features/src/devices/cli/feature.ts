/** Description of the command that counts devices. `hearsay device` installs roll-outs, and belongs to them. */
import type { AgentFeature } from "@hearsay/agent/agent/feature";
import { RPC_FLAGS } from "@hearsay/agent/cli/client/rpc-connection";
import type { CommandSpec } from "@hearsay/agent/cli/spec";
import { FORMAT } from "@hearsay/agent/cli/specs/shared";

const DEVICES_SPEC: CommandSpec = {
  name: "devices",
  summary: "Counts the devices of the pool",
  about: `Shows how many devices report to the gateways of the pool, with which versions, and some of those with
problems. A device counts until it has missed three wake-ups.`,
  flags: [FORMAT, ...RPC_FLAGS],
  load: () => import("./devices.ts"),
};

export const devices: AgentFeature = { commands: [DEVICES_SPEC], agent: () => import("../agent/part.ts") };
