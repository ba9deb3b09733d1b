/**
 * A channel over several zones at one member. Within each zone it works like any other channel. The bridges of the zone subscribe, pass
 * the messages on (see `zone-link.ts`), confirm them in place of the subscribers, and can refuse the channel.
 */
import { Channel } from "./channel.ts";
import { type ChannelContext, type ChannelPosition, channelRefusal, isElsewhere } from "./model/types.ts";
import type { ChannelMessage } from "./peers/messages.ts";
import type { Wait } from "./stream/send-window.ts";
import { ZoneLink } from "./zones/zone-link.ts";

/** How long a refusal of the bridges holds, before they are asked again: ms. */
const refusedMs = 1000;

export class WideChannel extends Channel<ZoneLink> {
  /** A bridge of this zone has refused the channel. Others may still take part in it. */
  #isRefused = false;
  /** When all bridges of this zone have last refused the channel: ms. */
  #refusedAt = Number.NEGATIVE_INFINITY;

  constructor(context: ChannelContext, now: number) {
    super(context, (...parts) => new ZoneLink(context, ...parts), now);
  }

  override get isStreaming(): boolean {
    return false;
  }

  /** A message waits for a bridge even if there is none at the moment. */
  protected override get isAwaited(): boolean {
    return true;
  }

  protected override get needsBridge(): boolean {
    return !this.zones.isBridge && this.zones.bridges.every((name) => this.announcements.handshakes.has(name));
  }

  /** Only bridges know whether other zones have messages. */
  protected override get compares(): boolean {
    return true;
  }

  /** Whether the channel can be closed: no program needs it here, and this node keeps no messages that others may need. */
  isUnused(now: number): boolean {
    this.sendWindow.settle(true, now);
    if (this.isUser) return false;
    return !this.subscription.isActive || (this.zones.users.length === 0 && this.senders.logs().length === 0);
  }

  /**
   * Asks the members whose programs used this channel whether they still do. Their reports of the end can be lost, and a process can end
   * without one.
   */
  askUsers(): void {
    if (this.isUser || this.senders.logs().length > 0) return;
    for (const name of this.zones.users) this.reports.send(name, [], { reply: true });
  }

  /** This node begins or ceases to pass the messages on to other zones. */
  setBridge(isBridge: boolean, isNew: boolean, now: number): void {
    if (isBridge === this.zones.isBridge) return;
    if (isBridge) this.zones.open(isNew, now);
    else this.zones.close();
    this.subscription.onBridgeChange(now);
    if (isBridge) this.announcements.greetAll(now);
    else this.#inform();
  }

  /** A member of this zone is a bridge, and may have forgotten this channel. */
  onOwnBridge(name: string, now: number): void {
    if (!this.zones.hasBridge(name)) this.greet(name, now);
  }

  /** Greets a member again, which has forgotten this channel or needs it now. */
  greet(name: string, now: number): void {
    if (this.isUser || this.senders.logs().length > 0) this.announcements.handshakes.add(name, now);
  }

  /** Throws a RangeError if the bridges of this zone have just refused the channel. */
  override publish(id: number, value: Uint8Array, wait: Wait, now: number): boolean {
    this.#checkRefusal(now);
    return super.publish(id, value, wait, now);
  }

  /** Throws as `publish`. */
  override subscribe(start: ChannelPosition, ageMs: number, now: number): void {
    const { isActive, isListening } = this.subscription;
    if (isListening) return;
    this.#checkRefusal(now);
    super.subscribe(start, ageMs, now);
    if (isActive) this.#inform();
  }

  override unsubscribe(now: number): void {
    super.unsubscribe(now);
    this.#inform();
  }

  override onPeerGone(name: string, forGood: boolean, now: number): void {
    if (forGood) this.zones.remove(name);
    super.onPeerGone(name, forGood, now);
  }

  override nextDeadline(): number {
    return Math.min(super.nextDeadline(), this.zones.nextDeadline());
  }

  override handleTimeout(now: number): void {
    super.handleTimeout(now);
    if (now >= this.zones.nextDeadline()) this.zones.handleTimeout(now);
  }

  override handle(from: string, message: ChannelMessage, now: number): void {
    const { zones } = this;
    if (isElsewhere(from, this.context)) {
      if (!zones.isBridge || zones.handle(from, message, now)) return;
    } else if (message.type === "hello" || message.type === "positions") {
      const isRefusal = message.type === "positions" && message.isFull === true;
      zones.note(from, message.part, isRefusal);
      this.#isRefused = zones.refusing.length > 0 && (this.#isRefused || isRefusal);
    }
    const passed = message.type === "positions" ? message.passed : undefined;
    if (passed?.generation === this.senders.own.generation) this.sendWindow.confirm(passed.index);
    super.handle(from, message, now);
  }

  override settle(now: number): void {
    const { sendWindow, zones } = this;
    if (zones.isBridge && sendWindow.isPending) {
      const heldInZone = sendWindow.heldBy(this.subscribers.living);
      sendWindow.confirm(Math.min(heldInZone, zones.passed(this.senders.own, now)));
    }
    if (this.#isRefused && zones.refusing.length > 0 && !this.announcements.isWaiting(now, true)) this.#refuse(now);
    super.settle(now);
  }

  protected override evict(now: number): boolean {
    const isKept = super.evict(now);
    // Bridges close a channel that no program uses.
    if (!isKept && !this.isUser) this.#inform();
    return isKept;
  }

  /** Informs the bridges of this zone that this node's part in the channel has changed. */
  #inform(): void {
    for (const name of this.zones.bridges) this.reports.send(name, [], { reply: false });
  }

  /** Asks the bridges again that have refused the channel, or throws if they have just done so. */
  #checkRefusal(now: number): void {
    const { refusing } = this.zones;
    const { handshakes } = this.announcements;
    if (refusing.length === 0 || handshakes.isWaiting(now)) return;
    if (now < this.#refusedAt + refusedMs) throw new RangeError(channelRefusal);
    for (const name of refusing) handshakes.onPeer(name, now);
  }

  /** The bridges of this zone have refused the channel. A subscription that is ready goes on, with the messages of this zone. */
  #refuse(now: number): void {
    this.#refusedAt = now;
    this.#isRefused = false;
    const { isListening, starts } = this.subscription;
    if (isListening && !starts.isReady) this.unsubscribe(now);
    const ids = this.sendWindow.refuse();
    if (isListening || ids.length > 0) this.context.emit({ type: "channel-refused", channel: this.name, ids });
  }
}
