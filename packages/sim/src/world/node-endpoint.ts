/**
 * An endpoint that carries the index of its node. A large world needs the index for each packet, and a string look-up is
 * slow.
 */
import type { Endpoint } from "@hearsay/core";

export class NodeEndpoint implements Endpoint {
  readonly address: string;
  readonly port: number;
  readonly #index: number;

  /** @param index of the node in its world */
  constructor(address: string, port: number, index: number) {
    this.address = address;
    this.port = port;
    this.#index = index;
  }

  static indexOf(endpoint: Endpoint): number {
    return #index in endpoint ? endpoint.#index : -1;
  }
}

/** The index that an endpoint carries, or -1. The caller must check that the node still has this endpoint. */
export const { indexOf } = NodeEndpoint;
