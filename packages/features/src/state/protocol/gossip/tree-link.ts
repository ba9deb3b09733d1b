/**
 * The link to one neighbour in a busy pool: the writes and receipts that wait for its next packet, and the pace of these packets.
 *
 * | Phase | The neighbour | Next phase |
 * | --- | --- | --- |
 * | flooding | finds the pool calm, or is silent | willing, after a rumour that wants the trees |
 * | willing | would use the trees, but still needs the flood | open, after receipts that echo this node's clock |
 * | open | sends receipts, and gets only its share of the trees | willing, when its receipts stop |
 *
 * A rumour that does not want the trees, or silence, leads back to flooding.
 */
import { MessageBuilder, receiptsOverhead } from "../codec/encode.ts";
import { busyRumourHead, type StateMessage } from "../codec/messages.ts";
import { encodeReceipts, maxReceipts, type Receipt } from "../codec/receipt-codec.ts";
import type { Peer } from "../model/peers.ts";
import { idOf, merged, type Update } from "../model/updates.ts";
import { type FloodParts, maxPackets } from "./flood.ts";
import { AwaitedReceipts, shortenerFor } from "./receipts.ts";
import { RoundTrip } from "./round-trip.ts";

/** The pause between two packets, during which writes gather. This time and the next three are shares of the gossip interval. */
const pauseShare = 0.25;
/** The longest wait of a receipt for a packet with writes. */
const receiptShare = 0.5;
/** The wait for the neighbour's receipt before a repair. */
const repairShare = 1;
/** The wait for an answer to this node's packets before the neighbour counts as silent. */
const silenceShare = 2.5;
/** Round trips that lengthen the last two waits: a write reaches the neighbour on another path, and its receipt crosses this link. */
const roundTrips = 1.5;

type LinkPhase = "flooding" | "willing" | "open";

export class TreeLink {
  readonly peer: Peer;
  readonly awaited: AwaitedReceipts;
  readonly #parts: FloodParts;
  readonly #intervalMs: number;
  readonly #roundTrip = new RoundTrip();
  readonly #shorten: (full: Receipt) => Receipt;
  /** By `idOf`. */
  readonly #writes = new Map<string, Update>();
  /** Full receipts, by item. */
  readonly #receipts = new Map<number, Receipt>();
  /** The phase at the neighbour's last rumour. */
  #lastPhase: LinkPhase = "flooding";
  /** When this node has sent its first packet since the neighbour's last rumour, and since its last receipts: monotonic ms. */
  #silentSince = Number.POSITIVE_INFINITY;
  #unconfirmedSince = Number.POSITIVE_INFINITY;
  /** When the waiting writes or receipts should leave, and when the last packet has left: monotonic ms. */
  #wantedAt = Number.POSITIVE_INFINITY;
  #sentAt = Number.NEGATIVE_INFINITY;

  constructor(peer: Peer, parts: FloodParts) {
    this.peer = peer;
    this.#parts = parts;
    this.#intervalMs = parts.config.gossipIntervalMs;
    this.awaited = new AwaitedReceipts(this.#intervalMs);
    this.#shorten = shortenerFor(peer.name);
  }

  /** When the next packet or repair is due: monotonic ms. */
  get deadline(): number {
    return Math.min(this.#sendAt, this.awaited.earliest + this.repairMs);
  }

  /** How long this node awaits the neighbour's receipt: ms. */
  get repairMs(): number {
    return repairShare * this.#intervalMs + roundTrips * this.#roundTrip.ms;
  }

  phase(now: number): LinkPhase {
    const patienceMs = silenceShare * this.#intervalMs + roundTrips * this.#roundTrip.ms;
    if (this.#lastPhase === "flooding" || now >= this.#silentSince + patienceMs) return "flooding";
    return now >= this.#unconfirmedSince + patienceMs ? "willing" : this.#lastPhase;
  }

  onRumour({ wantsTrees, receipts }: StateMessage, now: number): void {
    this.#silentSince = Number.POSITIVE_INFINITY;
    if (receipts && this.#roundTrip.measure(receipts, now)) {
      this.#lastPhase = "open";
      this.#unconfirmedSince = Number.POSITIVE_INFINITY;
    } else if (!wantsTrees) this.#lastPhase = "flooding";
    else if (this.#lastPhase === "flooding") this.#lastPhase = "willing";
  }

  addWrite(update: Update, sendAt: number): void {
    const id = idOf(update);
    this.#writes.set(id, merged(this.#writes.get(id), update));
    this.#wantedAt = Math.min(this.#wantedAt, sendAt);
  }

  addReceipt(full: Receipt, now: number): void {
    if (this.#receipts.size < maxReceipts) this.#receipts.set(full.item, full);
    const waitMs = this.#receipts.size < maxReceipts / 2 ? receiptShare * this.#intervalMs : 0;
    this.#wantedAt = Math.min(this.#wantedAt, now + waitMs);
  }

  /** Repairs the writes whose receipts are late, and sends a packet if one is due. Returns the writes that did not fit. */
  handleTimeout(now: number): readonly Update[] {
    for (const update of this.awaited.takeLate(this.repairMs, now)) this.addWrite(update, now);
    return this.#sendAt <= now ? this.#send(now) : [];
  }

  /** Drops the waiting packet. Returns the writes that the neighbour may lack. */
  abandon(): Update[] {
    const writes = [...this.#writes.values(), ...this.awaited.takeAll()];
    this.#clear();
    return writes;
  }

  /** A queue on the link lengthens the pause, which saves headers. */
  get #sendAt(): number {
    const pauseMs = Math.min(pauseShare * this.#intervalMs + this.#roundTrip.queuedMs, this.#intervalMs);
    return Math.max(this.#wantedAt, this.#sentAt + pauseMs);
  }

  #send(now: number): Update[] {
    let rest = this.#sendPacket([...this.#writes.values()], Array.from(this.#receipts.values(), this.#shorten), now);
    for (let sent = 1; sent < maxPackets && rest.length > 0; sent++) rest = this.#sendPacket(rest, [], now);
    this.#clear();
    this.#sentAt = now;
    this.#silentSince = Math.min(this.#silentSince, now);
    this.#unconfirmedSince = Math.min(this.#unconfirmedSince, now);
    return rest;
  }

  /** Returns the writes that did not fit. */
  #sendPacket(writes: readonly Update[], receipts: readonly Receipt[], now: number): Update[] {
    const { config, updates } = this.#parts;
    const { clock, echo } = this.#roundTrip.clocks(now);
    const encoded = encodeReceipts({ clock, echo, receipts });
    const builder = new MessageBuilder(
      config.maxPacketBytes - encoded.length - receiptsOverhead,
      config.maxPacketWrites,
    );
    const rest = updates.packAll(builder, writes, this.peer.endpoint, now);
    this.#parts.send(this.peer.endpoint, builder.finish(busyRumourHead, encoded));
    return rest;
  }

  #clear(): void {
    this.#writes.clear();
    this.#receipts.clear();
    this.#wantedAt = Number.POSITIVE_INFINITY;
  }
}
