/** The channels that a node has closed after it published in them. Subscribers would take messages with numbers from 1 for old ones. */

import { maxClosed } from "./limits.ts";
import type { OwnPlace } from "./model/types.ts";
import type { Position, Positions } from "./peers/messages.ts";

export class ClosedChannels {
  /** The generation of this node's messages in a channel that is not listed here. */
  generation: number;
  readonly #name: string;
  readonly #places = new Map<string, OwnPlace>();

  /** @param name of this node */
  constructor(name: string, generation: number) {
    this.#name = name;
    this.generation = generation;
  }

  has(channel: string): boolean {
    return this.#places.has(channel);
  }

  add(channel: string, place: OwnPlace): void {
    this.#places.set(channel, place);
    if (this.#places.size <= maxClosed) return;
    const [oldest, { generation }] = this.#places.entries().next().value!;
    this.#places.delete(oldest);
    // If that channel is opened again, its messages seem to come from a later process.
    this.generation = Math.max(this.generation, generation + 1);
  }

  /** Removes a channel that is opened again. */
  take(channel: string): OwnPlace | undefined {
    const place = this.#places.get(channel);
    this.#places.delete(channel);
    return place;
  }

  /** Reports that this node does not use a channel. The answer to a greeting has the position after this node's last message. */
  report(channel: string, greeting: boolean, isFull: boolean): Positions {
    const { generation, index, seq } = this.#places.get(channel) ?? { generation: this.generation, index: 0, seq: 0 };
    const own: Position = { sender: this.#name, generation, first: index + 1, last: index, seq, next: 0 };
    const flags = { subscribed: false, reply: false, more: false, greeting, isFull };
    return { type: "positions", channel, range: undefined, positions: greeting ? [own] : [], ...flags };
  }
}
