/** Lets subscriptions resume on any member. Connects the parts in `resume` with the channels of a node and with other members. */
import { utf8Length } from "@hearsay/wire";
import type { Channel } from "./channel.ts";
import { divide } from "./common/packets.ts";
import type { SenderLog } from "./common/sender-log.ts";
import type { ChannelPeers, ChannelPosition, ChannelSettings } from "./common/types.ts";
import { callOverhead, emptyReply, type Keep, type Recall, type Reply } from "./peers/call-messages.ts";
import type { Calls } from "./peers/calls.ts";
import type { Directory } from "./peers/directory.ts";
import type { Transport } from "./peers/transport.ts";
import { Archive, archiveShare } from "./resume/archive.ts";
import { Backlog, type BacklogEntry } from "./resume/backlog.ts";
import { Handover, newestOf } from "./resume/handover.ts";
import { keepsOf, nextPiece } from "./resume/pieces.ts";

/** Size of a reply in a frame: bytes. */
const replyBytes = 16 * 1024;
/** A backlog does without a member that is silent for this time: a sender or an heir, and any other subscriber: ms. */
const holderMs = 5000;
const subscriberMs = 500;
/** Number of subscribers that are asked for a backlog. */
const askedSubscribers = 3;

interface ResumptionHost {
  readonly peers: ChannelPeers;
  readonly settings: ChannelSettings;
  readonly channels: ReadonlyMap<string, Channel>;
  readonly directory: Directory | undefined;
  readonly transport: Transport;
  readonly calls: Calls;
  takesCalls(name: string): boolean;
  now(): number;
}

export class Resumption {
  readonly archive: Archive;
  /** Set from the beginning of a leave. */
  handover: Handover | undefined;
  readonly #host: ResumptionHost;

  constructor(host: ResumptionHost) {
    this.#host = host;
    this.archive = new Archive(host.settings, host.settings.maxTotalBytes * archiveShare);
  }

  handOver(now: number): void {
    const { peers, settings, channels, transport, calls, takesCalls } = this.#host;
    const byConnection = (a: string, b: string) => Number(transport.isOpen(b)) - Number(transport.isOpen(a));
    // In a rolling deploy, the member that has joined last stays longest.
    const candidates = () => peers.living().filter(takesCalls).reverse().sort(byConnection);
    const spans = [...channels.values()].flatMap((channel) => channel.soleCopies());
    for (const [channel, logs] of this.archive.logs)
      for (const log of logs) if (log.isInherited) spans.push({ channel, log, after: 0, upTo: log.last });
    // The rest of the heir's archive is for the positions of omitted messages, and for other members.
    const share = settings.maxTotalBytes * archiveShare * (3 / 4);
    this.handover = new Handover(calls, transport.packetBytes, newestOf(spans, share), candidates, now);
  }

  /** Returns the log of the piece; undefined if it is refused. @param sentAt when the call was sent, by this node's clock */
  onKeep(from: string, keep: Keep, sentAt: number, now: number): SenderLog | undefined {
    const { channel, isHeir, start } = keep;
    const log = isHeir && this.handover ? undefined : this.archive.add(keep, sentAt, now);
    if (!log || !isHeir) return log;
    const { directory } = this.#host;
    directory!.begin(now);
    for (const name of log.isComplete ? directory!.subscribers(channel) : [])
      if (name !== from) this.#passOn(name, channel, log, start.index, now);
    return log;
  }

  /** A member has begun to subscribe, or is alive again. */
  onSubscriber(name: string, channel: string, now: number): void {
    for (const log of this.archive.logs.get(channel) ?? [])
      if (log.isInherited) this.#passOn(name, channel, log, 0, now);
  }

  /** A member has ended, perhaps in the middle of its handover. */
  onPeerGone(now: number): void {
    for (const [channel, logs] of this.archive.logs)
      if (logs.some(({ isComplete }) => !isComplete))
        for (const name of this.#host.directory!.subscribers(channel)) this.onSubscriber(name, channel, now);
  }

  /** A subscription that began after the log gets only its position, and so learns of the heir. */
  #passOn(to: string, channel: string, log: SenderLog, after: number, now: number): void {
    const { directory, transport, calls, takesCalls } = this.#host;
    const since = directory!.since(channel, to);
    if (since === undefined || !takesCalls(to)) return;
    const span = { channel, log, after: log.latestAt < since ? log.last : after, upTo: log.last };
    for (const make of keepsOf(span, false, transport.packetBytes)) calls.add(to, { make }, now);
  }

  onRecall(from: string, { channel, after, ageMs }: Recall, sentAt: number): Reply {
    const { transport } = this.#host;
    const bytes = transport.isOpen(from) ? replyBytes : transport.packetBytes;
    const logs = this.#logs(channel);
    if (after.sender !== "") return { ...emptyReply, piece: nextPiece(logs, after, sentAt - ageMs, bytes) };
    const senders = new Set(logs.flatMap(({ sender, last }) => (last > 0 ? sender : [])));
    const [names = []] = divide(senders, bytes - callOverhead, (name) => utf8Length(name) + 3);
    return { ...emptyReply, names };
  }

  /** @param isFirst whether the node's subscription began at this position, so that only this node's earlier processes are missing */
  backlog(
    name: string,
    position: ChannelPosition,
    since: number,
    isFirst: boolean,
    onEnd: (entries: BacklogEntry[]) => void,
  ): void {
    const { peers, channels, directory, calls, takesCalls, now } = this.#host;
    const channel = channels.get(name);
    if (!channel) return void onEnd([]);
    const isAsked = (peer: string) => !channel.covers(since) && takesCalls(peer);
    const heirs = () => [...(channel.heirs ?? [])].filter(isAsked);
    const subscribers = channel.oldestSubscribers.filter(takesCalls).slice(0, askedSubscribers);
    const backlog = new Backlog({
      channel: name,
      position,
      since,
      onEnd,
      logs: () => this.#logs(name),
      holders: (sender) => (isFirst ? heirs() : [sender, ...heirs(), ...subscribers].filter(isAsked)),
      endOf(sender) {
        const log = channel.runningLog(sender);
        return log && { generation: log.generation, index: isFirst ? -1 : log.readPlace.index };
      },
      recall(holder, after, done) {
        const make = (at: number): Recall => ({
          type: "recall",
          channel: name,
          after,
          ageMs: Math.ceil(at - since) + 1,
        });
        const patienceMs = holder === after.sender || channel.heirs?.has(holder) ? holderMs : subscriberMs;
        calls.add(holder, { make, done, patienceMs }, now());
      },
    });
    if (isFirst) return void backlog.collect([peers.name], []);
    const unanswered = directory?.living.filter((peer) => !directory.answerOf(name, peer)) ?? [];
    backlog.collect([...position.keys(), ...this.#logs(name).map(({ sender }) => sender), ...unanswered], heirs());
  }

  #logs(channel: string): SenderLog[] {
    return [...(this.#host.channels.get(channel)?.logs ?? []), ...(this.archive.logs.get(channel) ?? [])];
  }
}
