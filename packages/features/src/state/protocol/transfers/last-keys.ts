/** The keys that this node sends at its exit (`mesh/src/model/last-writes.ts`). A write costs no note: the maps are searched at the exit. */
import type { Endpoint } from "@hearsay/core";
import { maxPiecedBytes } from "@hearsay/mesh/exit/pieces";
import { UnsettledWrites } from "@hearsay/mesh/exit/unsettled-writes";
import type { LastMessage, LastWrites } from "@hearsay/mesh/model/last-writes";
import { encodeSharedWrite, MessageBuilder } from "../codec/encode.ts";
import type { HashTree } from "../codec/hash-tree.ts";
import { compareStamps } from "../codec/hlc.ts";
import { type ExchangeStep, rumourHead, Section, type SharedWrite, Tree } from "../codec/messages.ts";
import type { StateConfig } from "../config/config.ts";
import type { NodeMaps } from "../maps/node-maps.ts";
import type { SharedMap } from "../maps/shared-map.ts";
import { addressOf, type Peers } from "../model/peers.ts";
import type { Update, Updates } from "../model/updates.ts";
import { handedDeletions } from "./deletion-handoff.ts";

interface LastKeysParts {
  readonly name: string;
  readonly config: StateConfig;
  readonly maps: NodeMaps;
  readonly shared: SharedMap;
  /** Hash tree of the shared map. */
  readonly keys: HashTree;
  readonly peers: Peers;
  readonly updates: Updates;
}

export class LastKeys {
  readonly #parts: LastKeysParts;
  /** By the times of stamps, and by versions. Their partners are addresses. */
  readonly #shared = new UnsettledWrites();
  readonly #own = new UnsettledWrites();

  constructor(parts: LastKeysParts) {
    this.#parts = parts;
  }

  onWrite(update: Update): void {
    if ("key" in update) this.#shared.onWrite(this.#parts.shared.get(update.key)?.ms ?? Number.POSITIVE_INFINITY);
    else this.#own.onWrite(update.from);
  }

  /** A busy peer is still receiving a transfer, so its rounds settle nothing. */
  onExchange(from: Endpoint, { roots, isBusy }: ExchangeStep, now: number): void {
    if (isBusy) return;
    const { keys, maps } = this.#parts;
    this.#shared.onExchange(addressOf(from), roots?.[Tree.keys] === keys.root, now);
    this.#own.onExchange(addressOf(from), roots?.[Tree.owners] === maps.tree.root, now);
  }

  all(wallMs: number, now: number): LastWrites[] {
    const { maps, peers } = this.#parts;
    const living = new Map(peers.aliveNames.map((name) => [addressOf(peers.find(name)!.endpoint), name]));
    const partners = this.#shared.partners.flatMap((address) => living.get(address) ?? []);
    const shared = this.#sharedWrites(wallMs);
    const all: LastWrites[] = [{ count: shared.length, partners, messages: () => this.#sharedMessages(shared) }];
    const unsettled = this.#own.from;
    if (unsettled === undefined) return all;
    // A delta that begins within the map cannot tell of dropped tombstones.
    const from = unsettled < maps.own.lastGcVersion ? 0 : unsettled;
    const count = maps.own.entriesAbove(from).length;
    return [...all, { count, partners, messages: ({ endpoint }) => this.#ownMessages(from, count, endpoint, now) }];
  }

  /** Values that fit a packet come first, and among them the latest, which gossip is least likely to have delivered. */
  #sharedWrites(wallMs: number): SharedWrite[] {
    const { name, config, shared } = this.#parts;
    const { from } = this.#shared;
    const unsettled = from === undefined ? [] : [...shared.entries()].filter(({ ms }) => ms >= from);
    const writes = [...unsettled, ...handedDeletions(shared.absent.all, wallMs)];
    const rank = ({ value }: SharedWrite) => Number((value?.length ?? 0) > config.maxPacketBytes);
    return writes.filter(({ writer }) => writer === name).sort((a, b) => rank(a) - rank(b) || compareStamps(b, a));
  }

  *#sharedMessages(writes: readonly SharedWrite[]): Generator<LastMessage> {
    for (let next = 0; next < writes.length; ) {
      const first = next;
      const bytes = this.#message((builder) => {
        while (next < writes.length && builder.add(Section.writes, encodeSharedWrite(writes[next]!))) next++;
      });
      if (bytes) yield { bytes, writes: next - first };
      else next++;
    }
  }

  /** Oldest first, because a receiver refuses versions behind a gap. */
  *#ownMessages(from: number, count: number, to: Endpoint, now: number): Generator<LastMessage> {
    const { maps, updates } = this.#parts;
    let rest: Update | undefined = { owner: maps.own.owner, generation: maps.own.generation, from };
    for (let left = count; rest; ) {
      const bytes = this.#message((builder) => (rest = updates.pack(builder, rest!, to, now)));
      if (bytes === undefined) return;
      const writes = left - (rest ? updates.writesOf(rest).length : 0);
      left -= writes;
      yield { bytes, writes };
    }
  }

  /** Fills a packet, or a larger message if the next write exceeds a packet. Undefined: that write is too large for an exit. */
  #message(fill: (builder: MessageBuilder) => void): Uint8Array | undefined {
    for (let limit = this.#parts.config.maxPacketBytes; limit < 2 * maxPiecedBytes; limit *= 2) {
      const builder = new MessageBuilder(Math.min(limit, maxPiecedBytes));
      fill(builder);
      if (!builder.isEmpty) return builder.finish(rumourHead);
    }
    return undefined;
  }
}
