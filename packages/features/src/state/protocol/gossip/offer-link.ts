/** The offers that wait between this node and one peer, in both directions. */
import type { Endpoint, Rng } from "@hearsay/core";
import { type Envelope, encodeDigest, encodeKeyLine, encodeOwnerLine, type MessageBuilder } from "../codec/encode.ts";
import { requestHead, Section, Tree } from "../codec/messages.ts";
import { shuffle } from "../maps/packing.ts";
import type { Line } from "../model/updates.ts";

/**
 * Maximum number of offered items, and of wanted ones, in one message. Lower values need more streams for a burst, and higher ones delay
 * the first reply on a thin link.
 */
export const maxListed = 512;
/** Space for the heads of an offer's two digests: bytes. */
const digestHeadsBytes = 16;

export class OfferLink {
  readonly to: Endpoint;
  /** The versions to offer, by `idOf`. */
  readonly outgoing = new Map<string, Line>();
  /** The peer's offers that this node lacked on arrival, by `idOf`. */
  readonly incoming = new Map<string, Line>();
  /** Whether the outgoing offers wait for a stream. */
  needsStream = false;
  /** See `Offer.isBypass`. */
  isBypass = false;

  constructor(to: Endpoint) {
    this.to = { ...to };
  }

  get isIdle(): boolean {
    return this.outgoing.size + this.incoming.size === 0;
  }

  /**
   * Moves as many offers into a message as fit, and returns its head. The choice is random, so that neighbours get different parts of a
   * burst and share them.
   */
  takeOffers(builder: MessageBuilder, rng: Rng): Envelope {
    const head = { ...requestHead, isBypass: this.isBypass };
    const waiting = [...this.outgoing];
    shuffle(waiting, rng);
    const owners: Uint8Array[] = [];
    const keys: Uint8Array[] = [];
    let remainingBytes = builder.remainingBytes - digestHeadsBytes;
    for (const [id, line] of waiting.slice(0, maxListed)) {
      const bytes = "key" in line ? encodeKeyLine(line) : encodeOwnerLine(line);
      remainingBytes -= bytes.length;
      if (remainingBytes < 0) break;
      ("key" in line ? keys : owners).push(bytes);
      this.outgoing.delete(id);
    }
    this.needsStream = this.outgoing.size > 0;
    this.isBypass &&= this.needsStream;
    builder.add(Section.digests, encodeDigest(Tree.owners, 0, false, owners));
    builder.add(Section.digests, encodeDigest(Tree.keys, 0, false, keys));
    return head;
  }
}
