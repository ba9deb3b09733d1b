/**
 * A pool for comparing failure detectors. Machines, heartbeats and network are the same; only the source of suspicions
 * differs. With "swim" a failed probe leads to a suspicion, and heartbeats are evaluated without effect. With "phi"
 * missing heartbeats lead to a suspicion, and probes only measure. The handling of suspicions and the gossip are the
 * same.
 */
import type { PhiSettings } from "@hearsay/features/detectors/protocol/phi/phi-config";
import type { ExtendedPool } from "@hearsay/sim/pools/extended-pool";
import { hearsayPool } from "../tools/machines.ts";
import { setting, type ValuesOf } from "../tools/read-settings.ts";

export type Detector = "swim" | "phi" | "cut";

export const detectorTitles: Readonly<Record<Detector, string>> = { swim: "SWIM", phi: "phi", cut: "cut" };

export const detectorSetting = setting.choice(
  "failure detector: failed probes (swim), missing heartbeats (phi), or both in turn",
  "both",
  ["both", "swim", "phi"],
);

/** Settings shared by all experiments that compare detectors. 0 and "default" mean a pool's own default. */
export const phiSettings = {
  phiModel: setting.choice("distribution of the intervals between heartbeats", "default", [
    "default",
    "normal",
    "exponential",
  ]),
  phiThreshold: setting.number("suspect a member at this phi; 0: the default", 0, [0, 1000]),
  phiFloorMs: setting.duration("least standard deviation of the intervals; 0: the default", 0, [0, 60_000]),
  phiPauseMs: setting.number("silence that never leads to a suspicion, ms; -1: the default", -1, [-1, 600_000]),
};

type Values = ValuesOf<typeof phiSettings>;

export function detectorsOf(chosen: Detector | "both"): Detector[] {
  return chosen === "both" ? ["swim", "phi"] : [chosen];
}

type DetectorPoolOptions = Parameters<typeof hearsayPool>[0] & { readonly detector: Detector };

/** The pool starts converged. The nodes learn the intervals of each other's heartbeats in the first seconds. */
export function detectorPool(settings: Values, { detector, ...options }: DetectorPoolOptions): ExtendedPool {
  return hearsayPool(options, { detector, phi: phiOf(settings), usesPhi: true });
}

function phiOf({ phiModel: model, phiThreshold, phiFloorMs, phiPauseMs }: Values): Partial<PhiSettings> {
  return {
    ...(model !== "default" ? { model } : {}),
    ...(phiThreshold > 0 ? { suspectPhi: phiThreshold } : {}),
    ...(phiFloorMs > 0 ? { minDeviationMs: phiFloorMs } : {}),
    ...(phiPauseMs >= 0 ? { acceptablePauseMs: phiPauseMs } : {}),
  };
}
