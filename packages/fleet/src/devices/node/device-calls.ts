/** Passes the requests of devices to this node's gateway, which opens when its duty has read its file. */

import type { Service } from "@hearsay/node/port/feature";
import type { DeviceRequestEvent } from "../protocol/extension.ts";
import type { MakeGatewayDuty } from "./duties.ts";
import { DeviceGateway, type GatewayContext } from "./gateway.ts";

export class DeviceCalls implements Service {
  /** Called once, at the start. Set by a feature that gives orders to devices. */
  loadDuty: (() => Promise<MakeGatewayDuty>) | undefined;
  readonly #context: GatewayContext;
  #gateway: Promise<DeviceGateway> | undefined;
  #isClosed = false;

  constructor(context: GatewayContext) {
    this.#context = context;
  }

  /** The duty has work before the first device asks. */
  start(): void {
    if (!this.#isClosed) void this.#open();
  }

  onEvent(event: DeviceRequestEvent): void {
    if (event.type !== "device-request") return;
    void this.#open().then((gateway) => this.#isClosed || gateway.onRequest(event));
  }

  stop(): void {
    this.#isClosed = true;
    void this.#gateway?.then((gateway) => gateway.close());
  }

  #open(): Promise<DeviceGateway> {
    this.#gateway ??= Promise.resolve(this.loadDuty?.()).then((duty) => new DeviceGateway(this.#context, duty));
    return this.#gateway;
  }
}
