/**
 * Heartbeats: each owner has a counter that it increments while it is alive, and every node that receives the counter
 * forwards it. This is not a failure detector: a detector reads the events (`heartbeat-watch.ts`).
 *
 * A heartbeat takes some seven bytes and is piggybacked on packets that are sent anyway. Every node that receives it
 * forwards it a few times, so it reaches most members: with k transmissions by each node it misses a share
 * s = e^(-k(1 - s)) of them, which is 20 % for 2, 6 % for 3 and 2 % for 4 (infect and die; Kermarrec, Massoulié,
 * Ganesh 2003).
 * That is enough, since the next heartbeat supersedes the last. The interval grows with the number of members, so that
 * the traffic of each node stays constant.
 *
 * A heartbeat implausibly far from the last one is refused. Otherwise one forged high value would suppress the owner's
 * real heartbeats until its counter had passed that value. If the next heartbeat continues from the refused one, the
 * last accepted one was wrong: it was forged, or dates from before this process was suspended.
 */
import { retransmitLimit } from "@hearsay/core";
import { encodeHeartbeat, type MessageBuilder } from "../codec/encode.ts";
import { ShortHeartbeatWriter } from "../codec/heartbeat-codec.ts";
import { type Heartbeat, Section, type ShortHeartbeat } from "../codec/messages.ts";
import { maxCounter, type StateConfig } from "../config/config.ts";
import type { NodeMaps } from "../maps/node-maps.ts";
import type { ProcessGeneration } from "../maps/process-generations.ts";
import type { Peers } from "../model/peers.ts";
import { HeartbeatQueue } from "./heartbeat-queue.ts";

/**
 * Minimum number of transmissions of a heartbeat by each node. One is not enough to spread it even in the smallest
 * pool, and with two it misses a fifth of the members.
 */
const minTransmissions = 3;
/**
 * Differences that the network may cause between heartbeats received over different paths: this many heartbeats, plus
 * the heartbeats of this many rounds.
 */
const slack = 16;
/**
 * Maximum number of heartbeats that an owner may send per interval of this node's own heartbeat. Members may see pools
 * of different sizes.
 */
const maxSpeedup = 4;

/**
 * Result of receiving a heartbeat. "news": it was accepted, forwarded and reported. "known": not above the last one, or
 * this node's own.
 */
export type HeartbeatOutcome = "news" | "known" | "beat-unknown" | "beat-ambiguous" | "beat-leap";

export class Heartbeats {
  readonly #config: StateConfig;
  readonly #maps: NodeMaps;
  readonly #peers: Peers;
  readonly #queue = new HeartbeatQueue();
  readonly #onUpdate: (heartbeat: Heartbeat) => void;
  #ownSent = Number.POSITIVE_INFINITY;
  /** Whether any member uses heartbeats. */
  areNeeded = true;
  /** Whether this node withholds its own heartbeat. */
  isPaused = false;

  constructor(config: StateConfig, maps: NodeMaps, peers: Peers, onUpdate: (heartbeat: Heartbeat) => void) {
    this.#config = config;
    this.#maps = maps;
    this.#peers = peers;
    this.#onUpdate = onUpdate;
  }

  /** Whether heartbeats are sent and accepted at present. */
  get isOn(): boolean {
    return this.areNeeded && this.#config.heartbeatIntervalMs > 0;
  }

  /**
   * Interval between increments of this node's heartbeat: ms, max(heartbeatIntervalMs, 1000 * other live members /
   * heartbeatBudgetPerSecond). So each node receives at most heartbeatBudgetPerSecond new heartbeats a second. 0 when
   * heartbeats are off.
   */
  get everyMs(): number {
    const { heartbeatIntervalMs, heartbeatBudgetPerSecond } = this.#config;
    return this.isOn ? Math.max(heartbeatIntervalMs, (1000 * this.#peers.aliveCount) / heartbeatBudgetPerSecond) : 0;
  }

  /**
   * Mean interval at which a member's heartbeats arrive: ms, `everyMs` and one and a half rounds. 0 when heartbeats are
   * off.
   */
  get heardMs(): number {
    const { gossipIntervalMs, syncIntervalMs, syncNodes } = this.#config;
    const roundMs = this.isGossiped ? gossipIntervalMs : syncIntervalMs / syncNodes;
    return this.isOn ? this.everyMs + 1.5 * roundMs : 0;
  }

  /** Transmissions of a heartbeat by each node: max(3, heartbeatMult * ceil(log10(n + 1))). */
  get transmissions(): number {
    const count = this.#peers.aliveCount + 1;
    return Math.max(minTransmissions, retransmitLimit(this.#config.heartbeatMult, count));
  }

  /** Heartbeats that wait to be sent, this node's included. */
  get waiting(): number {
    return this.#queue.length + (this.#ownSent < this.transmissions ? 1 : 0);
  }

  /** Whether heartbeats are also sent in packets of their own. Otherwise they are only piggybacked on rounds. */
  get isGossiped(): boolean {
    const { heartbeatSpread, gossipNodes } = this.#config;
    return heartbeatSpread === "gossip" && gossipNodes > 0;
  }

  /** Whether heartbeats are waiting for packets of their own. */
  get wantsGossip(): boolean {
    if (!this.isOn || !this.isGossiped || this.#peers.aliveCount === 0) return false;
    return !this.#queue.isEmpty || this.#ownSent < this.transmissions;
  }

  /** Increments this node's heartbeat. */
  heartbeat(): void {
    if (this.isPaused) return;
    const { own } = this.#maps;
    if (own.heartbeat < maxCounter) own.heartbeat++;
    this.#ownSent = 0;
  }

  takeShort({ hash, heartbeat }: ShortHeartbeat, now: number): HeartbeatOutcome {
    const processGeneration = this.#maps.generations.find(hash);
    if (processGeneration === "ambiguous") return "beat-ambiguous";
    return processGeneration === undefined ? "beat-unknown" : this.#take(processGeneration, heartbeat, now);
  }

  takeLong({ owner, generation, heartbeat }: Heartbeat, now: number): HeartbeatOutcome {
    const processGeneration = this.#maps.generations.of(owner);
    // A generation is learnt from deltas. Its heartbeats are ignored until then.
    return processGeneration?.generation === generation
      ? this.#take(processGeneration, heartbeat, now)
      : "beat-unknown";
  }

  /** Fills the remaining space with waiting heartbeats, this node's first, and counts each as sent once more. */
  fill(builder: MessageBuilder): void {
    if (!this.isOn) return;
    const limit = this.transmissions;
    const short = new ShortHeartbeatWriter(builder.remainingBytes);
    let left = this.#config.heartbeatsPerPacket;
    const add = (processGeneration: ProcessGeneration): boolean =>
      left > 0 && this.#add(processGeneration, short, builder) && left-- > 0;
    const own = this.#maps.generations.of(this.#maps.own.owner)!;
    if (this.#ownSent < limit && add(own)) this.#ownSent++;
    this.#queue.take(limit, add);
    if (short.count > 0) builder.add(Section.heartbeats, short.finish());
  }

  /** Adds a heartbeat in compact form, or with the full name if its hash is ambiguous. */
  #add(processGeneration: ProcessGeneration, short: ShortHeartbeatWriter, builder: MessageBuilder): boolean {
    const { map, generation, hash } = processGeneration;
    const { owner, heartbeat } = map;
    if (this.#maps.generations.find(hash) !== "ambiguous") return short.add(hash, heartbeat, builder.remainingBytes);
    const long = encodeHeartbeat({ owner, generation, heartbeat });
    return short.length + long.length <= builder.remainingBytes && builder.add(Section.heartbeats, long);
  }

  #take(processGeneration: ProcessGeneration, heartbeat: number, now: number): HeartbeatOutcome {
    const { map } = processGeneration;
    if (map === this.#maps.own || heartbeat === map.heartbeat) return "known";
    if (!this.#isPlausible(processGeneration, heartbeat, now)) {
      const continuesRefused =
        processGeneration.refusedHeartbeat > 0 &&
        heartbeat > processGeneration.refusedHeartbeat &&
        heartbeat <= processGeneration.refusedHeartbeat + this.#slack;
      processGeneration.refusedHeartbeat = heartbeat;
      if (!continuesRefused) return "beat-leap";
    } else if (heartbeat < map.heartbeat) return "known";
    map.heartbeat = heartbeat;
    processGeneration.heardAt = now;
    processGeneration.refusedHeartbeat = 0;
    this.#queue.add(processGeneration);
    this.#onUpdate({ owner: map.owner, generation: processGeneration.generation, heartbeat });
    return "news";
  }

  /** Whether the value is explained by the time since the last heartbeat and by different network paths. */
  #isPlausible({ map, heardAt }: ProcessGeneration, heartbeat: number, now: number): boolean {
    if (heartbeat < map.heartbeat) return heartbeat >= map.heartbeat - this.#slack;
    return heartbeat <= map.heartbeat + this.#slack + (maxSpeedup * (now - heardAt)) / this.everyMs;
  }

  /** Differences caused by different network paths: 16 heartbeats, plus the heartbeats of 16 rounds. */
  get #slack(): number {
    return slack * (1 + this.#config.syncIntervalMs / this.everyMs);
  }
}
