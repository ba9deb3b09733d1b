/** Checks the option `levels`, and converts it to plain data that can be sent to a worker thread. */

import { NodeError, optionError } from "@hearsay/node/api/errors";
import type { NodeSettings } from "@hearsay/node/api/settings";
import { checkAdvertise, checkBind, checkSeeds } from "@hearsay/node/options/address-options";
import { checkNames, checkSetting, inOptionWords } from "@hearsay/node/options/option-checks";
import { checkPlaceName } from "../protocol/place-name.ts";
import type { LevelsOptions } from "./levels-api.ts";

/** Default port of bridges for other zones, as Consul's `ports.serf_wan`. */
const BRIDGE_PORT = 8302;

const labelEnd = "/bridges";

/** The label of the pool of the bridges. It differs from that of the zones, so that no typo in a port merges a zone with that pool. */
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
  if (!zone) {
    const problem = "tags.zone: missing; a pool that is joined to others needs the name of its zone in this tag";
    throw new NodeError("BAD_OPTION", problem, { option: "tags.zone" });
  }
  inOptionWords("tags.zone", zone, () => checkPlaceName("zone", zone));
  if (region !== undefined) {
    if (typeof region !== "string") throw optionError("levels.region", region, "is no text");
    inOptionWords("levels.region", region, () => checkPlaceName("region", region));
  }
  if (!own.isExtended) throw optionError("levels", option, "needs replicated state, and Serf protocol 3 or more");
  const bytes = Buffer.byteLength(`${own.name}.${zone}`);
  if (bytes > 255)
    throw optionError("name", own.name, `and the zone are ${bytes} bytes long together; want at most 255`);
  if (Buffer.byteLength(bridgeLabel(own.label)) > 255)
    throw optionError(
      "label",
      own.label,
      `is too long for a pool that is joined to others; want at most ${255 - labelEnd.length} bytes`,
    );
  return { zone, region, ...checked };
}
