/** A pool in zones with a slow network between them, and the bytes that members of different zones send to each other. */
import { MessageType, type SwimConfig } from "@hearsay/core";
import { ExtendedPool } from "@hearsay/sim/pools/extended-pool";
import type { Steps } from "@hearsay/sim/report/experiment";
import { ObjectPacket } from "@hearsay/sim/world/object-codec";

/** One-way delay within a zone: ms. */
const nearMs = 0.5;

export interface ZonedPoolOptions {
  readonly seed: number;
  readonly zones: number;
  /** Members of each zone. */
  readonly members: number;
  /** One-way delay between zones: ms. */
  readonly latencyMs: number;
  /** Share of all packets that are lost. */
  readonly loss: number;
  /** Whether members have the tag `zone`. */
  readonly isTagged: boolean;
  readonly config?: Partial<SwimConfig>;
}

export class ZonedPool {
  /** Bytes sent between zones so far. */
  betweenBytes = 0;
  /** The part of these bytes that is in user messages of packets: no probes, membership news or push/pull. */
  userBytes = 0;
  readonly pool: ExtendedPool;
  readonly #options: ZonedPoolOptions;

  constructor(options: ZonedPoolOptions) {
    this.#options = options;
    const { seed, zones, latencyMs, loss, config = {} } = options;
    const add = (_at: number, from: number, to: number, bytes: number) => {
      if (to >= 0 && this.zoneOf(from) !== this.zoneOf(to)) this.betweenBytes += bytes;
    };
    const places = Array.from({ length: zones }, (_, i) => i);
    const medianMs = places.map((a) => places.map((b) => (a === b ? nearMs : latencyMs)));
    this.pool = new ExtendedPool({
      seed,
      config,
      size: this.size,
      fidelity: "objects",
      traffic: { packet: add, stream: add },
      zoneOf: (index) => this.zoneOf(index),
      network: { latency: { kind: "zones", medianMs, sigma: 0.1 }, loss },
    });
    this.pool.world.onRoute = (from, to, packet) => {
      if (this.zoneOf(from) === this.zoneOf(to) || !(packet instanceof ObjectPacket)) return;
      for (const message of packet.messages)
        if (message.type === MessageType.user) this.userBytes += message.payload.length;
    };
  }

  get size(): number {
    return this.#options.zones * this.#options.members;
  }

  zoneOf(index: number): number {
    return index % this.#options.zones;
  }

  /** Starts all members, which know each other. */
  *start(): Steps {
    const { isTagged } = this.#options;
    const options = Array.from({ length: this.size }, (_, i) =>
      isTagged ? { tags: { zone: `zone-${this.zoneOf(i)}` } } : {},
    );
    for (const _ of this.pool.converge(options)) yield 0;
  }

  /** Bytes between zones while the run goes on. */
  *bytesIn(run: Steps<unknown>): Steps<number> {
    const before = this.betweenBytes;
    yield* run;
    return this.betweenBytes - before;
  }
}
