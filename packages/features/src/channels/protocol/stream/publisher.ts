/**
 * The sending end of a stream: sends the messages that this node publishes in a channel to its subscribers. A subscriber with a connection gets them as runs of
 * records, as fast as the connection takes them, and confirms each run.
 */

import type { DataPackets } from "../model/packets.ts";
import type { SenderLog } from "../model/sender-log.ts";
import type { Senders } from "../model/senders.ts";
import type { ChannelContext, RepairTriggers } from "../model/types.ts";
import type { Zones } from "../model/zones.ts";
import { generationAbove, type Position } from "../peers/messages.ts";
import { frameBytes } from "../peers/transport.ts";
import type { Reports } from "../subscribers/reports.ts";
import { isDirect, type Subscribers } from "../subscribers/subscribers.ts";
import type { SendWindow } from "./send-window.ts";

/** A large group is asked for its positions this many times in each window, so that the window need not wait for the answers. */
const pollsPerWindow = 4;
/** A subscriber that has confirmed a run within this time need not confirm the next one, if a near subscriber does: ms. */
const recentMs = 200;
/** A subscriber is near if it has confirmed its last run within this time: ms. */
const nearMs = 10;

interface PublisherParts {
  readonly senders: Senders;
  readonly subscribers: Subscribers;
  readonly sendWindow: SendWindow;
  readonly packets: DataPackets;
  readonly reports: Reports;
  readonly zones: Zones;
  repair(): RepairTriggers;
}

export class Publisher {
  readonly #context: ChannelContext;
  readonly #parts: PublisherParts;
  /** Index of the last record when a large group was last asked. */
  #polled = 0;

  constructor(context: ChannelContext, parts: PublisherParts) {
    this.#context = context;
    this.#parts = parts;
  }

  get #own(): SenderLog {
    return this.#parts.senders.own;
  }

  /**
   * Sends the messages that are still collected. Comes before each report of this node's position: subscribers wait for all
   * messages that they know of, even if this process ends before it has sent them.
   */
  flush(now: number): void {
    const { sendWindow, subscribers, packets, zones, repair } = this.#parts;
    const { transport } = this.#context;
    const own = this.#own;
    const { unsentFrom } = sendWindow;
    if (unsentFrom > own.last) return;
    sendWindow.onSent();
    const { living } = subscribers;
    const isSmall = isDirect(living);
    const streamed = isSmall ? living.filter((name) => transport.reaches(name)) : [];
    this.#stream(streamed, now);
    if (streamed.length === living.length && !this.#context.others) {
      if (living.length > 0) repair().onSent(now);
      return;
    }
    const others = isSmall ? living.filter((name) => !streamed.includes(name)) : living;
    const runs = transport.hasConnections
      ? []
      : packets.write(own, unsentFrom, own.last, Number.POSITIVE_INFINITY, now);
    for (let from = Math.max(unsentFrom, own.first); transport.hasConnections && from <= own.last; ) {
      runs.push(packets.run(own, from, own.last, frameBytes, now)!);
      from += runs.at(-1)!.records.length;
    }
    subscribers.send(runs, others);
    for (const name of others) {
      repair().onSentIndirectly(name, now);
      sendWindow.receiver(name).sent = own.last;
    }
    for (const [i, packet] of runs.entries()) zones.send({ ...packet, reply: i === runs.length - 1 }, now);
    repair().onSent(now);
    // Packets can be lost without a sign.
    if (isSmall || !transport.hasConnections) repair().onEvidence(now);
    if (isSmall || this.#shareAfter(this.#polled) * pollsPerWindow < 1) return;
    this.#polled = own.last;
    this.poll(living);
  }

  /** The subscriber that should confirm the last run is slow, so the others are asked. */
  pollQuiet(now: number): void {
    const { sendWindow, subscribers } = this.#parts;
    sendWindow.quietUntil = Number.POSITIVE_INFINITY;
    const last = this.#parts.packets.run(this.#own, this.#own.last, this.#own.last, frameBytes, now);
    if (!last || !isDirect(subscribers.living)) return;
    // The last record is repeated, because a report of positions that crosses later runs would have these sent again.
    const quiet = sendWindow.lagging(subscribers.living).slice(1);
    const reached = quiet.filter((name) => sendWindow.receiver(name).sent === last.index);
    this.#context.transport.sendRun(reached, last);
  }

  /** Asks subscribers which of this node's messages they hold. */
  poll(names: readonly string[]): void {
    for (const name of names) this.#parts.reports.send(name, [this.#own.position], { reply: true });
  }

  /** A new subscriber needs the records after this index. */
  begin(name: string, index: number, now: number): void {
    const { sendWindow, repair } = this.#parts;
    if (this.#own.last === 0) return;
    sendWindow.receiver(name).sent = index;
    if (this.streamsTo(name) && this.#context.transport.reaches(name)) this.#stream([name], now);
    else repair().onUnsent(name, index, now);
    // It may continue at an earlier position.
    this.poll([name]);
    repair().onSent(now);
  }

  /** Handles a member's report of this node's messages that it holds. */
  onPosition(from: string, position: Position, subscribed: boolean, now: number): void {
    const { senders, sendWindow, repair } = this.#parts;
    const { own } = senders;
    const { generation, last } = position;
    if (generation > own.generation || (generation === own.generation && last > own.last)) {
      // An earlier process had a later clock, or records were forged. Subscribers would take this process's messages for old ones.
      senders.obtain(this.#context.name).renumber(generationAbove(generation, own.generation));
      sendWindow.forgetAll();
      repair().onSent(now);
      repair().onEvidence(now);
    } else if (subscribed) this.#onHeld(from, position);
  }

  /** Returns false if the position is in the messages of another process. */
  #onHeld(from: string, { generation, last }: Pick<Position, "generation" | "last">): boolean {
    if (generation !== this.#own.generation) return false;
    const { subscribers, sendWindow } = this.#parts;
    if (subscribers.has(from)) sendWindow.onHeld(from, last);
    if (!this.#context.others) sendWindow.confirm(last);
    return true;
  }

  /** A subscriber has confirmed a run. */
  onAck(name: string, ack: Pick<Position, "generation" | "last">, now: number): void {
    if (!this.#parts.subscribers.has(name) || !this.#onHeld(name, ack)) return;
    const receiver = this.#parts.sendWindow.receiver(name);
    receiver.ackedAt = now;
    if (receiver.sent + 1 >= this.#parts.sendWindow.unsentFrom) return;
    if (this.streamsTo(name)) this.#stream([name], now);
    else this.#parts.repair().onUnsent(name, receiver.held, now);
  }

  /** Continues the stream to a subscriber, as far as its connection takes runs. */
  resume(name: string, now: number): void {
    if (this.streamsTo(name) && this.#context.transport.reaches(name)) this.#stream([name], now);
  }

  /** In a sequence of short runs, the first subscriber confirms each run, and the others confirm only some. */
  #mayBeQuiet(name: string, first: string, now: number): boolean {
    const { sendWindow } = this.#parts;
    const { held, ackedAt } = sendWindow.receiver(name);
    const leader = sendWindow.receiver(first);
    const delayMs = leader.held < leader.sent ? now - leader.ackedAt : leader.ackedAt - leader.sentAt;
    const isRecent = now - ackedAt < recentMs && delayMs < nearMs;
    return isRecent && !sendWindow.needsAll && this.#shareAfter(held) * pollsPerWindow < 1;
  }

  /** The share of the window that the records after this index take. */
  #shareAfter(index: number): number {
    const { maxMessages, maxBytes } = this.#context.retention;
    return Math.max(this.#own.messagesAfter(index) / maxMessages, this.#own.bytesAfter(index) / maxBytes);
  }

  /** Whether a member gets this node's messages without a forwarder. */
  streamsTo(name: string): boolean {
    const { subscribers } = this.#parts;
    return isDirect(subscribers.living) && subscribers.has(name);
  }

  /** Sends these subscribers the records that they have not been sent. Subscribers at the same index share a frame. */
  #stream(names: readonly string[], now: number): void {
    const { sendWindow, packets } = this.#parts;
    const { transport } = this.#context;
    const own = this.#own;
    for (;;) {
      let sent = own.last;
      let targets: string[] = [];
      for (const name of names) {
        const at = sendWindow.receiver(name).sent;
        if (at > sent || at === own.last || transport.defers(name, this)) continue;
        if (at < sent) [sent, targets] = [at, []];
        targets.push(name);
      }
      const run = targets.length > 0 ? packets.run(own, sent + 1, own.last, frameBytes, now) : undefined;
      if (!run) return;
      const asked: string[] = [];
      const quiet: string[] = [];
      for (const name of targets)
        (asked.length > 0 && this.#mayBeQuiet(name, asked[0]!, now) ? quiet : asked).push(name);
      transport.sendRun(asked, run);
      if (quiet.length > 0) {
        transport.sendRun(quiet, { ...run, reply: false });
        sendWindow.quietUntil = now + 2 * nearMs;
      }
      for (const name of targets) {
        const receiver = sendWindow.receiver(name);
        receiver.sent = run.index + run.records.length - 1;
        receiver.sentAt = now;
      }
    }
  }
}
