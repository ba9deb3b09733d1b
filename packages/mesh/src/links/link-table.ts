/** The estimates of a node's links: the path to each peer that has exchanged data, and the node's own link, which all paths share. */
import { type Endpoint, formatEndpoint, type Lateness, setNewest } from "@hearsay/core";
import { nearMs, PeerLink, slowMs } from "./peer-link.ts";
import { Speed } from "./speed.ts";

/** Most peers with an estimate: twice the limit of a node's connections. */
const maxPeers = 1024;
/** The latest probes of this many peers describe the own link. One slow peer is a minority among them. */
const keptProbes = 5;

export class LinkTable {
  /** From this node to its distant and slow peers together. */
  readonly ownSpeed = new Speed();
  /** The time that packets wait on this node's link: ms. */
  queueMs = 0;
  readonly #lateness: Lateness;
  /** Both by address. */
  readonly #peers = new Map<string, PeerLink>();
  readonly #probes = new Map<string, { readonly roundTripMs: number; readonly delayMs: number }>();

  constructor(lateness: Lateness) {
    this.#lateness = lateness;
  }

  /** Whether the latest probes have all gone to distant peers. A peer without a round trip is then distant, too. */
  get isRemote(): boolean {
    return this.#probes.size > 0 && [...this.#probes.values()].every(({ roundTripMs }) => roundTripMs > nearMs);
  }

  get isOwnSlow(): boolean {
    return this.queueMs > slowMs;
  }

  to(peer: Endpoint): PeerLink {
    const address = formatEndpoint(peer);
    const link = this.#peers.get(address) ?? new PeerLink(this.#lateness);
    setNewest(this.#peers, address, link, maxPeers);
    return link;
  }

  /** @param roundTripMs the quickest of all probes of this member; 0 if none has counted */
  onProbe(peer: Endpoint, ms: number, roundTripMs: number, now: number): void {
    if (roundTripMs === 0) return;
    const address = formatEndpoint(peer);
    this.#peers.get(address)?.onProbe(roundTripMs);
    const delayMs = Math.max(0, ms - roundTripMs - 3 * this.#lateness.usualMs(now));
    setNewest(this.#probes, address, { roundTripMs, delayMs }, keptProbes);
    const delays = Array.from(this.#probes.values(), (probe) => probe.delayMs).sort((a, b) => a - b);
    this.queueMs = delays[(delays.length - 1) >> 1]!;
  }
}
