/** The requests of devices to this node, and the code that answers them, which only gateways load. */

import type { DeviceRequestEvent } from "../protocol/extension.ts";
import type { DeviceGateway, GatewayContext } from "./gateway.ts";

export class DeviceCalls {
  readonly #context: GatewayContext;
  /** Loaded before the first request, because devices wait only some seconds for an answer. */
  readonly #code = import("./gateway.ts");
  #gateway: Promise<DeviceGateway> | undefined;
  #operators: readonly string[] | undefined;
  #isClosed = false;

  constructor(context: GatewayContext) {
    this.#context = context;
    this.#operators = context.operators;
  }

  setOperators(operators: readonly string[] | undefined): void {
    this.#operators = operators;
  }

  onRequest(event: DeviceRequestEvent): void {
    this.#gateway ??= this.#code.then(({ DeviceGateway }) => DeviceGateway.open(this.#context, () => this.#operators));
    void this.#gateway.then((gateway) => this.#isClosed || gateway.onRequest(event));
  }

  close(): void {
    this.#isClosed = true;
    void this.#gateway?.then((gateway) => gateway.close());
  }
}
