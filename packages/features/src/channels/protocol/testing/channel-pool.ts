/**
 * Channels of several nodes on a simulated network that loses packets and splits. Processes end at any point, pause, and start again.
 */
import { Rng } from "@hearsay/core";
import { type ChannelEvent, type ChannelSettings, Channels } from "../channels.ts";

export type Message = Extract<ChannelEvent, { type: "channel-message" }>;

export interface Node {
  readonly name: string;
  machine: Channels;
  generation: number;
  isUp: boolean;
  side: number;
  /** Until then the process does nothing, and its packets wait: ms. */
  pausedUntil: number;
  /** Members that this one cannot reach, although it holds them for alive. */
  readonly mute: Set<Node>;
  readonly received: Message[];
  readonly published: Set<number>;
  readonly timedOut: Set<number>;
  isReady: boolean;
}

export interface PoolOptions extends Partial<ChannelSettings> {
  /** Share of packets lost: 0 … 1. */
  readonly loss?: number;
  readonly seed?: number;
  /** A packet takes from 1 ms to this time. Default 1. */
  readonly latencyMs?: number;
  /** Whether the channels cover several zones, and so use handshakes. All nodes are in one zone, and the last one is its bridge. */
  readonly isWide?: boolean;
}

interface Packet {
  readonly from: Node;
  readonly to: Node;
  readonly bytes: Uint8Array;
  readonly at: number;
}

export class Pool {
  readonly nodes: Node[];
  now = 0;
  packets = 0;
  largest = 0;
  readonly #rng: Rng;
  readonly #loss: number;
  readonly #settings: Partial<ChannelSettings>;
  readonly #latencyMs: number;
  readonly #isWide: boolean;
  #transit: Packet[] = [];

  constructor(count: number, { loss = 0, seed = 1, latencyMs = 1, isWide = false, ...settings }: PoolOptions = {}) {
    this.#rng = new Rng(seed);
    this.#loss = loss;
    this.#latencyMs = latencyMs;
    this.#settings = settings;
    this.#isWide = isWide;
    const names = Array.from({ length: count }, (_, i) => `n${String(i).padStart(3, "0")}${isWide ? ".zone" : ""}`);
    this.nodes = names.map((name) => {
      const node = {
        name,
        generation: 0,
        isUp: false,
        side: 0,
        pausedUntil: 0,
        mute: new Set(),
        received: [],
        published: new Set<number>(),
        timedOut: new Set<number>(),
        isReady: false,
      };
      return node as unknown as Node;
    });
    for (const node of this.nodes) this.start(node);
  }

  start(node: Node): void {
    node.generation++;
    node.isUp = true;
    node.isReady = false;
    node.pausedUntil = 0;
    node.published.clear();
    const isAlive = (name: string) => this.nodes.some((other) => other.name === name && this.#connected(node, other));
    const living = () =>
      this.nodes.filter((other) => other !== node && this.#connected(node, other)).map(({ name }) => name);
    const rng = this.#rng.fork(`${node.name} ${node.generation}`);
    const scope = this.#isWide ? { others: { bridges: () => [] } } : { isListed: () => true };
    node.machine = new Channels(
      { name: node.name, living, isAlive, ...scope },
      rng,
      node.generation,
      1300,
      this.#settings,
    );
    if (this.#isWide && node === this.nodes.at(-1)) node.machine.setBridge(true, this.now);
    for (const other of this.nodes) {
      if (other !== node && this.#connected(node, other))
        other.machine?.onPeer(node.name, this.now, node.generation > 1 ? node : undefined);
    }
  }

  stop(node: Node): void {
    node.isUp = false;
    for (const other of this.nodes) if (other.isUp) other.machine.onPeerGone(node.name, false, this.now);
  }

  /** Ends a process after it has sent this number of the packets that are due. */
  kill(node: Node, packets: number): void {
    for (let i = 0; i < packets && this.#sendOne(node); i++);
    this.stop(node);
  }

  /** Puts these nodes on one side of a partition, and the others on the other side. */
  split(...side: Node[]): void {
    const before = new Map(
      this.nodes.map((node) => [node, this.nodes.filter((other) => this.#connected(node, other))]),
    );
    for (const node of this.nodes) node.side = side.includes(node) ? 1 : 0;
    for (const node of this.nodes.filter(({ isUp }) => isUp)) {
      for (const other of this.nodes) {
        if (other === node) continue;
        const was = before.get(node)!.includes(other);
        if (was && !this.#connected(node, other)) node.machine.onPeerGone(other.name, false, this.now);
        if (!was && this.#connected(node, other)) node.machine.onPeer(other.name, this.now, other);
      }
    }
  }

  run(ms: number): void {
    for (const end = this.now + ms; this.now < end; this.now++) {
      const running = this.nodes.filter(({ isUp, pausedUntil }) => isUp && pausedUntil <= this.now);
      // After a pause, timers fire before the packets that have arrived are read.
      for (const node of running) if (node.pausedUntil === this.now) this.#drive(node);
      const arrived = this.#transit.filter(({ to, at }) => at <= this.now && to.pausedUntil <= this.now);
      this.#transit = this.#transit.filter(({ to, at }) => at > this.now || to.pausedUntil > this.now);
      for (const { from, to, bytes } of arrived) if (to.isUp) to.machine.handlePacket(from.name, bytes, this.now);
      for (const node of running) this.#drive(node);
    }
  }

  /** Sends the next packet of a node. Returns false if there is none. */
  #sendOne(node: Node): boolean {
    const packet = node.machine.pollPacket();
    if (!packet) return false;
    this.packets++;
    const to = this.nodes.find(({ name }) => name === packet.to)!;
    this.largest = Math.max(this.largest, packet.bytes.length);
    if (!this.#connected(node, to) || node.mute.has(to) || this.#rng.float() < this.#loss) return true;
    const at = this.now + 1 + (this.#latencyMs > 1 ? this.#rng.below(this.#latencyMs) : 0);
    this.#transit.push({ from: node, to, bytes: packet.bytes, at });
    return true;
  }

  #drive(node: Node): void {
    const { machine } = node;
    if (machine.nextDeadline() <= this.now) machine.handleTimeout(this.now);
    while (this.#sendOne(node));
    // A deadline that stays due would keep a real process busy.
    if (machine.nextDeadline() <= this.now) machine.handleTimeout(this.now);
    if (machine.nextDeadline() <= this.now) throw new Error(`${node.name} is busy at ${this.now}`);
    for (let event = machine.pollEvent(); event; event = machine.pollEvent()) {
      if (event.type === "channel-message") node.received.push(event);
      else if (event.type === "channel-published") node.published.add(event.id);
      else if (event.type === "channel-timeout") node.timedOut.add(event.id);
      else if (event.type === "channel-ready") node.isReady = true;
    }
  }

  #connected(a: Node, b: Node): boolean {
    return a.isUp && b.isUp && a.side === b.side;
  }
}

export const value = (text: string) => new TextEncoder().encode(text);
export const texts = ({ received }: Node, from?: Node) =>
  received
    .filter((message) => !from || message.from === from.name)
    .map((message) => new TextDecoder().decode(message.value));
