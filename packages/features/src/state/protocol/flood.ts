/**
 * Flooding over the overlay of `neighbours.ts`: a node passes each new write once to those neighbours that are not known to have it.
 * So a write crosses each link about once. Writes that exceed a round's packets are offered instead (`offers.ts`).
 */
import { type Endpoint, setNewest } from "@hearsay/core";
import { MessageBuilder, messageOverhead } from "./codec/encode.ts";
import { rumourHead } from "./codec/messages.ts";
import type { StateConfig } from "./config/config.ts";
import type { Offers } from "./offers.ts";
import { addressOf, type Peers } from "./peers.ts";
import { idOf, includes, maxWaiting, type Update, type Updates, type Version } from "./updates.ts";

/** Maximum number of packets with writes for one neighbour in one round. */
export const maxPackets = 2;

export interface FloodParts {
  readonly config: StateConfig;
  readonly peers: Peers;
  readonly updates: Updates;
  readonly offers: Offers;
  send(to: Endpoint, bytes: Uint8Array): void;
}

interface Waiting {
  readonly update: Update;
  /** The versions that peers have sent or offered since, by address. */
  readonly held: Map<string, Version>;
}

export class Flood {
  readonly #parts: FloodParts;
  readonly #waiting = new Map<string, Waiting>();

  constructor(parts: FloodParts) {
    this.#parts = parts;
  }

  get size(): number {
    return this.#waiting.size;
  }

  /** The waiting updates of one writer. */
  updatesOf(writer: string): Update[] {
    const all = Array.from(this.#waiting.values(), ({ update }) => update);
    return all.filter((update) => this.#parts.updates.writerOf(update) === writer);
  }

  add(update: Update): void {
    const id = idOf(update);
    const waiting = this.#waiting.get(id);
    if (!waiting || !includes(waiting.update, update))
      setNewest(this.#waiting, id, { update, held: new Map() }, maxWaiting);
  }

  /** Notes the versions that a peer holds. */
  onHeld(peer: Endpoint, versions: readonly Version[]): void {
    const address = addressOf(peer);
    for (const version of versions) this.#waiting.get(idOf(version))?.held.set(address, version);
  }

  /** Sends or offers all waiting writes. Returns the most bytes that a neighbour was sent. */
  flush(now: number): number {
    if (this.#waiting.size === 0) return 0;
    const { peers, updates } = this.#parts;
    let mostBytes = 0;
    for (const { name, endpoint } of peers.neighbours()) {
      const address = addressOf(endpoint);
      const needed: Update[] = [];
      for (const { update, held } of this.#waiting.values()) {
        const theirs = held.get(address);
        const rest = theirs ? updates.beyond(update, theirs) : update;
        if (rest && updates.writerOf(rest) !== name) needed.push(rest);
      }
      mostBytes = Math.max(mostBytes, this.#pass(needed, endpoint, now));
    }
    this.#waiting.clear();
    return mostBytes;
  }

  /** Sends the smallest updates, and offers the others. Returns the bytes sent. */
  #pass(needed: readonly Update[], to: Endpoint, now: number): number {
    const { config, updates, offers } = this.#parts;
    const budget = maxPackets * (config.maxPacketBytes - messageOverhead);
    const sized = needed.map((update) => ({ update, size: updates.sizeOf(update) })).sort((a, b) => a.size - b.size);
    const small = sized.filter(({ size }) => size <= budget);
    // Packets have no congestion control, so they make room on a slow link, and where a stream is needed anyway.
    const hasRoom = !offers.pace.isRecent("slow", now) && small.reduce((sum, { size }) => sum + size, 0) <= budget;
    const packets = hasRoom ? maxPackets : 1;
    let rest = small.map(({ update }) => update);
    let sentBytes = 0;
    for (let i = 0; i < packets && rest.length > 0; i++) {
      const builder = new MessageBuilder(
        hasRoom ? config.maxPacketBytes : config.maxPacketBytes / 2,
        config.maxPacketWrites,
      );
      rest = rest.flatMap((update) => updates.pack(builder, update, to, now) ?? []);
      if (builder.isEmpty) break;
      const bytes = builder.finish(rumourHead);
      sentBytes += bytes.length;
      this.#parts.send(to, bytes);
    }
    offers.add(to, updates.linesOf([...rest, ...sized.slice(small.length).map(({ update }) => update)]));
    return sentBytes;
  }
}
