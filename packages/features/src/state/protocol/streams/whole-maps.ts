/**
 * The open streams that may bring signed maps. A proof covers a whole map, so such a map cannot travel in parts, and may occupy a thin
 * link for minutes. Its receiver therefore pulls it, and asks no further peer meanwhile.
 */
import type { Endpoint } from "@hearsay/core";
import type { Peers } from "../model/peers.ts";
import type { OnReply, StreamRequests } from "./stream-requests.ts";

/** Time for a stream to show its first progress, before another peer is asked: ms. */
const patienceMs = 3000;

/** "any": a repair does not know which map exceeds its parts. */
type Owners = readonly string[] | "any";

interface Pull {
  readonly owners: Owners;
  /** The stream counts until this time: monotonic ms. */
  until: number;
}

export class WholeMaps {
  readonly #streams: StreamRequests;
  readonly #peers: Peers;
  readonly #pulls = new Set<Pull>();

  constructor(streams: StreamRequests, peers: Peers) {
    this.#streams = streams;
    this.#peers = peers;
  }

  /** Like `StreamRequests.send`, for a message that asks for the maps of these owners. */
  pull(to: Endpoint, bytes: Uint8Array, owners: Owners, now: number, onReply: OnReply, onProgress?: () => void): void {
    const pull = { owners, until: now + patienceMs };
    if (this.#peers.takesProofs(to)) this.#pulls.add(pull);
    const onEnd: OnReply = (reply) => {
      this.#pulls.delete(pull);
      onReply(reply);
    };
    this.#streams.send(to, bytes, onEnd, () => {
      pull.until = Number.POSITIVE_INFINITY;
      onProgress?.();
    });
  }

  /** The owners whose maps are known to be on their way. */
  arriving(now: number): string[] {
    return [...this.#pulls].flatMap(({ owners, until }) => (owners !== "any" && now < until ? owners : []));
  }

  /** Whether the map of this owner may be on its way. Without an owner: whether an unknown map is on its way. */
  mayBring(owner: string | undefined, now: number): boolean {
    for (const { owners, until } of this.#pulls)
      if (now < until && (owners === "any" || (owner !== undefined && owners.includes(owner)))) return true;
    return false;
  }
}
