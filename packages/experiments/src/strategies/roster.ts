/**
 * Fixed member list of a pool, as from a configuration file. The heartbeat strategies have no way to join: they only
 * determine which of these members are alive. IPv4 only, with one member per address.
 */
import { addressBytes, type Endpoint } from "@hearsay/core";
import { getU32 } from "./fields.ts";

/** Size of a member on the wire: address and port. */
export const memberBytes = 6;

export class Roster {
  readonly endpoints: readonly Endpoint[];
  /** Address and port of all members, one after another, as on the wire. */
  readonly #wire: Uint8Array;
  readonly #byText = new Map<string, number>();
  readonly #byAddress = new Map<number, number>();

  /** @throws RangeError for an address that is not IPv4 or appears twice. */
  constructor(endpoints: readonly Endpoint[]) {
    this.endpoints = endpoints;
    this.#wire = new Uint8Array(memberBytes * endpoints.length);
    for (const [member, { address, port }] of endpoints.entries()) {
      const bytes = addressBytes(address);
      if (bytes?.length !== 4) throw new RangeError(`roster: ${address} is not an IPv4 address`);
      if (this.#byText.has(address)) throw new RangeError(`roster: duplicate address ${address}`);
      this.#wire.set([...bytes, port >> 8, port & 255], memberBytes * member);
      this.#byText.set(address, member);
      this.#byAddress.set(getU32(bytes, 0), member);
    }
  }

  get length(): number {
    return this.endpoints.length;
  }

  /** The number of the member at an endpoint, or -1. */
  find(endpoint: Endpoint): number {
    const member = this.#byText.get(endpoint.address) ?? -1;
    return member >= 0 && this.endpoints[member]!.port === endpoint.port ? member : -1;
  }

  /** Writes a member at `at`; returns the offset after it. */
  put(target: Uint8Array, at: number, member: number): number {
    const row = memberBytes * member;
    for (let i = 0; i < memberBytes; i++) target[at + i] = this.#wire[row + i]!;
    return at + memberBytes;
  }

  /** The number of the member written at `at`, or -1. */
  get(bytes: Uint8Array, at: number): number {
    const member = this.#byAddress.get(getU32(bytes, at)) ?? -1;
    return member >= 0 && this.endpoints[member]!.port === ((bytes[at + 4]! << 8) | bytes[at + 5]!) ? member : -1;
  }
}
