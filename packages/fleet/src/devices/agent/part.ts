/** The setting that makes an agent a gateway for devices. */
import type { AgentPart } from "@hearsay/agent/agent/feature";
import type { AgentConfig, Values } from "@hearsay/agent/config/config";
import { settingsFor } from "@hearsay/agent/config/settings";
import type { GatewayOptions } from "../node/device-api.ts";

const { onOff } = settingsFor<GatewayOptions>();
const settings = {
  devices: onOff("devices", false, {
    flag: ["devices"],
    option: "devices",
    help: "Be a gateway for devices that sleep most of the time: answer them, and send them the published files that they want.",
  }),
};

export type DevicesConfig = AgentConfig & Values<typeof settings>;

export const part: AgentPart<DevicesConfig> = { settings };
