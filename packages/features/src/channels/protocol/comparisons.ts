/**
 * Anti-entropy of a channel: after each change, rounds with random subscribers at growing intervals. Messages that
 * arrive by connection are no such change: their sender asks the subscribers that do not confirm them, and the subscribers compare once.
 */
import { exchangesPerZone, ZonedPeers } from "@hearsay/core";
import type { Position, Positions } from "./messages.ts";
import type { Publications } from "./publications.ts";
import { isWithin, type Reports } from "./reports.ts";
import type { Senders } from "./senders.ts";
import { isDirect, type Subscribers } from "./subscribers.ts";
import { gapMs, type Subscription } from "./subscription.ts";
import type { Supply } from "./supply.ts";
import { type ChannelContext, isElsewhere } from "./types.ts";
import type { ZoneLink } from "./zone-link.ts";

/** Interval of comparisons after a change: ms. It doubles after each one. */
const firstCompareMs = 60;
const lastCompareMs = 5000;
/** Comparisons stop after this time without a difference: ms. It is longer than a suspicion, after which members return. */
const quietMs = 90_000;
/** Time after which a subscriber is asked that has not confirmed the frames of an open connection: ms. */
const askMs = 500;
/** Time from a frame to the comparison with all other subscribers: ms. By packets, which can be lost, it is made `checks` times. */
const checkMs = 2000;
const checks = 3;

/** The parts of the channel. */
interface Parts {
  readonly senders: Senders;
  readonly subscribers: Subscribers;
  readonly publications: Publications;
  readonly subscription: Subscription;
  readonly reports: Reports;
  readonly zones: ZoneLink;
  readonly supply: Supply;
  /** See `Outflow`. */
  readonly outflow: {
    flush(now: number): void;
    poll(names: readonly string[]): void;
    onPosition(from: string, position: Position, subscribed: boolean, now: number): void;
    resend(name: string, position: Position, isEarly: boolean, now: number): void;
  };
}

export class Comparisons {
  #roundAt = Number.POSITIVE_INFINITY;
  #checkAt = Number.POSITIVE_INFINITY;
  #checksLeft = 0;
  #intervalMs = firstCompareMs;
  #changedAt = Number.NEGATIVE_INFINITY;
  readonly #context: ChannelContext;
  readonly #parts: Parts;

  constructor(context: ChannelContext, parts: Parts) {
    this.#context = context;
    this.#parts = parts;
  }

  get nextAt(): number {
    return Math.min(this.#roundAt, this.#checkAt);
  }

  onChange(now: number): void {
    this.#changedAt = now;
    this.#soon(firstCompareMs, now);
  }

  /** This node has sent its messages as frames. */
  onStream(now: number): void {
    const isOpen = this.#parts.subscribers.living.every((name) => this.#context.carrier.isOpen(name));
    this.#soon(isOpen ? askMs : firstCompareMs, now);
  }

  /** Messages have arrived as a frame of their sender. */
  onRun(now: number): void {
    this.#checkAt = Math.min(this.#checkAt, now + checkMs);
    this.#checksLeft = checks;
  }

  #soon(ms: number, now: number): void {
    this.#intervalMs = ms;
    if (this.#roundAt > now + ms) this.#roundAt = Math.min(this.#roundAt, now + this.#context.rng.jitter(ms, 0.3));
  }

  handleTimeout(now: number): void {
    const { subscribers, subscription, reports, outflow } = this.#parts;
    outflow.flush(now);
    if (now >= this.#roundAt) this.#compare(now);
    if (now < this.#checkAt) return;
    // The sender may have ended unnoticed, or be unable to reach some subscribers.
    const { living } = subscribers;
    const others = subscription.isActive && isDirect(living) ? living : [];
    if (!isDirect(living)) this.onChange(now);
    for (const name of others) reports.sendDigest(name);
    const isRepeated = --this.#checksLeft > 0 && others.some((name) => !this.#context.carrier.isOpen(name));
    this.#checkAt = isRepeated ? now + checkMs : Number.POSITIVE_INFINITY;
  }

  #compare(now: number): void {
    const { senders, subscribers, publications, subscription, reports, zones, supply, outflow } = this.#parts;
    const { carrier } = this.#context;
    const targets = subscribers.living;
    const isSmall = isDirect(targets);
    // In large groups, only the members that forward a message confirm it.
    const behind = isSmall || publications.needsAll ? publications.lagging(targets) : [];
    const bridges = zones.bridges;
    const isWaiting = publications.isPending && (bridges.length > 0 || !isSmall);
    const isChanged = now - this.#changedAt < quietMs;
    const isActive = targets.length > 0 && (behind.length > 0 || isWaiting || isChanged);
    this.#roundAt = isActive ? now + this.#context.rng.jitter(this.#intervalMs, 0.2) : Number.POSITIVE_INFINITY;
    supply.limitMemory(now);
    if (!isActive) return;
    const zoned = new ZonedPeers<string>(this.#context.zone, (name) => name);
    zoned.set(targets);
    const to = this.#pick(zoned.candidates(1, exchangesPerZone, this.#context.rng));
    const silent = behind.filter((name) => now - publications.receiver(name).ackedAt >= firstCompareMs);
    if (subscription.isActive && subscription.isReady && (isChanged || silent.length > 0)) {
      reports.sendDigest(to);
      // Only bridges certainly have the messages of other zones.
      if (bridges.length > 0 && !zones.isBridge && !bridges.includes(to)) reports.sendDigest(this.#pick(bridges));
    }
    const asked = new Set(silent);
    if (!isSmall && senders.own.last > 0 && (!subscription.isActive || isWaiting)) asked.add(to);
    // The bridges have the messages, but have not confirmed that other zones have them.
    if (isWaiting) for (const name of bridges) asked.add(name);
    outflow.poll([...asked]);
    const isLost = isWaiting || silent.some((name) => !carrier.isOpen(name));
    const isUrgent = isSmall && isLost && now - this.#changedAt < gapMs;
    if (!isUrgent) this.#intervalMs = Math.min(lastCompareMs, this.#intervalMs * 2);
  }

  /** Sends a member the messages that its report lacks, and asks it for those that this node lacks. */
  onPositions(from: string, { subscribed, reply, range, positions }: Positions, now: number): void {
    const { senders, subscription, reports, zones, supply, outflow } = this.#parts;
    const isFar = isElsewhere(from, this.#context);
    const lacking: Position[] = [];
    const seen = new Set<string>();
    for (const position of positions) {
      const { sender, generation, last } = position;
      seen.add(`${sender} ${generation}`);
      if (sender === this.#context.name) outflow.onPosition(from, position, subscribed, now);
      if (isFar) zones.onPosition(from, position, now);
      const feed = subscription.learn(from, position, now);
      if (!feed) continue;
      if (feed.last > last) {
        if (subscribed && feed === senders.own) outflow.resend(from, position, range !== undefined, now);
        else if (subscribed) supply.send(from, feed, last + 1, position.next, now);
      } else if (feed.last < last) lacking.push(feed.position);
    }
    if (range && subscribed) {
      for (const feed of senders.feeds()) {
        const isListed = seen.has(`${feed.sender} ${feed.generation}`);
        if (!isListed && feed.sender !== from && isWithin(feed.sender, range)) supply.send(from, feed, 1, 0, now);
      }
    }
    if (lacking.length > 0) reports.send(from, lacking, { reply: false });
    else if (reply) {
      outflow.flush(now);
      const held = positions.flatMap(({ sender, generation }) => senders.find(sender, generation)?.position ?? []);
      reports.send(from, held, { reply: false });
    }
  }

  #pick(targets: readonly string[]): string {
    return targets[this.#context.rng.below(targets.length)]!;
  }
}
