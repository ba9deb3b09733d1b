/** Anti-entropy of a channel: after each change, rounds with random subscribers at growing intervals. */
import { exchangesPerZone, ZonedPeers } from "@hearsay/core";
import type { Publications } from "./publications.ts";
import type { Reports } from "./reports.ts";
import type { Senders } from "./senders.ts";
import { isDirect, type Subscribers } from "./subscribers.ts";
import { gapMs, type Subscription } from "./subscription.ts";
import type { Supply } from "./supply.ts";
import type { ChannelContext } from "./types.ts";
import type { ZoneLink } from "./zone-link.ts";

/** Interval of comparisons after a change: ms. It doubles after each one. */
const firstCompareMs = 60;
const lastCompareMs = 5000;
/** Comparisons stop after this time without a difference: ms. It is longer than a suspicion, after which members return. */
const quietMs = 90_000;

/** The parts of the channel. */
interface Parts {
  readonly senders: Senders;
  readonly subscribers: Subscribers;
  readonly publications: Publications;
  readonly subscription: Subscription;
  readonly reports: Reports;
  readonly zones: ZoneLink;
  readonly supply: Supply;
  /** Sends the messages of this node that are still collected. */
  flush(now: number): void;
}

export class Comparisons {
  nextAt = Number.POSITIVE_INFINITY;
  #intervalMs = firstCompareMs;
  #changedAt = Number.NEGATIVE_INFINITY;
  readonly #context: ChannelContext;
  readonly #parts: Parts;

  constructor(context: ChannelContext, parts: Parts) {
    this.#context = context;
    this.#parts = parts;
  }

  onChange(now: number): void {
    this.#changedAt = now;
    this.#intervalMs = firstCompareMs;
    this.nextAt = Math.min(this.nextAt, now + this.#context.rng.jitter(firstCompareMs, 0.3));
  }

  compare(now: number): void {
    const { senders, subscribers, publications, subscription, reports, zones, supply, flush } = this.#parts;
    const targets = subscribers.living;
    const isSmall = isDirect(targets);
    // In large groups, only the members that forward a message confirm it.
    const behind = isSmall ? publications.lagging(targets) : [];
    const bridges = zones.bridges;
    const isWaiting = bridges.length > 0 && publications.isPending;
    const isActive = targets.length > 0 && (behind.length > 0 || isWaiting || now - this.#changedAt < quietMs);
    this.nextAt = isActive ? now + this.#context.rng.jitter(this.#intervalMs, 0.2) : Number.POSITIVE_INFINITY;
    if (!isActive) return;
    flush(now);
    const zoned = new ZonedPeers<string>(this.#context.zone, (name) => name);
    zoned.set(targets);
    const to = this.#pick(zoned.candidates(1, exchangesPerZone, this.#context.rng));
    if (subscription.isActive && subscription.isReady) {
      reports.sendDigest(to);
      // Only bridges certainly have the messages of other zones.
      if (bridges.length > 0 && !zones.isBridge && !bridges.includes(to)) reports.sendDigest(this.#pick(bridges));
    }
    const lagging = isSmall ? behind : [to];
    if (senders.own.last > 0 && (isSmall || !subscription.isActive)) {
      for (const name of lagging) reports.send(name, [senders.own.position], { reply: true });
    }
    if (isWaiting) {
      // The bridges have the messages, but have not confirmed that other zones have them.
      for (const name of bridges)
        if (!lagging.includes(name)) reports.send(name, [senders.own.position], { reply: true });
    }
    const isUrgent = isSmall && (lagging.length > 0 || isWaiting) && now - this.#changedAt < gapMs;
    if (!isUrgent) this.#intervalMs = Math.min(lastCompareMs, this.#intervalMs * 2);
    supply.limitMemory();
  }

  #pick(targets: readonly string[]): string {
    return targets[this.#context.rng.below(targets.length)]!;
  }
}
