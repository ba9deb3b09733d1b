/** Checks the option `levels`, and converts it to plain data that can be sent to a worker thread. */

import { badOption, optionError } from "@hearsay/node/api/errors";
import type { NodeSettings } from "@hearsay/node/api/settings";
import { checkAdvertise, checkBind, checkSeeds } from "@hearsay/node/options/address-options";
import { checkNames, checkSetting, inOptionWords } from "@hearsay/node/options/option-checks";
import { checkPlaceName } from "../protocol/place-name.ts";
import type { LevelsOptions } from "./levels-api.ts";

/** Default port of bridges for other zones, as Consul's `ports.serf_wan`. */
const BRIDGE_PORT = 8302;

const labelEnd = "/bridges";

/** The label of the pool of the bridges. It differs from the zones' label, so that no typo in a port merges a zone with that pool. */
export const bridgeLabel = (label: string): string => `${label}${labelEnd}`;

export interface LevelsSettings {
  readonly zone: string;
  readonly region: string | undefined;
  readonly seeds: readonly string[];
  readonly bridges: number;
  /** As in `PoolSettings`, for the sockets of a bridge. */
  readonly bindHost: string;
  readonly bindPort: number;
  readonly advertiseHost: string | undefined;
  readonly advertisePort: number | undefined;
}

export const optionNames: readonly (keyof LevelsOptions)[] = ["seeds", "bind", "advertise", "bridges", "region"];

/** @throws NodeError BAD_OPTION */
export function levelsSettings(option: unknown, own: NodeSettings): LevelsSettings {
  const { seeds = [], bridges = 3, region, ...levels } = checkNames("levels", option, optionNames) as LevelsOptions;
  const bind = levels.bind === undefined ? undefined : checkBind("levels.bind", levels.bind, BRIDGE_PORT);
  const advertise = levels.advertise === undefined ? undefined : checkAdvertise("levels.advertise", levels.advertise);
  const checked = {
    seeds: checkSeeds("levels.seeds", seeds),
    bridges: Number(checkSetting("levels.bridges", bridges, [0, 16, true])),
    bindHost: bind?.host ?? own.bindHost,
    bindPort: bind?.port ?? BRIDGE_PORT,
    advertiseHost: advertise?.host ?? own.advertiseHost,
    advertisePort: advertise?.port,
  };
  const zone = Object.hasOwn(own.tags, "zone") ? own.tags.zone : undefined;
  if (!zone) throw badOption("tags.zone", "is required to connect this pool to other zones");
  inOptionWords("tags.zone", zone, () => checkPlaceName("zone", zone));
  if (region !== undefined) {
    if (typeof region !== "string") throw optionError("levels.region", region, "must be a string");
    inOptionWords("levels.region", region, () => checkPlaceName("region", region));
  }
  if (!own.isExtended) throw badOption("levels", "requires replicated state and Serf protocol 3 or later");
  const bytes = Buffer.byteLength(`${own.name}.${zone}`);
  if (bytes > 255) throw badOption("name", `and zone must be at most 255 bytes long together, received ${bytes} bytes`);
  if (Buffer.byteLength(bridgeLabel(own.label)) > 255)
    throw optionError(
      "label",
      own.label,
      `must be at most ${255 - labelEnd.length} bytes long in a pool that is connected to other zones`,
    );
  return { zone, region, ...checked };
}
