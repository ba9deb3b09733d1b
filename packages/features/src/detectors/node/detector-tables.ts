/** What the failure detectors and flap damping add to the tables of a node. */

import type { MeshEvent } from "@hearsay/mesh/model/types";
import { Capability } from "@hearsay/mesh/peers/capabilities";
import { badOption, optionError } from "@hearsay/node/api/errors";
import type { NodeSettings } from "@hearsay/node/api/settings";
import type { FeatureTables } from "@hearsay/node/options/feature-tables";
import { checkNames, checkSetting, inOptionWords } from "@hearsay/node/options/option-checks";
import type { KeysOptions } from "../../state/node/state-api.ts";
import { stateRequired } from "../../state/node/state-options.ts";
import { hostGraceRange } from "../protocol/crash/host-watch.ts";
import type { DetectorEvent } from "../protocol/extension.ts";
import { type DampingSettings, dampingDefaults, dampingSettings } from "../protocol/flap-damping.ts";
import { type PhiSettings, phiDefaults, phiSettings } from "../protocol/phi/phi-config.ts";
import type { DetectorOptions } from "./detector-api.ts";

export interface WithDetectors {
  readonly phi: Partial<PhiSettings>;
  readonly detector: "swim" | "phi" | "cut";
  readonly crashGraceMs: number;
  readonly hostGraceMs: number;
  /** Undefined: off. */
  readonly flapDamping: Partial<DampingSettings> | undefined;
}

export const detectorTables: FeatureTables = {
  options: ["flapDamping", "detector", "phi", "crashGraceMs", "hostGraceMs"],
  nestedOptions: { flapDamping: Object.keys(dampingDefaults), phi: Object.keys(phiDefaults) },
  settings(options: DetectorOptions & KeysOptions, { isExtended, isSigning, protocol }): WithDetectors {
    const { detector = "swim", phi = {} } = options;
    if (detector !== "swim" && detector !== "phi" && detector !== "cut")
      throw optionError("detector", detector, "must be swim, phi or cut");
    if (detector !== "swim" && !isExtended)
      throw stateRequired("detector", options, protocol, `detector "${detector}"`);
    if (detector === "cut" && isSigning)
      throw badOption("detector", '"cut" cannot be combined with signedClaims, because its reports are not signed');
    const crashGraceMs = Number(checkSetting("crashGraceMs", options.crashGraceMs ?? 250, [0, 60_000]));
    const { hostGraceMs = 0 } = options;
    if (hostGraceMs !== 0) {
      checkSetting("hostGraceMs", hostGraceMs, hostGraceRange);
      if (!isExtended) throw stateRequired("hostGraceMs", options, protocol);
      if (crashGraceMs === 0) throw badOption("hostGraceMs", "requires crash reports; set crashGraceMs above 0");
    }
    return {
      phi: checkPhi(phi),
      detector,
      crashGraceMs,
      hostGraceMs,
      flapDamping: checkDamping(options.flapDamping ?? true),
    };
  },
  letters: ({ detector, hostGraceMs }: NodeSettings & WithDetectors) =>
    (detector === "cut" ? Capability.cuts : "") + (hostGraceMs > 0 ? Capability.hosts : ""),
  log(event: MeshEvent | DetectorEvent, { logger, conditions }) {
    switch (event.type) {
      case "member-join": {
        const { name } = event.member;
        if (!("damping" in event) || event.damping !== "begun") break;
        conditions.warn(
          "damped",
          name,
          { member: name },
          `${name} is flapping (repeatedly failing and rejoining), so its events are suppressed until it is stable; check its network and logs`,
        );
        break;
      }
      case "phi-suspect": {
        const { name, phi, silentMs } = event;
        const silence = `no heartbeat for ${Math.round(silentMs)} ms, phi ${phi.toFixed(1)}`;
        logger?.info({ event: "phi-suspect", member: name, phi, silentMs }, `phi-suspect: ${name} (${silence})`);
        break;
      }
      default:
    }
  },
};

function checkPhi(phi: unknown): Partial<PhiSettings> {
  const settings = checkNames("phi", phi, Object.keys(phiDefaults)) as Partial<PhiSettings>;
  return inOptionWords("phi", settings, () => phiSettings(settings));
}

function checkDamping(option: unknown): Partial<DampingSettings> | undefined {
  if (typeof option === "boolean") return option ? {} : undefined;
  const settings = checkNames("flapDamping", option, Object.keys(dampingDefaults));
  return inOptionWords("flapDamping", settings, () => dampingSettings(settings));
}
