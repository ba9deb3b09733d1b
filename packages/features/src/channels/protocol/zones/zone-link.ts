/**
 * Over several zones: connects the members of this zone in a channel with other zones. Bridges hold all messages, and pass them on.
 * `RemoteBridges` is the part that only a bridge needs.
 */

import { droppedMs } from "../model/packets.ts";
import type { Sender } from "../model/sender.ts";
import type { SenderLog } from "../model/sender-log.ts";
import type { Senders } from "../model/senders.ts";
import { type ChannelContext, isElsewhere } from "../model/types.ts";
import type { Zones } from "../model/zones.ts";
import type { ChannelMessage, Data, Hello, Part, Position, Positions } from "../peers/messages.ts";
import type { Retransmitter } from "../repair/retransmitter.ts";
import type { Reports } from "../subscribers/reports.ts";
import { firstFor, RemoteBridges } from "./remote-bridges.ts";

export class ZoneLink implements Zones {
  readonly #context: ChannelContext;
  readonly #senders: Senders;
  readonly #retransmitter: Retransmitter;
  readonly #reports: Reports;
  readonly #isUser: () => boolean;
  /** Defined while this node is a bridge. */
  #remote: RemoteBridges | undefined;
  /** What other members of this zone do in the channel. `isRefusing`: a bridge that is in too many other channels. */
  #mates: Map<string, Part & { readonly isRefusing: boolean }> | undefined;

  /** @param isUser whether this node's program uses the channel */
  constructor(
    context: ChannelContext,
    senders: Senders,
    retransmitter: Retransmitter,
    reports: Reports,
    isUser: () => boolean,
  ) {
    this.#isUser = isUser;
    this.#context = context;
    this.#senders = senders;
    this.#retransmitter = retransmitter;
    this.#reports = reports;
  }

  get isBridge(): boolean {
    return this.#remote !== undefined;
  }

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

  describe(to: string, report: Hello | Positions): Hello | Positions {
    const part = { isBridge: this.isBridge, isUser: this.#isUser() };
    if (report.type === "hello") return { ...report, part };
    const now = this.#context.now();
    const positions = report.positions.map((position) => {
      const log = this.#senders.find(position.sender, position.generation);
      return { droppedMs: log ? droppedMs(log, now) : 0, ...position };
    });
    const log = this.#senders.get(to)?.latest;
    const passed = { generation: log?.generation ?? 0, index: log ? this.passed(log, now) : 0 };
    return { ...report, positions, part, passed };
  }

  /** This node becomes a bridge. */
  open(isNew: boolean, now: number): void {
    const { rng, others } = this.#context;
    const context = {
      rng,
      greet: (to: string) => this.#reports.greet(to, 0, false),
      compare: (to: string) => this.#reports.sendDigest(to),
      report: (to: string, logs: readonly SenderLog[]) => this.#reports.sendLogs(to, logs, { reply: true }),
      logs: () => this.#senders.logs().filter(({ sender }) => this.#passesOn(sender)),
      hasMessages: () => this.#senders.hasMessages,
      areStable: () => others?.areStable?.() === true,
    };
    this.#remote = new RemoteBridges(context, others?.bridges() ?? [], isNew, now);
  }

  /** This node is no longer a bridge. */
  close(): void {
    this.#remote = undefined;
  }

  /** A bridge of another zone is new, or alive again; or it has failed or left. */
  onBridge(name: string, isAlive: boolean, now: number): void {
    if (isAlive) this.#remote?.onBridge(name, now);
    else this.#remote?.onBridgeGone(name);
  }

  /** Handles a message of another zone's bridge. Returns false if it is handled like one of this zone. */
  handle(from: string, message: ChannelMessage, now: number): boolean {
    if (message.type === "hello") {
      this.#remote?.onHello(from, now);
      this.#reports.send(from, [], { reply: false, greeting: true });
      return true;
    }
    if (message.type !== "positions") return false;
    this.#remote?.onAnswer(from, message.subscribed, now);
    return message.greeting;
  }

  send(packet: Data, now: number): void {
    if (!this.#remote || !this.#passesOn(packet.sender)) return;
    const log = this.#senders.find(packet.sender, packet.generation);
    // This bridge may hold more than the sender. A sender that has restarted does not know what was dropped before.
    const held = log && log.first <= packet.first ? { first: log.first, droppedMs: droppedMs(log, now) } : {};
    for (const to of this.#remote.receivers(packet.sender)) {
      this.#context.send(to, { ...packet, ...held, segment: undefined });
      if (log) this.#retransmitter.noteSent(to, log, packet.index + packet.records.length - 1, now);
    }
    this.#remote.touch(now);
  }

  onPosition(from: string, position: Position, now: number): void {
    const log = this.#senders.find(position.sender, position.generation);
    if (!log || !this.#remote || isElsewhere(position.sender, this.#context)) return;
    const before = this.#remote.passed(log, now);
    this.#remote.onPosition(from, log, position);
    const isPassed = this.#remote.passed(log, now) > before;
    if (isPassed && log !== this.#senders.own && this.#context.isAlive(log.sender))
      this.#reports.send(log.sender, [log.position], { reply: false });
  }

  /** Up to which index all zones have the messages of a log, as far as this node knows. */
  passed(log: SenderLog, now: number): number {
    return this.#remote?.passed(log, now, this.#isFirst(log.sender)) ?? 0;
  }

  owesMessages(now: number): boolean {
    return this.#remote?.owesMessages(now) === true;
  }

  keepFrom({ name, latest, bytes }: Sender, now: number): number | undefined {
    if (!this.#remote || !latest || bytes > 2 * this.#context.retention.maxBytes || !this.#passesOn(name))
      return undefined;
    return this.#remote.passed(latest, now) + 1;
  }

  nextDeadline(): number {
    return this.#remote?.nextDeadline() ?? Number.POSITIVE_INFINITY;
  }

  handleTimeout(now: number): void {
    this.#remote?.handleTimeout(now);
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
