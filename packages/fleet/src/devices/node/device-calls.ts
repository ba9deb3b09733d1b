/** The requests of devices to this node, and the code that answers them, which only gateways load. */

import type { Service } from "@hearsay/node/feature";
import type { DeviceRequestEvent } from "../protocol/extension.ts";
import type { MakeGatewayDuty } from "./duties.ts";
import type { DeviceGateway, GatewayContext } from "./gateway.ts";

export class DeviceCalls implements Service {
  /** Called once, at the start. Set by a feature that gives orders to devices. */
  loadDuty: (() => Promise<MakeGatewayDuty>) | undefined;
  readonly #context: GatewayContext;
  /** Loaded before the first request, because devices wait only some seconds for an answer. */
  readonly #code = import("./gateway.ts");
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
    this.#gateway ??= this.#code.then(async (code) => new code.DeviceGateway(this.#context, await this.loadDuty?.()));
    return this.#gateway;
  }
}
