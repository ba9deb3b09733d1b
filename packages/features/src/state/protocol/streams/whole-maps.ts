/**
 * The open streams that may bring signed maps. A proof covers a whole map, so such a map cannot travel in parts, and may occupy a thin
 * link for minutes. Its receiver therefore pulls it, and asks at most one further peer meanwhile.
 */
import type { Endpoint } from "@hearsay/core";
import { addressOf, type Peers } from "../model/peers.ts";
import type { OnReply, StreamRequests } from "./stream-requests.ts";

/** Time for a stream to show its first progress, before another peer is asked: ms. */
const firstProgressTimeoutMs = 3000;
/** After this time a second peer is asked, because the thin link may be the first peer's: ms. */
const secondSourceMs = 10_000;

/** "any": a repair does not know which map exceeds its parts. */
type Owners = readonly string[] | "any";

interface Pull {
  readonly to: Endpoint;
  readonly since: number;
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
    const pull = { to, since: now, owners, until: now + firstProgressTimeoutMs };
    if (this.#peers.takesProofs(to)) this.#pulls.add(pull);
    const onEnd: OnReply = (reply, hasConnected) => {
      this.#pulls.delete(pull);
      onReply(reply, hasConnected);
    };
    this.#streams.send(to, bytes, now, onEnd, () => {
      pull.until = Number.POSITIVE_INFINITY;
      onProgress?.();
    });
  }

  /** The owners whose maps are known to be on their way. */
  arriving(now: number): string[] {
    return [...this.#pulls].flatMap(({ owners, until }) => (owners !== "any" && now < until ? owners : []));
  }

  /** Whether an unknown map may be on its way. */
  mayBringAny(now: number): boolean {
    return [...this.#pulls].some(({ owners, until }) => owners === "any" && now < until);
  }

  /**
   * Whether to ask this peer for an owner's map. A silent stream can recover, so it counts as one of the two sources. Beside a stream
   * that makes progress, one of the two is the owner.
   */
  mayPull(owner: string, from: Endpoint, now: number): boolean {
    const [first, second] = [...this.#pulls].filter(({ owners }) => owners === "any" || owners.includes(owner));
    if (second) return false;
    if (first === undefined || now >= first.until) return true;
    const home = this.#peers.find(owner)?.endpoint;
    if (home === undefined || now < first.since + secondSourceMs) return false;
    const isOwner = (peer: Endpoint) => addressOf(peer) === addressOf(home);
    return isOwner(from) !== isOwner(first.to);
  }
}
