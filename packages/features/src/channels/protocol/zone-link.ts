/**
 * Over several zones: connects the members of this zone in a channel with other zones. Bridges hold all messages, and pass them on.
 * `Relay` is the part that only a bridge needs.
 */
import type { Feed } from "./feed.ts";
import type { ChannelMessage, Data, Part, Position } from "./messages.ts";
import { droppedMs } from "./packets.ts";
import { firstFor, Relay } from "./relay.ts";
import type { Reports } from "./reports.ts";
import type { Sender } from "./sender.ts";
import type { Senders } from "./senders.ts";
import type { Supply } from "./supply.ts";
import { type ChannelContext, isElsewhere, zoneIn } from "./types.ts";

export class ZoneLink {
  readonly #context: ChannelContext;
  readonly #senders: Senders;
  readonly #supply: Supply;
  readonly #reports: Reports;
  /** Defined while this node is a bridge. */
  #relay: Relay | undefined;
  /** What other members of this zone do in the channel. `isRefusing`: a bridge that is in too many other channels. */
  #mates: Map<string, Part & { readonly isRefusing: boolean }> | undefined;

  constructor(context: ChannelContext, senders: Senders, supply: Supply, reports: Reports) {
    this.#context = context;
    this.#senders = senders;
    this.#supply = supply;
    this.#reports = reports;
  }

  /** Whether this node is a bridge. */
  get isBridge(): boolean {
    return this.#relay !== undefined;
  }

  /** Other living bridges of this zone. */
  get bridges(): string[] {
    return this.#living("isBridge");
  }

  /** Other living members of this zone whose programs use the channel, as far as is known. */
  get users(): string[] {
    return this.#living("isUser");
  }

  /** Living bridges of this zone that refuse the channel, if no other one takes part in it. */
  get refusing(): string[] {
    if (this.isBridge || this.bridges.length > 0) return [];
    return this.#living("isRefusing");
  }

  #living(role: keyof Part | "isRefusing"): string[] {
    if (!this.#mates) return [];
    return [...this.#mates].flatMap(([name, part]) => (part[role] && this.#context.isAlive(name) ? name : []));
  }

  /** Whether another member of this zone is known to be a bridge. */
  hasBridge(name: string): boolean {
    return this.#mates?.get(name)?.isBridge === true;
  }

  /** Notes what another member of this zone does in the channel. */
  note(name: string, { isBridge, isUser }: Part = { isBridge: false, isUser: false }, isRefusing = false): void {
    this.#mates ??= new Map();
    if (isBridge || isUser || isRefusing) this.#mates.set(name, { isBridge, isUser, isRefusing });
    else this.#mates.delete(name);
  }

  remove(name: string): void {
    this.#mates?.delete(name);
  }

  /** This node becomes a bridge. */
  open(isNew: boolean, now: number): void {
    const { rng, others } = this.#context;
    const context = {
      rng,
      zoneOf: zoneIn,
      greet: (to: string) => this.#reports.greet(to, 0, false),
      compare: (to: string) => this.#reports.sendDigest(to),
      report: (to: string, feeds: readonly Feed[]) => this.#reports.sendFeeds(to, feeds),
      feeds: () => this.#senders.feeds().filter(({ sender }) => this.#passesOn(sender)),
    };
    this.#relay = new Relay(context, others?.bridges() ?? [], isNew, now);
  }

  /** This node is no bridge any more. */
  close(): void {
    this.#relay = undefined;
  }

  /** A bridge of another zone is new, or alive again; or it has failed or left. */
  onBridge(name: string, isAlive: boolean, now: number): void {
    if (isAlive) this.#relay?.onBridge(name, now);
    else this.#relay?.onBridgeGone(name);
  }

  /** Handles a message of another zone's bridge. Returns false if it is handled like one of this zone. */
  handle(from: string, message: ChannelMessage, now: number): boolean {
    if (message.type === "hello") {
      this.#relay?.onHello(from, now);
      this.#reports.send(from, [], { reply: false, greeting: true });
      return true;
    }
    if (message.type !== "positions") return false;
    this.#relay?.onAnswer(from, message.subscribed, now);
    return message.greeting;
  }

  /** Sends new messages of this zone's senders to one bridge of each other zone. */
  send(packet: Data, now: number): void {
    if (!this.#relay || !this.#passesOn(packet.sender)) return;
    const feed = this.#senders.find(packet.sender, packet.generation);
    // This bridge may hold more than the sender. A sender that has restarted does not know what was dropped before.
    const held = feed && feed.first <= packet.first ? { first: feed.first, droppedMs: droppedMs(feed, now) } : {};
    for (const to of this.#relay.receivers(packet.sender)) {
      this.#context.send(to, { ...packet, ...held, segment: undefined });
      if (feed) this.#supply.noteSent(to, feed, packet.index + packet.records.length - 1, now);
    }
    this.#relay.touch(now);
  }

  /** A bridge of another zone reports which messages of a sender it holds. A sender of this zone waits for that. */
  onPosition(from: string, position: Position, now: number): void {
    const feed = this.#senders.find(position.sender, position.generation);
    if (!feed || !this.#relay || isElsewhere(position.sender, this.#context)) return;
    const before = this.#relay.passed(feed, now);
    this.#relay.onPosition(from, feed, position);
    const isPassed = this.#relay.passed(feed, now) > before;
    if (isPassed && feed !== this.#senders.own && this.#context.isAlive(feed.sender))
      this.#reports.send(feed.sender, [feed.position], { reply: false });
  }

  /** Up to which index all zones have the messages of a feed, as far as this node knows. */
  passed(feed: Feed, now: number): number {
    return this.#relay?.passed(feed, now, this.#isFirst(feed.sender)) ?? 0;
  }

  /** Index of the first record of a sender that other zones may still need from this node. */
  keepFrom({ name, latest, bytes }: Sender, now: number): number | undefined {
    if (!this.#relay || !latest || bytes > 2 * this.#context.retention.maxBytes || !this.#passesOn(name))
      return undefined;
    return this.#relay.passed(latest, now) + 1;
  }

  nextDeadline(): number {
    return this.#relay?.nextDeadline() ?? Number.POSITIVE_INFINITY;
  }

  handleTimeout(now: number): void {
    this.#relay?.handleTimeout(now);
  }

  /** Whether this bridge sends the messages of a sender to other zones. */
  #passesOn(sender: string): boolean {
    return !isElsewhere(sender, this.#context) && this.#isFirst(sender);
  }

  /** Whether the messages of this sender leave the zone through this bridge. A bridge sends its own ones itself. */
  #isFirst(sender: string): boolean {
    const bridges = [this.#context.name, ...this.bridges];
    return (bridges.includes(sender) ? sender : firstFor(sender, bridges)) === this.#context.name;
  }
}
