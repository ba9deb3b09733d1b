/** Checks the options for replicated state, and converts them to plain data that can be sent to a worker thread. */

import { NodeError } from "@hearsay/node/api/errors";
import { checkNames, checkPath, checkSetting, inOptionWords } from "@hearsay/node/options/option-checks";
import { checkedConfig, type GossipSettings, type StateConfig, stateDefaults } from "../protocol/config/config.ts";
import type { KeysOptions } from "./state-api.ts";

/** Serf protocol version from which on all tags are sent, and with them the capabilities of a member. */
const LEAST_PROTOCOL = 3;

export interface StateSettings {
  readonly config: Partial<StateConfig>;
  readonly file: string | undefined;
  readonly saveIntervalMs: number;
}

export interface WithState {
  /** Undefined: the node has no replicated state. */
  readonly state: StateSettings | undefined;
  /** The defaults that replicated state takes from the option `config`. */
  readonly inheritedGossip: GossipSettings;
}

/**
 * Undefined: replicated state is switched off, or the protocol version cannot carry it.
 * @throws NodeError BAD_OPTION
 */
export function stateSettings(options: KeysOptions, protocol: number): StateSettings | undefined {
  const { state = true } = options;
  const config = typeof state === "boolean" ? {} : checkConfig(state);
  const file = checkPath("stateFile", options.stateFile);
  const saveIntervalMs = Number(
    checkSetting("stateSaveIntervalMs", options.stateSaveIntervalMs ?? 10_000, [100, Number.MAX_SAFE_INTEGER]),
  );
  if (state !== false && protocol >= LEAST_PROTOCOL) return { config, file, saveIntervalMs };
  if (file !== undefined) throw stateRequired("stateFile", options, protocol);
  return undefined;
}

/** The error for an option on a node without replicated state. */
export function stateRequired(option: string, { state }: KeysOptions, protocol: number, subject = option): NodeError {
  const reason =
    state === false
      ? "is disabled (state: false)"
      : `needs protocol ${LEAST_PROTOCOL} or later, but protocol is ${protocol}`;
  return new NodeError("BAD_OPTION", `${subject} requires replicated state, which ${reason}`, { option });
}

function checkConfig(state: unknown): Partial<StateConfig> {
  const config = checkNames("state", state, Object.keys(stateDefaults)) as Partial<StateConfig>;
  return inOptionWords("state", config, () => checkedConfig(config));
}
