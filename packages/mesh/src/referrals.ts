/**
 * A busy seed refers joiners to other members: in one turn of the event loop Node.js accepts one connection, but reads many packets.
 * A joiner does not know its seed's software, so it asks with a nameless ping, which every seed answers. The referral is the payload of
 * the ack, which stays smaller than the ping.
 *
 *     0xfb   the member: address, 16 bytes; port, u16   the seed, in the same form
 */
import { addressBytes, addressText, type Endpoint, mappedBytes, type Rng, referralType } from "@hearsay/core";
import type { ZoneScope } from "./model/extension.ts";

export interface Referral {
  readonly member: Endpoint;
  /** The address that the seed advertises. */
  readonly seed: Endpoint;
}

const addressLength = 16;
const endpointLength = addressLength + 2;
const referralLength = 1 + 2 * endpointLength;
/** Referrals per living member and probe interval. With more, the first few members would become the queue. */
const perMember = 4;

function encodeEndpoint({ address, port }: Endpoint): number[] {
  return [...mappedBytes(addressBytes(address)!), port >> 8, port & 0xff];
}

/** Undefined for any other payload of an ack. */
export function decodeReferral(payload: Uint8Array | null): Referral | undefined {
  if (payload?.length !== referralLength || payload[0] !== referralType) return undefined;
  const view = new DataView(payload.buffer, payload.byteOffset);
  const endpointAt = (at: number) => ({
    address: addressText(payload.subarray(at, at + addressLength)),
    port: view.getUint16(at + addressLength),
  });
  const member = endpointAt(1);
  return member.port === 0 ? undefined : { member, seed: endpointAt(1 + endpointLength) };
}

export class Referrals {
  readonly #scope: ZoneScope;
  #rng: Rng | undefined;
  /** The living members at the start of the present interval, and the number of referrals that remain in it. */
  #members: readonly Endpoint[] = [];
  #remaining = 0;
  /** The interval also ends when the pool has twice this size. */
  #aliveCount = 0;
  #renewAt = Number.NEGATIVE_INFINITY;

  constructor(scope: ZoneScope) {
    this.#scope = scope;
  }

  /** See `SwimOptions.referral`. */
  next(): Uint8Array | null {
    const { now, config, serf, name: self, lateness, isLargePool, rootRng } = this.#scope;
    // With a crowd of joiners, each of the first few members would form a small pool, in which all members talk to all.
    const isCrowd = lateness.hasUnread && lateness.longestMs(now) > config.probeIntervalMs;
    if (!isLargePool && (lateness.ms(now) === 0 || isCrowd)) return null;
    if (now >= this.#renewAt || serf.swim.aliveCount >= 2 * this.#aliveCount) {
      const others = serf.swim.members().filter(({ name, state }) => name !== self && state === "alive");
      this.#members = others.map(({ endpoint }) => endpoint);
      this.#aliveCount = serf.swim.aliveCount;
      this.#remaining = perMember * others.length;
      this.#renewAt = now + config.probeIntervalMs + lateness.allowanceMs(now);
    }
    if (this.#remaining === 0) return null;
    this.#remaining--;
    this.#rng ??= rootRng.fork("referrals");
    const member = this.#members[this.#rng.below(this.#members.length)]!;
    return Uint8Array.of(referralType, ...encodeEndpoint(member), ...encodeEndpoint(serf.swim.endpoint));
  }
}
