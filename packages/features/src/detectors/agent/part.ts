/** The settings of the failure detectors in an agent. */
import type { AgentPart } from "@hearsay/agent/agent/feature";
import type { AgentConfig, Values } from "@hearsay/agent/config/config";
import { settingsFor } from "@hearsay/agent/config/settings";
import type { DetectorOptions } from "../node/detector-api.ts";

const { choice, duration, onOff } = settingsFor<DetectorOptions>();
const settings = {
  detector: choice("detector", ["swim", "phi", "cut"], "swim", {
    flag: ["detector", "DETECTOR"],
    option: "detector",
    help: "Failure detector: swim (failed probes, the default), phi (phi accrual over heartbeats) or cut (several observers).",
  }),
  crashGraceMs: duration("crash_grace", 250, {
    flag: ["crash-grace", "DURATION"],
    option: "crashGraceMs",
    needs: ["state"],
    help: "Time from the first refused connection to a member until it is declared dead. 0 turns this off. Default 250ms.",
  }),
  hostGraceMs: duration("host_grace", 0, {
    flag: ["host-grace", "DURATION"],
    option: "hostGraceMs",
    needs: ["state"],
    help: "Time for which a member's host must be silent before it is reported as lost, such as 500ms. Default 0: off.",
  }),
  flapDamping: onOff("flap_damping", true, {
    flag: ["flap-damping"],
    option: "flapDamping",
    help: "Hold back the returns of members that fail and return again and again. On by default; -flap-damping=false turns it off.",
  }),
};

export type DetectorsConfig = AgentConfig &
  Values<typeof settings> & { readonly state: boolean; readonly signedClaims?: string };

export const part: AgentPart<DetectorsConfig> = {
  settings,
  contradictions: ({ state, detector, crashGraceMs, hostGraceMs, signedClaims = "off" }) => [
    hostGraceMs > 0 &&
      crashGraceMs === 0 && ["hostGraceMs", "-host-grace requires crash reports; remove -crash-grace=0"],
    !state &&
      detector === "phi" && [
        "detector",
        "The phi detector requires replicated state for its heartbeats; remove -state=false",
      ],
    !state && detector === "cut" && ["detector", "The cut detector requires replicated state; remove -state=false"],
    signedClaims !== "off" &&
      detector === "cut" && [
        "detector",
        "The cut detector cannot be combined with signed claims, because its reports are not signed",
      ],
  ],
};
