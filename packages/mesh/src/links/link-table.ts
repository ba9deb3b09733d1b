/** The estimates of a node's links: the path to each peer that has exchanged data, and the node's own link, which all paths share. */
import { type Endpoint, formatEndpoint, type Lateness, setNewest } from "@hearsay/core";
import { nearMs, PeerLink } from "./peer-link.ts";
import { Speed, slowMs } from "./speed.ts";

/** Most peers with an estimate: twice the limit of a node's connections. */
const maxPeers = 1024;
/** Probes alone add no estimate beyond this number of peers, and none before the node has sent data. */
const maxProbedPeers = 64;
/** The latest probes of this many peers describe this node's link. One slow peer is a minority among them. */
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

  forget(peer: Endpoint): void {
    this.#peers.delete(formatEndpoint(peer));
    this.#probes.delete(formatEndpoint(peer));
  }

  /** @param quickestMs of all probes of this member; 0 if none has counted */
  onProbe(peer: Endpoint, ms: number, quickestMs: number, now: number): void {
    if (quickestMs === 0) return;
    const address = formatEndpoint(peer);
    const hasRoom = this.#peers.size > 0 && this.#peers.size < maxProbedPeers;
    const link = hasRoom ? this.to(peer) : this.#peers.get(address);
    // The first probe of a new link may have met a queue.
    link?.onRoundTrip(link.isProbed ? ms : quickestMs, now);
    if (link) link.isProbed = true;
    const roundTripMs = link?.roundTripMs ?? quickestMs;
    const delayMs = Math.max(0, ms - roundTripMs - 3 * this.#lateness.usualMs(now));
    setNewest(this.#probes, address, { roundTripMs, delayMs }, keptProbes);
    const delays = Array.from(this.#probes.values(), (probe) => probe.delayMs).sort((a, b) => a - b);
    this.queueMs = delays[(delays.length - 1) >> 1]!;
  }
}
