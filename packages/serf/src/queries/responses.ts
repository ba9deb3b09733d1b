/**
 * Sends responses to queries: directly to the query's source, and through other members if the query has a relay factor. Also
 * forwards the responses that other nodes relay through this one.
 *
 * A query names the address for its responses, and all members answer it. In Serf, a forged query can therefore direct the
 * traffic of a whole pool at a third party. Here three limits prevent that:
 *
 * - Responses go to addresses of members. Other addresses, such as the address of a joining node or of the second node with a name,
 *   get only a few.
 * - A relay factor counts as `maxRelayFactor` at most.
 * - The packets that this node sends for relaying are rate-limited.
 */
import { addressText, type Endpoint, emptyBytes, type MemberView, type Rng, TokenBucket } from "@hearsay/core";
import { Reader } from "@hearsay/wire";
import { readRelay } from "../model/decode.ts";
import { encodeQueryResponse, encodeRelay } from "../model/encode.ts";
import { type Query, responseAckFlag } from "../model/messages.ts";
import type { Peers } from "../model/peers.ts";
import type { SerfDropReason } from "../model/types.ts";

interface ResponseActions {
  /** Sends a Serf message to one address, outside gossip. */
  send(to: Endpoint, message: Uint8Array): void;
  /** Number of known members of any status. */
  memberCount(): number;
  /** Whether the member is alive and not leaving. */
  isPresent(member: MemberView): boolean;
  /** Largest message that gossip can carry: bytes. */
  maxMessageBytes(): number;
  /** Largest message that `send` can carry: bytes. A direct packet may be larger than a gossip packet. */
  maxDirectBytes(): number;
  onDrop(reason: SerfDropReason): void;
}

/** The fields of a query that are needed to answer it. */
export type ResponseTarget = Pick<Query, "lTime" | "id" | "addr" | "port" | "sourceNode" | "relayFactor">;

/** Minimum memberlist protocol version of a relay. */
const relayVersion = 5;

/** Limit of relays for one response; a query may ask for 255. */
export const maxRelayFactor = 8;

/** Limit of responses to addresses that no member has: per second, and at once. */
const unknownSendersPerSecond = 4;
const unknownSendersAtOnce = 16;

/** Limit of packets sent for relaying, for responses of this node and of others: per second, and at once. */
const relaysPerSecond = 512;
const relaysAtOnce = 1024;

export class Responses {
  readonly #self: string;
  readonly #rng: Rng;
  readonly #sizeLimit: number;
  readonly #peers: Peers;
  readonly #actions: ResponseActions;
  readonly #unknownSenders = new TokenBucket(unknownSendersPerSecond, unknownSendersAtOnce);
  readonly #relays = new TokenBucket(relaysPerSecond, relaysAtOnce);

  constructor(self: string, rng: Rng, sizeLimit: number, peers: Peers, actions: ResponseActions) {
    this.#self = self;
    this.#rng = rng;
    this.#sizeLimit = sizeLimit;
    this.#peers = peers;
    this.#actions = actions;
  }

  /** Largest encoded response: bytes. The configured limit, or less if a packet cannot carry that. */
  get limit(): number {
    return Math.min(this.#sizeLimit, this.#actions.maxDirectBytes());
  }

  /** Whether a response with a payload of this many bytes is within the limit. */
  fits(query: ResponseTarget, payloadBytes: number): boolean {
    const head = encodeQueryResponse({ ...query, from: this.#self, flags: 0, payload: emptyBytes }).length - 1;
    return head + blobHeadBytes(payloadBytes) + payloadBytes <= this.limit;
  }

  /** Sends an acknowledgement to the query's source. */
  acknowledge(query: ResponseTarget, now: number): void {
    this.#send(query, responseAckFlag, null, now);
  }

  /**
   * Sends a response. Returns false if it exceeds the size limit, or if its address is invalid or over the limit for addresses
   * of non-members.
   */
  respond(query: ResponseTarget, payload: Uint8Array, now: number): boolean {
    return this.#send(query, 0, payload, now);
  }

  /**
   * Forwards a relayed message to its destination. Unlike Serf, only to members: otherwise any sender could make this node send
   * any bytes to any address.
   */
  handleRelay(message: Uint8Array, now: number): void {
    const reader = new Reader(message, 1);
    const relay = readRelay(reader);
    const to = endpointOf(relay.addr, relay.port);
    // No valid response is larger if all members use this node's limit or the default.
    const isTooLarge = relay.message.length > Math.max(this.limit, this.#actions.maxMessageBytes());
    if (!reader.ok || relay.message.length === 0) this.#actions.onDrop("serf-malformed");
    else if (isTooLarge || !to || !this.#peers.isAt(to, relay.destName, now)) this.#actions.onDrop("serf-relay");
    else if (!this.#relays.take(now)) this.#actions.onDrop("serf-relay-limit");
    else this.#actions.send(to, relay.message.slice());
  }

  #send(query: ResponseTarget, flags: number, payload: Uint8Array | null, now: number): boolean {
    const to = endpointOf(query.addr, query.port);
    if (!to) {
      this.#actions.onDrop("serf-query-address");
      return false;
    }
    const message = encodeQueryResponse({ lTime: query.lTime, id: query.id, from: this.#self, flags, payload });
    if (message.length > this.limit) return false;
    if (!this.#peers.isAt(to, query.sourceNode, now) && !this.#unknownSenders.take(now)) {
      this.#actions.onDrop("serf-query-address");
      return false;
    }
    this.#actions.send(to, message);
    this.#relay(query, message, now);
    return true;
  }

  #relay(query: ResponseTarget, message: Uint8Array, now: number): void {
    if (query.relayFactor === 0) return;
    // As in Serf, a pool with too few members for the requested relay factor relays nothing.
    if (this.#actions.memberCount() < query.relayFactor + 1) return;
    const wrapped = encodeRelay({ addr: query.addr, port: query.port, zone: "", destName: query.sourceNode, message });
    // The response itself has been sent, so a wrapped copy over the limit is not an error. Serf reports one, at a time when the
    // caller can no longer change anything.
    if (wrapped.length > this.limit) return;
    const fit = (one: MemberView) =>
      one.name !== this.#self && one.vsn[1]! >= relayVersion && this.#actions.isPresent(one);
    const count = Math.min(query.relayFactor, maxRelayFactor, Math.floor(this.#relays.available(now)));
    for (const helper of this.#peers.pick(count, this.#rng, fit, now)) {
      this.#relays.take(now);
      this.#actions.send(helper.endpoint, wrapped);
    }
  }
}

function endpointOf(addr: Uint8Array | null, port: number): Endpoint | undefined {
  const address = addr ? addressText(addr) : "";
  return address === "" || port === 0 ? undefined : { address, port };
}

/** Size of the MessagePack header of a byte string of this length, in the raw family. */
function blobHeadBytes(length: number): number {
  if (length < 32) return 1;
  return length < 0x1_0000 ? 3 : 5;
}
