/** The setting of the service at an agent's gossip port. */
import type { AgentPart } from "@hearsay/agent/agent/feature";
import type { AgentConfig, Values } from "@hearsay/agent/config/config";
import { settingsFor } from "@hearsay/agent/config/settings";
import type { TerminalOptions } from "../node/feature.ts";

const { onOff } = settingsFor<TerminalOptions>();
const settings = {
  remoteCommands: onOff("remote_commands", true, {
    flag: ["remote-commands"],
    option: "remoteCommands",
    help: "Answer status, members, why and health at the gossip port, for holders of the pool's key. On by default; -remote-commands=false turns it off.",
  }),
};

export type TerminalsConfig = AgentConfig & Values<typeof settings>;

export const part: AgentPart<TerminalsConfig> = { settings };
