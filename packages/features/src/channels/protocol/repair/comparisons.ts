/**
 * Compares many channels with a member in one pass, after a member has failed, left, returned or lost its connection. Only the channels
 * whose checksums differ begin anti-entropy rounds.
 */
import { utf8Length } from "@hearsay/wire";
import { divide } from "../model/packets.ts";
import { callOverhead, type Reply } from "../peers/call-messages.ts";
import type { Calls } from "../peers/calls.ts";

/** Time in which the signs of one event are collected, and its last frames arrive: ms. */
const collectMs = 60;
/** Time in which a member without a connection replies, or its crash is known: ms. */
const probeMs = 1000;
/** Most bytes of a digest around the channel's name. */
const digestOverhead = 7;

interface ComparisonHost {
  /** Whether a member lives and takes calls. */
  takesCalls(name: string): boolean;
  checksum(channel: string, peer: string, sender: string): number;
  onDifference(channel: string, peer: string, now: number): void;
  /** The member has failed before it replied. */
  onUnanswered(channel: string, sender: string, now: number): void;
}

/** The comparison of one sender's positions with one member. */
interface Comparison {
  readonly peer: string;
  readonly sender: string;
  /** The channels of the next pass, which begins when no call is open. */
  readonly due: Set<string>;
  open: number;
}

export class Comparisons {
  nextDeadline = Number.POSITIVE_INFINITY;
  readonly #calls: Calls;
  readonly #packetBytes: number;
  readonly #host: ComparisonHost;
  readonly #all = new Map<string, Comparison>();
  readonly #probed = new Set<string>();

  constructor(calls: Calls, packetBytes: number, host: ComparisonHost) {
    this.#calls = calls;
    this.#packetBytes = packetBytes;
    this.#host = host;
  }

  /** Returns false if the member takes no calls. @param sender "" stands for all senders */
  add(channel: string, peer: string, sender: string, now: number): boolean {
    if (!this.#host.takesCalls(peer)) return false;
    const key = `${peer}\0${sender}`;
    const comparison = this.#all.get(key) ?? { peer, sender, due: new Set(), open: 0 };
    this.#all.set(key, comparison);
    comparison.due.add(channel);
    this.nextDeadline = Math.min(this.nextDeadline, now + collectMs);
    return true;
  }

  /** Defers the work after a lost connection until the member replies, fails or stays silent, so that a crash costs one pass. */
  afterProbe(peer: string, now: number, work: (now: number) => void): void {
    if (this.#probed.has(peer)) return;
    this.#probed.add(peer);
    const make = () => ({ type: "compare", sender: "", digests: [] }) as const;
    const done = (_: Reply | undefined, at: number) => {
      this.#probed.delete(peer);
      work(at);
    };
    if (this.#host.takesCalls(peer)) this.#calls.add(peer, { make, done, silenceTimeoutMs: probeMs }, now);
    else done(undefined, now);
  }

  handleTimeout(now: number): void {
    this.nextDeadline = Number.POSITIVE_INFINITY;
    for (const [key, comparison] of [...this.#all]) {
      const { due, sender, open } = comparison;
      if (open > 0) continue;
      if (due.size === 0) this.#all.delete(key);
      const space = this.#packetBytes - callOverhead - utf8Length(sender);
      const batches = divide(due, space, (channel) => utf8Length(channel) + digestOverhead);
      due.clear();
      for (const channels of batches) this.#call(comparison, channels, now);
    }
  }

  #call(comparison: Comparison, channels: readonly string[], now: number): void {
    const { peer, sender } = comparison;
    const host = this.#host;
    const digestOf = (channel: string) => [channel, host.checksum(channel, peer, sender)] as const;
    const make = () => ({ type: "compare", sender, digests: channels.map(digestOf) }) as const;
    const done = (reply: Reply | undefined, at: number) => {
      if (--comparison.open === 0) this.nextDeadline = Math.min(this.nextDeadline, at + collectMs);
      if (reply) for (const channel of reply.names) host.onDifference(channel, peer, at);
      else if (sender !== "") for (const channel of channels) host.onUnanswered(channel, sender, at);
    };
    comparison.open++;
    if (host.takesCalls(peer)) this.#calls.add(peer, { make, done }, now);
    else done(undefined, now);
  }
}
