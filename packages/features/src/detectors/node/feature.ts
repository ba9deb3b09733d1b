/** The failure detectors besides SWIM's probes, and flap damping, in a node. */

import { Capability } from "@hearsay/mesh/peers/capabilities";
import type { Member } from "@hearsay/node/api/api";
import type { NodeSettings } from "@hearsay/node/api/settings";
import { checkMemberName } from "@hearsay/node/options/call-checks";
import type { ApiHost, ApiPart, Feature } from "@hearsay/node/port/feature";
import type { StateUser } from "../../state/node/feature.ts";
import { withState } from "../../state/node/state-errors.ts";
import { dampingExtension, detectorExtensions } from "../protocol/extension.ts";
import { heartbeatDefaults } from "../protocol/phi/heartbeats.ts";
import type { PhiApi } from "./detector-api.ts";
import { DetectorCalls, type PhiPort } from "./detector-calls.ts";
import { detectorTables, type WithDetectors } from "./detector-tables.ts";
import * as mirror from "./mirror.ts";

export const detectorsFeature: Feature<DetectorCalls, PhiPort> & StateUser = {
  ...detectorTables,
  name: "detectors",
  extensions: ({ isExtended, detector, phi, crashGraceMs, hostGraceMs, flapDamping }: NodeSettings & WithDetectors) => [
    ...(isExtended ? detectorExtensions({ detector, phi, crashGraceMs, hostGraceMs }) : []),
    ...(flapDamping ? [dampingExtension(flapDamping)] : []),
  ],
  stateDefaults: ({ detector }: NodeSettings & WithDetectors) => heartbeatDefaults(detector),
  open: (host) => new DetectorCalls(host),
  mirror,
  api: phiApi,
};

function phiApi({ settings }: ApiHost, port: PhiPort): ApiPart<PhiApi> {
  let usesPhi = false;
  const known = (member: string) => (member === settings.name ? 0 : port.phi(member));
  const phi = (member: string) => {
    withState(settings.isExtended);
    if (!usesPhi) port.usePhi();
    usesPhi = true;
    return known(checkMemberName(member));
  };
  // With a getter of its own, each member would become a slow dictionary object.
  const lazyPhi = {
    configurable: true,
    get(this: Member) {
      return phi(this.name);
    },
  };
  return {
    members: { phi },
    // While a member's phi is unknown, the first read of the property starts the heartbeats of the pool. Until then the property is
    // not enumerable: programs often copy and print members, which must not start heartbeats.
    complete(member) {
      if (!settings.isExtended) return;
      const value = known(member.name);
      if (value !== undefined) Object.assign(member, { phi: value });
      else if (!usesPhi && member.capabilities.includes(Capability.state))
        Object.defineProperty(member, "phi", lazyPhi);
    },
  };
}
