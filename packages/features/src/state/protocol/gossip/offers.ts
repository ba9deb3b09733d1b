/**
 * Lazy push of the writes that are large, surplus or overdue: a node lists their versions, and the peer pulls those that it lacks.
 *
 *   offer             ──>          by packet, if it fits one
 *                     <──   wants  on a stream
 *   the wanted writes ──>          the reply
 *
 * Both messages of a stream also carry their sender's waiting offers. A node has one such stream to a peer at a time, and pulls an
 * item from one peer at a time. So a write arrives once, and a slow link sets the pace.
 */

import { type Endpoint, evictOldest, type Rng, setNewest } from "@hearsay/core";
import type { LinkTable } from "@hearsay/mesh/links/link-table";
import type { Exchange } from "../anti-entropy/exchange.ts";
import { encodeKeyWant, encodeOwnerLine, MessageBuilder } from "../codec/encode.ts";
import { type Offer, requestHead, Section, type StateMessage } from "../codec/messages.ts";
import type { StateConfig } from "../config/config.ts";
import type { NodeMaps } from "../maps/node-maps.ts";
import type { Item, OverflowedDeltas } from "../maps/packing.ts";
import { addressOf, type Peers } from "../model/peers.ts";
import { idOf, type Line, maxWaiting, type Updates, type Version } from "../model/updates.ts";
import type { Inflow } from "../streams/inflow.ts";
import type { SlowRepair } from "../streams/slow-repair.ts";
import { maxChunkBytes, StreamPace } from "../streams/stream-pace.ts";
import type { OnReply } from "../streams/stream-requests.ts";
import type { WholeMaps } from "../streams/whole-maps.ts";
import { maxListed, OfferLink } from "./offer-link.ts";
import { Rewrites } from "./rewrites.ts";

/**
 * Maximum number of peers with waiting offers. Beyond this the offers of the longest-waiting peer are left to anti-entropy. That leaves
 * room for bypasses and repairs beside the four neighbours.
 */
const maxLinks = 32;
/** More offers than this are a burst. On a slow link they wait for a stream. So few offers fit one packet with keys of almost any length. */
const fewOffers = 4;
/** Maximum number of pulls in each gossip interval. Each pull opens a stream. Fewer pulls delay an offered write for longer at each hop. */
const pullsPerRound = 3;
/**
 * Gossip intervals between two pulls of a key that is rewritten all the time, unless anti-entropy runs more often. That is a second by
 * default. Fewer intervals give fresher values, at the cost of more traffic.
 */
const rewriteRounds = 5;

interface OfferParts {
  readonly config: StateConfig;
  readonly links: LinkTable;
  readonly peers: Peers;
  readonly maps: NodeMaps;
  readonly updates: Updates;
  readonly exchange: Exchange;
  readonly wholeMaps: WholeMaps;
  readonly slowRepair: SlowRepair;
  readonly inflow: Inflow;
  mayPull(): boolean;
  isLeaving(): boolean;
  /** Whether a stream is carrying this node's data to its heir. Long lists of offers would delay that stream, and the heir passes the data on. */
  servesHeir(): boolean;
  send(to: Endpoint, bytes: Uint8Array): void;
  wallAt(now: number): number;
  /** Applies a message. Undefined: it was refused. */
  receive(from: Endpoint, bytes: Uint8Array, now: number): StateMessage | undefined;
}

export class Offers {
  readonly pace: StreamPace;
  readonly rewrites: Rewrites;
  readonly #parts: OfferParts;
  readonly #rng: Rng;
  /** By address, in the order in which the peers get a stream. */
  readonly #links = new Map<string, OfferLink>();
  /** The addresses to which a stream is open. */
  readonly #open = new Set<string>();
  /** The items that these streams pull, and since when: monotonic ms. */
  readonly #pulledAt = new Map<string, number>();
  /** When the next stream may be due, and when the last one was opened: monotonic ms. */
  #openAt = Number.POSITIVE_INFINITY;
  #openedAt = Number.NEGATIVE_INFINITY;
  /** The same for the packets of offers. They cause streams, so they keep the same pace. */
  #flushAt = Number.POSITIVE_INFINITY;
  #flushedAt = Number.NEGATIVE_INFINITY;

  constructor(parts: OfferParts, rng: Rng) {
    this.#parts = parts;
    this.#rng = rng;
    this.pace = new StreamPace(parts.config.streamTimeoutMs);
    this.rewrites = new Rewrites(Math.min(rewriteRounds * parts.config.gossipIntervalMs, parts.config.syncIntervalMs));
  }

  /** Monotonic ms. */
  get deadline(): number {
    return Math.min(this.#openAt, this.#flushAt);
  }

  /** Whether this node has offers to send. */
  get areWaiting(): boolean {
    for (const { outgoing } of this.#links.values()) if (outgoing.size > 0) return true;
    return false;
  }

  /** @param earliest when the offer may leave: monotonic ms */
  add(to: Endpoint, items: readonly Item[], earliest: number, isBypass: boolean): void {
    this.#queue(to, items);
    this.#linkTo(to).isBypass ||= isBypass;
    this.#flushAt = Math.min(this.#flushAt, Math.max(earliest, this.#flushedAt + this.#pauseMs));
  }

  #queue(to: Endpoint, items: readonly Item[]): void {
    const { outgoing } = this.#linkTo(to);
    for (const line of this.#parts.updates.linesOf(items)) setNewest(outgoing, idOf(line), line, maxWaiting);
  }

  /**
   * Offers the writes that did not fit into an answer of anti-entropy. While peers pull from this node, such writes are mostly on
   * their way already, and a stream of anti-entropy would send them twice. Returns whether to go without that stream.
   */
  takeOver(to: Endpoint, { items, bytes, oversize }: OverflowedDeltas, now: number): boolean {
    const { config } = this.#parts;
    if (!oversize && bytes <= config.streamThresholdBytes)
      return this.pace.isRecent("saturated", now) && this.pace.isRecent("slow", now);
    if (!this.pace.isRecent("served", now) || bytes > maxChunkBytes || items.length === 0) return false;
    this.addOnStream(to, items, now);
    return true;
  }

  /** Offers these items on a stream, which also serves a peer that cannot open streams. */
  addOnStream(to: Endpoint, items: readonly Item[], now: number): void {
    this.#queue(to, items);
    this.#linkTo(to).needsStream = true;
    this.#arm(now);
  }

  /** Asks a peer to start a repair, with one packet that offers some of the items that the peer lacks. */
  invite(to: Endpoint, items: readonly Item[]): void {
    if (items.length === 0) return;
    const link = new OfferLink(to);
    for (const line of this.#parts.updates.linesOf(items.slice(0, fewOffers))) link.outgoing.set(idOf(line), line);
    const builder = new MessageBuilder(this.#parts.config.maxPacketBytes);
    this.#parts.send(to, builder.finish({ ...link.takeOffers(builder, this.#rng), hasMore: true }));
  }

  /** Withdraws the offers of versions that a peer holds. */
  onHeld(peer: Endpoint, versions: readonly Version[]): void {
    const outgoing = this.#links.get(addressOf(peer))?.outgoing;
    if (!outgoing?.size) return;
    for (const version of versions) if (this.#parts.updates.isCurrent(version)) outgoing.delete(idOf(version));
  }

  /** Sends each peer a packet of offers, unless they wait for a stream. */
  #flush(now: number): void {
    this.#flushedAt = now;
    this.#flushAt = Number.POSITIVE_INFINITY;
    for (const [address, link] of this.#links) {
      // Packets have no congestion control and no compression.
      if (link.outgoing.size > fewOffers && this.pace.isRecent("slow", now)) link.needsStream = true;
      if (link.outgoing.size > 0 && !link.needsStream) {
        const builder = new MessageBuilder(this.#parts.config.maxPacketBytes);
        this.#parts.send(link.to, builder.finish(link.takeOffers(builder, this.#rng)));
      }
      if (link.isIdle) this.#links.delete(address);
      else this.#arm(now);
    }
  }

  /** Schedules a pull of the offered versions that this node lacks. */
  onOffered(from: Endpoint, lines: readonly Line[], now: number): void {
    const wallMs = this.#parts.wallAt(now);
    const lacking = lines.slice(0, maxListed).filter((line) => this.#parts.updates.lacks(line, wallMs));
    if (lacking.length === 0) return;
    const { incoming } = this.#linkTo(from);
    for (const line of lacking) setNewest(incoming, idOf(line), line, maxWaiting);
    this.#arm(now);
  }

  /** Builds the reply on a peer's stream. */
  answer(from: Endpoint, message: Offer, now: number): Uint8Array {
    const address = addressOf(from);
    const link = (this.#parts.servesHeir() ? undefined : this.#links.get(address)) ?? new OfferLink(from);
    const chunkBytes = this.pace.chunkBytes(address, this.#parts.links.to(from), now);
    const { builder } = this.#parts.exchange.packWanted(from, message, chunkBytes, now);
    if (!builder.isEmpty) this.pace.onServed(address, builder.bytes, now);
    if (message.keyWants.length >= maxListed) this.pace.onFullList(now);
    // A firewall may admit only the streams that the peer opens.
    if (this.pace.isRecent("blocked", now)) this.#addWants(builder, this.#lackingOf(link, now));
    return builder.finish({ ...link.takeOffers(builder, this.#rng), initiator: false });
  }

  handleTimeout(now: number): void {
    if (now >= this.#flushAt) this.#flush(now);
    if (now >= this.#openAt) this.#openStream(now);
  }

  /** Opens a stream to the first peer that needs one. */
  #openStream(now: number): void {
    const hasRoom = !this.#parts.inflow.isFull(now);
    for (const [address, link] of this.#links) {
      if (this.#open.has(address) || this.#parts.servesHeir()) continue;
      const wants = this.#lackingOf(link, now, (id) => hasRoom && this.#isDue(id, now));
      if (link.isIdle) this.#links.delete(address);
      else if (wants.length > 0 || link.needsStream) {
        setNewest(this.#links, address, link, maxLinks);
        this.#pull(link, wants, now);
        break;
      }
    }
    this.#openAt = this.#links.size > 0 ? now + this.#pauseMs : Number.POSITIVE_INFINITY;
  }

  get #pauseMs(): number {
    return this.#parts.config.gossipIntervalMs / pullsPerRound;
  }

  #arm(now: number): void {
    this.#openAt = Math.min(this.#openAt, Math.max(now, this.#openedAt + this.#pauseMs));
  }

  #linkTo(to: Endpoint): OfferLink {
    const address = addressOf(to);
    const link = this.#links.get(address) ?? new OfferLink(to);
    this.#links.set(address, link);
    evictOldest(this.#links, maxLinks);
    return link;
  }

  /** The peer's offers that this node still lacks, for one message. Drops the others. */
  #lackingOf({ to, incoming }: OfferLink, now: number, isDue: (id: string) => boolean = () => true): Line[] {
    const wallMs = this.#parts.wallAt(now);
    const lines: Line[] = [];
    for (const [id, line] of incoming) {
      if (!this.#parts.mayPull() || !this.#parts.updates.lacks(line, wallMs)) incoming.delete(id);
      else if (isDue(id) && ("key" in line || this.#parts.wholeMaps.mayPull(line.owner, to, now))) lines.push(line);
      if (lines.length === maxListed) break;
    }
    return lines;
  }

  #isDue(id: string, now: number): boolean {
    const pulledAt = this.#pulledAt.get(id);
    const isOnItsWay = pulledAt !== undefined && now - pulledAt < this.pace.pullTimeoutMs(now);
    return !isOnItsWay && !this.#parts.slowRepair.brings(id, now) && !this.rewrites.mustWait(id, now);
  }

  #pull(link: OfferLink, wants: readonly Line[], now: number): void {
    const { config, exchange, inflow, links } = this.#parts;
    const hasFullList = Math.max(wants.length, link.outgoing.size) >= maxListed;
    if (hasFullList) this.pace.onFullList(now);
    const builder = new MessageBuilder(config.maxStreamBytes);
    this.#addWants(builder, wants);
    const request = builder.finish(link.takeOffers(builder, this.#rng));
    const ids = wants.map(idOf);
    for (const id of ids) this.#pulledAt.set(id, now);
    this.#openedAt = now;
    if (wants.length > 0) inflow.beginPull(addressOf(link.to), now);
    this.#request(link.to, request, wants, now, (reply, hasConnected) => {
      inflow.endPull(addressOf(link.to));
      const before = exchange.checksum;
      if (reply) {
        this.pace.onReply(links.to(link.to), reply.now - now, hasFullList, reply.now);
        this.#onReply(link.to, reply.bytes, reply.now);
      } else if (wants.length > 0) {
        if (!hasConnected) this.#onBlocked(link.to, wants, now);
        this.pace.onFailure("failed", now + config.streamTimeoutMs);
      }
      const madeProgress = exchange.checksum !== before;
      for (const [i, id] of ids.entries()) {
        if (this.#pulledAt.get(id) === now) this.#pulledAt.delete(id);
        if (!madeProgress && link.incoming.get(id) === wants[i]) link.incoming.delete(id);
      }
    });
  }

  /** Asks for a push after a pull that did not connect. A pull that times out later has met a full link, which pushes would fill further. */
  #onBlocked(to: Endpoint, wants: readonly Line[], openedAt: number): void {
    const { config, peers } = this.#parts;
    // Behind a firewall, this node gets a signed map only if the peer opens a further stream.
    if (peers.takesProofs(to) && !this.pace.isRecent("blocked", openedAt)) this.invite(to, wants);
    this.pace.onFailure("blocked", openedAt + config.streamTimeoutMs);
  }

  /** Applies a reply. If the reply has wants, a second stream carries those writes. */
  #onReply(from: Endpoint, bytes: Uint8Array, now: number): void {
    const message = this.#parts.receive(from, bytes, now);
    // A leaving node needs its link for the heir.
    if (message === undefined || !("keyWants" in message) || this.#parts.isLeaving()) return;
    const wanted = this.#parts.exchange.packWanted(from, message, maxChunkBytes, now).builder;
    if (!wanted.isEmpty) this.#request(from, wanted.finish(requestHead), [], now);
  }

  #request(to: Endpoint, bytes: Uint8Array, wants: readonly Line[], now: number, onReply?: OnReply): void {
    this.#open.add(addressOf(to));
    const owners = wants.flatMap((want) => ("owner" in want ? want.owner : []));
    this.#parts.wholeMaps.pull(to, bytes, owners, now, (reply, hasConnected) => {
      this.#open.delete(addressOf(to));
      onReply?.(reply, hasConnected);
    });
  }

  #addWants(builder: MessageBuilder, wants: readonly Line[]): void {
    for (const want of wants) {
      if ("key" in want) builder.add(Section.keyWants, encodeKeyWant(want.key));
      else builder.add(Section.ownerWants, encodeOwnerLine(this.#parts.maps.line(want.owner)!));
    }
  }
}
