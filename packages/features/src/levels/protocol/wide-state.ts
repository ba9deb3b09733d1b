/**
 * Shared keys and counters of all zones, or of those of a region. Every member with levels that uses them has this second instance of
 * replicated state. Its peers are those of `Links`, so anti-entropy and gossip reach all of these zones. Members write as `name.zone`.
 */
import { counterMessageType, type Rng, stateMessageType, streamPushType, wideRefusalType } from "@hearsay/core";
import { Capability } from "@hearsay/mesh/capabilities";
import { type CapablePeer, CapablePeers } from "@hearsay/mesh/capable-peers";
import type { ExtendedSerf } from "@hearsay/mesh/extended-serf";
import { Handoff } from "@hearsay/mesh/handoff";
import type { CounterInstances } from "../../counters/protocol/counter-instances.ts";
import { CounterSync } from "../../counters/protocol/counter-sync.ts";
import { CounterTable } from "../../counters/protocol/counter-table.ts";
import { EndingCounters } from "../../counters/protocol/ending-counters.ts";
import { ReplicatedState } from "../../state/protocol/replicated-state.ts";
import type { StateEvent } from "../../state/protocol/types.ts";
import type { LinkProtocol, Links } from "./links.ts";
import type { WideScope } from "./types.ts";

/** First bytes of the messages. */
export const wideStateTypes: readonly number[] = [
  stateMessageType,
  counterMessageType,
  streamPushType,
  wideRefusalType,
];
/** Time without a request of a leaving member after which a leaving bridge takes its own handover for complete: ms. */
const quietMs = 250;

/** Smallest packet of the two machines: bytes. */
const leastPacketBytes = 512;

export interface WideStateOptions {
  /** Name of this node in the upper pool. */
  readonly name: string;
  readonly links: Links;
  readonly scope: WideScope;
  /** The machine of the zone. Settings, generations and the wall clock are taken from it. */
  readonly lower: ExtendedSerf;
  readonly rng: Rng;
  onEvent(event: StateEvent): void;
  /** A bridge of this zone, but this node. Undefined: none is known. */
  bridge(): string | undefined;
  /** Whether other zones can be reached. */
  hasOtherZones(): boolean;
}

export class WideState implements LinkProtocol {
  readonly state: ReplicatedState;
  readonly counters: CounterTable;
  readonly #ending: EndingCounters;
  readonly #sync: CounterSync;
  readonly #options: WideStateOptions;
  readonly #buffer: Uint8Array;
  /** Open streams of `state`, by their number there. */
  readonly #streams = new Map<number, { readonly to: string; readonly timeoutMs: number }>();
  #handoff: Handoff | undefined;
  /** Members that have refused the data of this node, because they leave, too. */
  readonly #leaving = new Set<string>();
  /** When a member of this zone has last handed over its data to this bridge: ms. */
  #servedAt = Number.NEGATIVE_INFINITY;
  /** This bridge has got data since it began to hand over its own. */
  #hasMore = false;
  /** The handover is over, so no other member may rely on this node. */
  #isGone = false;
  /** Announced by the members that take part. */
  readonly #letter: string;

  constructor(options: WideStateOptions, now: number) {
    const { name, links, scope, lower } = options;
    const rng = options.rng.fork(`wide-state ${scope}`);
    this.#options = options;
    this.#letter = scope === "all" ? Capability.wideState : Capability.regionState;
    const maxPacketBytes = Math.max(leastPacketBytes, Math.min(lower.state.config.maxPacketBytes, links.maxBytes));
    this.#buffer = new Uint8Array(maxPacketBytes);
    this.state = new ReplicatedState({
      name,
      generation: lower.state.inspect().generation,
      rng,
      config: { ...lower.state.config, maxPacketBytes, heartbeatIntervalMs: 0, flow: undefined },
      zone: links.zone,
      hasOwners: false,
    });
    const { counters } = lower;
    this.counters = new CounterTable({
      writer: name,
      counterGeneration: counters.generation(counters.ownId)!.number!,
      ...counters.limits,
    });
    // All members that take part drop deleted and expired counters, so no member is an old one here.
    this.#ending = new EndingCounters(this.counters, this.state, new CapablePeers());
    this.#ending.setTime(now);
    this.#sync = new CounterSync(this.counters, rng.fork("counters"), now, { maxPacketBytes }, undefined, links.zone);
    this.state.start(now, lower.state.wallAt(now));
  }

  /** The counters by name, without deleted and expired ones. */
  get counterInstances(): CounterInstances {
    return this.#ending.instances;
  }

  // Commands; the errors are those of the same methods of `ExtendedSerf`

  setShared(key: string, value: Uint8Array, now: number, ttlMs?: number): void {
    this.#run(now, () => this.state.setShared(key, value, now, ttlMs));
  }

  deleteShared(key: string, now: number): boolean {
    return this.#run(now, () => this.state.deleteShared(key, now));
  }

  /** See `ReplicatedState.restoreShared`. To be called after `setWallClock`, whose time it uses. */
  restoreShared(snapshot: Uint8Array, now: number): number {
    return this.state.restoreShared(snapshot, now);
  }

  addTo(counter: string, amount: number, now: number, ttlMs?: number): void {
    this.#run(now, () => this.#ending.add(counter, amount, ttlMs));
  }

  deleteCounter(counter: string, now: number): boolean {
    return this.#run(now, () => this.#ending.delete(counter));
  }

  /** Sets the wall clock until the next call of another method, which takes over that of the zone's machine. */
  setWallClock(wallMs: number, now: number): void {
    this.state.setWallClock(wallMs, now);
  }

  /**
   * Begins to hand over the data of this node, which leaves, to a member that stays. If the whole zone leaves, its members hand over to a
   * bridge, and the bridges to other zones.
   */
  beginLeaving(now: number): void {
    if (this.#handoff || !(this.state.holdsAnything || !this.counters.isEmpty)) return;
    this.#handOff(now);
  }

  /** What became of the data of this node after `beginLeaving`. "lost": no other member could take it. */
  handover(now: number): "running" | "done" | "lost" {
    const handoff = this.#handoff;
    if (handoff === undefined || this.#isGone) {
      this.endHandover();
      return "done";
    }
    if (!this.#run(now, () => handoff.isOver(now)) || now - this.#servedAt < quietMs) return "running";
    if (handoff.isDone && this.#hasMore) this.#handOff(now);
    // Without a bridge, this node may become one.
    const waits = !handoff.isDone && !this.#options.links.isBridge && this.#options.hasOtherZones();
    if (waits || this.#handoff !== handoff) return "running";
    this.endHandover();
    return handoff.isDone ? "done" : "lost";
  }

  /** From now on this node confirms nothing, because it will not hand over what it gets. */
  endHandover(): void {
    this.#isGone = true;
    this.state.beginLeaving();
    this.#sync.beginLeaving();
  }

  #handOff(now: number): void {
    this.#hasMore = false;
    const handoff = new Handoff(this.state, this.#sync, () => this.#receivers());
    this.#handoff = handoff;
    this.#run(now, () => handoff.start(now));
  }

  // Input

  onPeer(name: string, now: number): void {
    const { links } = this.#options;
    const peer = links.peers.find(name);
    this.#run(now, () => {
      if (peer?.can.includes(this.#letter)) this.state.setPeer(name, peer.endpoint, peer.alive ? "alive" : "dead", now);
      else this.state.removePeer(name);
      this.#sync.setPeers(links.peers.living(this.#letter));
    });
    // Only in the own zone: bridges of other zones leave the upper pool while they live on.
    if (peer === undefined && links.zone.has(name)) this.counters.compact(name);
  }

  onMessage({ name, endpoint }: CapablePeer, message: Uint8Array, now: number): void {
    const isAnswered = this.#serve(name, now, (serves) => {
      if (message[0] === wideRefusalType) {
        if (this.#handoff) this.#leaving.add(name);
        return true;
      }
      this.#handoff?.onAnswer(name, now);
      if (message[0] === stateMessageType) return this.state.handlePacket(endpoint, message, now, serves);
      if (message[0] !== counterMessageType) return true;
      if (!serves) return this.#sync.handlePacket(name, message);
      this.#sync.serve(name, message);
      return true;
    });
    if (!isAnswered) this.#options.links.send(name, Uint8Array.of(wideRefusalType));
  }

  onRequest({ name, endpoint }: CapablePeer, message: Uint8Array, now: number): Uint8Array | undefined {
    return this.#serve(name, now, (serves) => {
      if (message[0] === stateMessageType) return this.state.handleStreamRequest(endpoint, message, now, serves);
      if (message[0] === streamPushType) this.state.handleStreamPush(endpoint, message.subarray(1), now);
      return undefined;
    });
  }

  /** Handles a message. While this bridge leaves, it still takes the data of leaving members of its zone, and hands them over, too. */
  #serve<T>(name: string, now: number, handle: (serves: boolean) => T): T {
    const { links } = this.#options;
    const serves =
      this.#handoff !== undefined && !this.#isGone && links.isBridge && links.zone.has(name) && !links.isInUpper(name);
    if (!serves) return this.#run(now, () => handle(false));
    const before = this.#checksum;
    const result = this.#run(now, () => handle(true));
    this.#servedAt = now;
    if (this.#checksum !== before) this.#hasMore = true;
    return result;
  }

  get #checksum(): string {
    return `${this.state.roots[1]} ${this.counters.checksums().join(" ")}`;
  }

  onReply(id: number, message: Uint8Array | undefined, now: number): void {
    const stream = this.#streams.get(id);
    this.#streams.delete(id);
    // A push has no reply.
    if (stream === undefined) return;
    const { to, timeoutMs } = stream;
    const push = this.#run(now, () => {
      const bytes = message && this.state.handleStreamReply(id, message, now);
      // Ends the exchange also if the reply was malformed.
      this.state.handleStreamEnd(id);
      return bytes;
    });
    if (push === undefined) return;
    const last = new Uint8Array(1 + push.length);
    last[0] = streamPushType;
    last.set(push, 1);
    this.#options.links.request(this, 0, to, last, timeoutMs);
  }

  handleTimeout(now: number): void {
    this.#run(now, () => {
      this.#ending.sweep();
      this.state.handleTimeout(now);
      if (!this.counters.isEmpty && now >= this.#sync.nextDeadline()) this.#sync.handleTimeout(now);
      if (this.#handoff && now >= this.#handoff.nextDeadline()) this.#handoff.handleTimeout(now);
    });
  }

  nextDeadline(): number {
    return Math.min(
      this.state.nextDeadline(),
      // Peers with counters will contact this node.
      this.counters.isEmpty ? Number.POSITIVE_INFINITY : this.#sync.nextDeadline(),
      this.#handoff?.nextDeadline() ?? Number.POSITIVE_INFINITY,
    );
  }

  /** Number of drops by machine and reason, without zeros. */
  drops(): Record<string, number> {
    const { gap, full, own, malformed, unsent } = this.#sync.stats;
    const counts = [
      ...Array.from(this.state.counters.drops, ([reason, count]) => [`state: ${reason}`, count] as const),
      ...Object.entries({ gap, full, own, malformed, unsent }).map(
        ([reason, n]) => [`counters: ${reason}`, n] as const,
      ),
    ];
    return Object.fromEntries(counts.filter(([, count]) => count > 0));
  }

  /** Runs a call of the machines, then sends their messages and reports their events. */
  #run<T>(now: number, call: () => T): T {
    this.#ending.setTime(now);
    const wallMs = this.#options.lower.state.wallAt(now);
    // Both clocks are rounded.
    if (Math.abs(wallMs - this.state.wallAt(now)) > 1) this.state.setWallClock(wallMs, now);
    const result = call();
    this.#send();
    for (let event = this.state.pollEvent(); event; event = this.state.pollEvent()) this.#options.onEvent(event);
    return result;
  }

  #send(): void {
    const { links } = this.#options;
    const out = { buffer: this.#buffer, length: 0, to: { address: "", port: 0 } };
    while (this.state.pollTransmit(out)) links.send(out.to.address, out.buffer.subarray(0, out.length));
    for (let packet = this.#sync.pollTransmit(); packet; packet = this.#sync.pollTransmit())
      links.send(packet.to, packet.bytes);
    for (let stream = this.state.pollStream(); stream; stream = this.state.pollStream()) {
      const { id, to, timeoutMs } = stream;
      const payload = this.state.streamPayload(id);
      this.#streams.set(id, { to: to.address, timeoutMs });
      if (payload && links.request(this, id, to.address, payload, timeoutMs)) continue;
      this.#streams.delete(id);
      this.state.handleStreamEnd(id);
    }
  }

  /**
   * Members that can take over the data of this node. A bridge first tries other zones, because its own may leave as a whole. Another
   * member first tries a bridge.
   */
  #receivers(): readonly CapablePeer[] {
    const { links, bridge } = this.#options;
    const living = links.peers.living(this.#letter).filter((name) => !this.#leaving.has(name));
    const first = bridge();
    const isFirst = (name: string) => name === first || !links.zone.has(name);
    const staying = living.filter((name) => isFirst(name) || links.isStaying(name));
    const sorted = [...staying.filter(isFirst), ...staying.filter((name) => !isFirst(name))];
    return sorted.map((name) => links.peers.find(name)!);
  }
}
