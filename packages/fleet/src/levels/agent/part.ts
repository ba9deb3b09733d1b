/** The settings that join an agent's pool to the pools of other zones. */
import type { AgentPart } from "@hearsay/agent/agent/feature";
import type { AgentConfig, Values } from "@hearsay/agent/config/config";
import { settingsFor } from "@hearsay/agent/config/settings";
import type { LevelsNodeOptions } from "../node/levels-api.ts";

const { list, ofKind, text } = settingsFor<LevelsNodeOptions>();
const settings = {
  retryJoinWan: list("retry_join_wan", [], {
    flag: ["retry-join-wan", "ADDRESS"],
    option: "levels.seeds",
    help: "Join this pool to the pools of other zones, through this bridge. Give all agents of all zones the same addresses, one or two of each zone, and -tag zone=NAME. May be repeated.",
  }),
  bindWan: text("bind_wan", undefined, {
    flag: ["bind-wan", "HOST[:PORT]"],
    option: "levels.bind",
    help: "Address for other zones, open while this agent is a bridge. Default: the host of -bind, port 8302.",
  }),
  advertiseWan: text("advertise_wan", undefined, {
    flag: ["advertise-wan", "HOST[:PORT]"],
    option: "levels.advertise",
    help: "Address at which bridges of other zones reach this agent. Default: the address of -bind-wan.",
  }),
  bridges: ofKind("count")("bridges", 3, {
    flag: ["bridges", "N"],
    option: "levels.bridges",
    needs: ["retry_join_wan"],
    help: "Bridges that each zone chooses in addition to the addresses of -retry-join-wan, the same for all its agents. Default 3.",
  }),
  region: text("region", undefined, {
    flag: ["region", "NAME"],
    option: "levels.region",
    help: "Region of this zone, the same for all its agents. Bridges then send less to other regions. Default: none.",
  }),
};

export type LevelsConfig = AgentConfig & Values<typeof settings> & { readonly state: boolean };

export const part: AgentPart<LevelsConfig> = {
  settings,
  after: "beaconIntervalMs",
  contradictions: ({ state, retryJoinWan }) => [
    !state &&
      retryJoinWan.length > 0 && [
        "retryJoinWan",
        "Bridges to other zones require replicated state; remove -state=false",
      ],
  ],
  warnings: ({ retryJoinWan, bindWan, advertiseWan, region }) => [
    retryJoinWan.length === 0 &&
      (bindWan ?? advertiseWan ?? region) !== undefined &&
      "-bind-wan, -advertise-wan and -region have no effect without -retry-join-wan",
  ],
  omittedOptions: ({ retryJoinWan }) => [retryJoinWan.length === 0 && "levels"],
};
