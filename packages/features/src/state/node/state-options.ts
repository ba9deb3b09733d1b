/** Checks the options for replicated state, and converts them to plain data that can be sent to a worker thread. */

import { capabilityTag } from "@hearsay/mesh/capabilities";
import { optionError } from "@hearsay/node/errors";
import { checkNames, checkPath, checkSetting, inOptionWords } from "@hearsay/node/option-checks";
import type { StateNodeOptions } from "hearsay/api";
import type { ChannelSettings } from "../../channels/protocol/channels.ts";
import { PhiDetector } from "../../detectors/protocol/phi/phi.ts";
import { type PhiSettings, phiDefaults } from "../../detectors/protocol/phi/phi-config.ts";
import { checkedConfig, type StateConfig, stateDefaults } from "../protocol/config.ts";

/** The tag that announces this node's capabilities. Programs cannot set it, and it is not among `Member.tags`. */
export const reservedTag = capabilityTag;

/** Serf protocol version from which on all tags are sent, and with them the capabilities of a member. */
const LEAST_PROTOCOL = 3;

export interface StateSettings {
  readonly config: Partial<StateConfig>;
  readonly phi: Partial<PhiSettings>;
  readonly detector: "swim" | "phi" | "cut";
  readonly crashGraceMs: number;
  readonly channels: Partial<ChannelSettings>;
  readonly file: string | undefined;
  readonly saveIntervalMs: number;
}

export const stateOptionNames: readonly (keyof StateNodeOptions)[] = [
  "state",
  "stateFile",
  "stateSaveIntervalMs",
  "detector",
  "phi",
  "crashGraceMs",
  "channels",
];

/**
 * Undefined: replicated state is switched off, or the protocol version cannot carry it.
 * @throws NodeError BAD_OPTION
 */
export function stateSettings(options: StateNodeOptions, protocol: number): StateSettings | undefined {
  const { state = true, detector = "swim", phi = {} } = options;
  const config = typeof state === "boolean" ? {} : checkConfig(state);
  const file = checkPath("stateFile", options.stateFile);
  const saveIntervalMs = Number(
    checkSetting("stateSaveIntervalMs", options.stateSaveIntervalMs ?? 10_000, [100, Number.MAX_SAFE_INTEGER]),
  );
  if (detector !== "swim" && detector !== "phi" && detector !== "cut")
    throw optionError("detector", detector, "is no detector; want swim, phi or cut");
  const crashGraceMs = Number(checkSetting("crashGraceMs", options.crashGraceMs ?? 250, [0, 60_000]));
  const settings = {
    config,
    phi: checkPhi(phi),
    detector,
    crashGraceMs,
    channels: checkChannels(options.channels ?? {}),
    file,
    saveIntervalMs,
  };
  if (state !== false && protocol >= LEAST_PROTOCOL) return settings;
  const problem = `needs replicated state: ${state === false ? "state is false" : `protocol is ${protocol}, want ${LEAST_PROTOCOL} or more`}`;
  if (file !== undefined) throw optionError("stateFile", file, problem);
  if (detector !== "swim") throw optionError("detector", detector, problem);
  return undefined;
}

function checkConfig(state: unknown): Partial<StateConfig> {
  const config = checkNames("state", state, Object.keys(stateDefaults)) as Partial<StateConfig>;
  return inOptionWords("state", config, () => checkedConfig(config));
}

/** Least and greatest value of each setting. All are whole numbers. */
const channelRanges: Readonly<Record<keyof ChannelSettings, readonly [number, number]>> = {
  maxMessages: [1, 1_000_000],
  maxBytes: [1024, 1024 ** 3],
  maxAgeMs: [1000, Number.MAX_SAFE_INTEGER],
  maxTotalBytes: [1024, Number.MAX_SAFE_INTEGER],
};

function checkChannels(channels: unknown): Partial<ChannelSettings> {
  const settings = checkNames("channels", channels, Object.keys(channelRanges));
  for (const [name, value] of Object.entries(settings)) {
    checkSetting(`channels.${name}`, value, [...channelRanges[name as keyof ChannelSettings], true]);
  }
  return settings;
}

function checkPhi(phi: unknown): Partial<PhiSettings> {
  const settings = checkNames("phi", phi, Object.keys(phiDefaults)) as Partial<PhiSettings>;
  return inOptionWords("phi", settings, () => new PhiDetector(settings));
}
