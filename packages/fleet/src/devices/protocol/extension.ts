/** Requests of devices as an extension. Devices are no members, so their messages have no envelope. */
import { deviceMessageType, type Endpoint } from "@hearsay/core";
import type { Extension, ExtensionFactory, SerfHooks, ZoneScope } from "@hearsay/mesh/model/extension";
import { Capability } from "@hearsay/mesh/peers/capabilities";
import { type CapablePeer, isAble } from "@hearsay/mesh/peers/capable-peers";
import { DeviceKeys } from "./device-keys.ts";

/** To be answered with `ZoneScope.answer`, not before the listener has returned. `body` has its type byte first. */
export interface DeviceRequestEvent {
  readonly type: "device-request";
  readonly id: number;
  readonly from: Endpoint;
  readonly body: Uint8Array;
  /** The encryption key of the request. Secret: not for logs. */
  readonly key?: Uint8Array;
}

/** Only for a node that answers devices. */
export const devicesExtension: ExtensionFactory = (scope) => new DeviceStreams(scope);

export class DeviceStreams implements Extension {
  readonly streamTypes = [deviceMessageType];
  readonly strangers = "bare";
  readonly keys = new DeviceKeys();
  readonly #scope: ZoneScope;

  constructor(scope: ZoneScope) {
    this.#scope = scope;
  }

  letters(): string {
    return Capability.devices;
  }

  serfHooks(): SerfHooks {
    return { keyUsage: (now) => this.keys.usage(now) };
  }

  start(now: number): void {
    this.keys.learnAgain(now);
  }

  onPeer(name: string, now: number, before: CapablePeer | undefined): void {
    const isGateway = isAble(this.#scope.peers.find(name), Capability.devices);
    if (isAble(before, Capability.devices) && !isGateway) this.keys.learnAgain(now);
  }

  onRequest({ endpoint }: CapablePeer, body: Uint8Array, _now: number, id: number, key?: Uint8Array): "later" {
    this.#scope.emit<DeviceRequestEvent>({ type: "device-request", id, from: endpoint, body, ...(key && { key }) });
    return "later";
  }
}
