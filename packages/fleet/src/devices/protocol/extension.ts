/** Requests of devices as an extension. Devices are no members, so their messages have no envelope. */
import { deviceMessageType, type Endpoint } from "@hearsay/core";
import { Capability } from "@hearsay/mesh/capabilities";
import type { ExtensionFactory } from "@hearsay/mesh/extension";

/** To be answered with `ZoneScope.answer`, not before the listener has returned. `body` has its type byte first. */
export interface DeviceRequestEvent {
  readonly type: "device-request";
  readonly id: number;
  readonly from: Endpoint;
  readonly body: Uint8Array;
}

/** Only for a node that answers devices. */
export const devicesExtension: ExtensionFactory = (scope) => ({
  streamTypes: [deviceMessageType],
  strangers: "bare",
  letters: () => Capability.devices,
  onRequest({ endpoint }, body, _now, id) {
    scope.emit<DeviceRequestEvent>({ type: "device-request", id, from: endpoint, body });
    return "later";
  },
});
