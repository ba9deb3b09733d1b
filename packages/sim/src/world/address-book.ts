/** The endpoints of the nodes of a world, and the node at each endpoint. Nodes are given by index. */
import { type Endpoint, formatEndpoint } from "@hearsay/core";
import { indexOf } from "./node-endpoint.ts";

export class AddressBook {
  /** By node: its endpoint. An array of its own, because every packet reads it. */
  readonly endpoints: Endpoint[] = [];
  readonly #byAddress = new Map<string, number>();
  /** Nodes at an address that another node has too, by address and port. */
  readonly #byEndpoint = new Map<string, number>();

  /** The node at an endpoint, or -1. Most endpoints carry the index, which spares a lookup. */
  nodeAt(endpoint: Endpoint): number {
    const index = indexOf(endpoint);
    if (index >= 0 && index < this.endpoints.length && this.endpoints[index] === endpoint) return index;
    const node = this.#byAddress.get(endpoint.address);
    if (node !== undefined && this.endpoints[node]!.port === endpoint.port) return node;
    return this.#byEndpoint.get(formatEndpoint(endpoint)) ?? -1;
  }

  /** Gives a node its first endpoint, or another one. */
  set(node: number, endpoint: Endpoint): void {
    if (this.nodeAt(endpoint) >= 0) throw new RangeError(`${formatEndpoint(endpoint)}: address in use`);
    const old = this.endpoints[node];
    if (old && this.#byAddress.get(old.address) === node) this.#byAddress.delete(old.address);
    else if (old) this.#byEndpoint.delete(formatEndpoint(old));
    this.endpoints[node] = endpoint;
    if (this.#byAddress.has(endpoint.address)) this.#byEndpoint.set(formatEndpoint(endpoint), node);
    else this.#byAddress.set(endpoint.address, node);
  }
}
