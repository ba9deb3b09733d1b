/**
 * Estimates until when this node was in touch with the rest of its pool. Later writes may be known only to the members on this side of a
 * partition, even if a peer has them.
 */
import { type Endpoint, setNewest, type Zone } from "@hearsay/core";
import type { SharedWrite } from "../codec/messages.ts";
import { maxOwners } from "../config/config.ts";
import { addressOf, type Peers } from "../model/peers.ts";

/**
 * The members behind a partition are declared dead within this time of each other: ms. A shorter time could take one partition for several
 * single failures.
 */
const verdictsMs = 60_000;
/** A write needs up to this time to reach all members: ms. That is two default rounds of anti-entropy, for a write whose push was lost. */
const spreadMs = 2000;

export class PoolContact {
  readonly #peers: Peers;
  /** Set only over several zones, where most members know no peer beyond their own zone. */
  readonly #zone: Zone | undefined;
  /** When the latest message from each address has arrived: wall-clock ms. */
  readonly #heardMs = new Map<string, number>();
  /** The peers that were declared dead recently. `now`: monotonic ms. */
  #lost: { readonly now: number; readonly heardMs: number }[] = [];
  /** Set while this node has lost half of its members, or more. */
  #partition: { readonly sinceMs: number; readonly members: number } | undefined;
  /** The latest stamp of a write from another zone: ms. */
  #foreignMs = 0;

  constructor(peers: Peers, zone: Zone | undefined) {
    this.#peers = peers;
    this.#zone = zone?.bridges === undefined ? undefined : zone;
  }

  /** Wall-clock ms. Infinity: until now. */
  get untilMs(): number {
    const untilMs = this.#partition?.sinceMs ?? Number.POSITIVE_INFINITY;
    return this.#zone ? Math.min(untilMs, this.#foreignMs) : untilMs;
  }

  onMessage(from: Endpoint, wallMs: number): void {
    setNewest(this.#heardMs, addressOf(from), wallMs, maxOwners);
  }

  onWrite({ writer, ms }: SharedWrite): void {
    if (this.#zone && !this.#zone.has(writer)) this.#foreignMs = Math.max(this.#foreignMs, ms);
  }

  /** To be called after a peer was declared dead. */
  onLost(endpoint: Endpoint, wallMs: number, now: number): void {
    const heardMs = this.#heardMs.get(addressOf(endpoint)) ?? wallMs - verdictsMs;
    this.forget(endpoint);
    if (this.#partition) return;
    while (this.#lost[0] && this.#lost[0].now <= now - verdictsMs) this.#lost.shift();
    this.#lost.push({ now, heardMs });
    if (this.#lost.length < this.#members) return;
    const sinceMs = Math.min(...this.#lost.map((lost) => lost.heardMs)) - spreadMs;
    this.#partition = { sinceMs, members: this.#members + this.#lost.length };
    this.#lost = [];
  }

  /** To be called when a peer gives up its address. Its last messages may have arrived after `onLost`. */
  forget(endpoint: Endpoint): void {
    this.#heardMs.delete(addressOf(endpoint));
  }

  /** To be called after a peer has joined or returned. */
  onJoined(): void {
    if (this.#partition && 2 * this.#members > this.#partition.members) this.#partition = undefined;
  }

  get #members(): number {
    return this.#peers.aliveCount + 1;
  }
}
