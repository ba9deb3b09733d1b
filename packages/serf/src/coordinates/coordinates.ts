/**
 * The network coordinates of this node and of the members it has probed. Acks carry them, and each answered probe updates them.
 */
import type { Rng } from "@hearsay/core";
import type { Coordinate } from "./coordinate.ts";
import { decodeCoordinate, encodeCoordinate } from "./coordinate-codec.ts";
import { LatencyFilter, Vivaldi } from "./vivaldi.ts";

interface Peer {
  /** The coordinate in its latest ack. */
  coordinate: Coordinate;
  readonly latencies: LatencyFilter;
}

export class Coordinates {
  readonly #self: string;
  readonly #vivaldi: Vivaldi;
  /** Bounded by the member table: only members are probed, and `forget` removes erased ones. */
  readonly #peers = new Map<string, Peer>();
  /** This node's encoded coordinate; undefined after an update. */
  #payload: Uint8Array | undefined;

  constructor(self: string, rng: Rng) {
    this.#self = self;
    this.#vivaldi = new Vivaldi(rng);
  }

  get own(): Coordinate {
    return this.#vivaldi.coordinate;
  }

  get resets(): number {
    return this.#vivaldi.resets;
  }

  of(name: string): Coordinate | undefined {
    return name === this.#self ? this.own : this.#peers.get(name)?.coordinate;
  }

  /** This node's coordinate as ack payload. Shared: callers must not change it; updates create a new array. */
  payload(): Uint8Array {
    this.#payload ??= encodeCoordinate(this.own);
    return this.#payload;
  }

  /**
   * Handles the direct answer to a probe. "refused": the coordinate is invalid or the round-trip time is out of range; nothing
   * changes. "none": the ack carries no coordinate.
   */
  onPong(name: string, rttMs: number, payload: Uint8Array | null): "taken" | "refused" | "none" {
    if (payload === null || payload.length === 0) return "none";
    const coordinate = decodeCoordinate(payload);
    if (!coordinate) return "refused";
    const peer = this.#peers.get(name);
    const latencies = peer?.latencies ?? new LatencyFilter();
    if (!this.#vivaldi.update(latencies, coordinate, rttMs / 1000)) return "refused";
    this.#payload = undefined;
    if (peer) peer.coordinate = coordinate;
    else this.#peers.set(name, { coordinate, latencies });
    return "taken";
  }

  /** Forgets the coordinate and the latencies of an erased member. */
  forget(name: string): void {
    this.#peers.delete(name);
  }
}
