/**
 * The subscriptions of all members of a zone. A member that uses channels sends the changes of its own list to each other
 * member, one batch at a time, until the batch is answered. The answer says where each subscription begins. A member that has never used
 * a channel keeps no lists: it answers that it needs none, and asks for all of them at its first use.
 *
 * `PeerList` is the copy of a member's list, `ListDelivery` sends this node's list to the member, and `ClockOffset` converts its times.
 *
 *     member    condition             next
 *     unknown   in `#unknown`         known: the copy has reached the member's latest version. failed or removed: `onPeerGone`
 *     known     neither               unknown: `onPeer`, a restart, or a copy that is too old. failed or removed: `onPeerGone`
 *     failed    `failedAt` is set     unknown: `onPeer`. removed: `onPeerGone` for good. The copy is kept for `keepFailedMs`
 */
import { Fifo } from "@hearsay/core";
import { ClockOffset } from "./clock-offset.ts";
import type { Delays } from "./delays.ts";
import { lateMs } from "./handshakes.ts";
import { type Answer, ListDelivery } from "./list-delivery.ts";
import { type List, type Listed, listOverhead, type Start } from "./list-messages.ts";
import { maxSubscriptions, OwnList } from "./own-list.ts";
import { PeerList } from "./peer-list.ts";
import { frameBytes, type Transport } from "./transport.ts";

/** Most subscriptions of all other members that are kept. */
const maxListings = 8 * maxSubscriptions;
/** The list of a member that has failed is dropped after this time: ms. The member sends it again if it returns. */
const keepFailedMs = 600_000;
/** More changes than this are worth a connection. */
const manyChanges = 256;

/** The channels of the node. */
interface DirectoryHost {
  /** Generation of this process. */
  readonly generation: number;
  /** Names of the other live members. */
  living(): readonly string[];
  /** See `Listed.opens`. */
  opens(): number;
  /** Undefined if this node has nothing to say about the channel. @param since when the subscription began */
  startOf(channel: string, since: number, now: number): Start | undefined;
  /** By how much this node's subscription is announced as older than it is: ms. */
  marginMs(channel: string): number;
  /** See `Starts.toleratedMs`. */
  toleratedMs(channel: string, sentAt: number): number;
  /** A subscription of another member has begun or ended. */
  onListing(channel: string, name: string, isListed: boolean, now: number): void;
  onStart(from: string, start: Start, answer: Answer, now: number): void;
  /** All living members have answered the announcement of this subscription, or have used up their time. */
  onAnnounced(channel: string, now: number): void;
  /** `isComplete` has become true. */
  onComplete(now: number): void;
  /** A list was refused, because too many subscriptions are kept. */
  onFull(): void;
}

class Peer {
  readonly name: string;
  /** Of its process, and since when that is known: ms. */
  generation = 0;
  generationAt = 0;
  /** When this node has last asked for its whole list: ms. */
  metAt = 0;
  /** See `Answer`. */
  isFirst = true;
  failedAt: number | undefined;
  /** The list and the clock belong to the member's present process. The delivery remembers the answers of earlier processes, too. */
  list = new PeerList();
  clock = new ClockOffset();
  readonly delivery = new ListDelivery();

  constructor(name: string) {
    this.name = name;
  }
}

export class Directory {
  nextDeadline = Number.POSITIVE_INFINITY;
  readonly #host: DirectoryHost;
  readonly #transport: Transport;
  readonly #delays: Delays;
  readonly #own = new OwnList();
  readonly #peers = new Map<string, Peer>();
  /** Living members that get a list until they answer. */
  readonly #due = new Set<Peer>();
  /** Living members whose subscriptions are not known yet. */
  readonly #unknown = new Set<Peer>();
  /** Subscriptions of this node that some member has not answered. */
  readonly #announcing = new Fifo<{ readonly channel: string; readonly version: number }>();
  #isUsed = false;
  #isChanged = false;
  #listings = 0;

  constructor(host: DirectoryHost, transport: Transport, delays: Delays) {
    this.#host = host;
    this.#transport = transport;
    this.#delays = delays;
  }

  /** Whether the subscriptions of all living members are known. */
  get isComplete(): boolean {
    return this.#unknown.size === 0;
  }

  /** Whether a living member has not said yet which subscriptions it has. */
  lacksListOf(name: string): boolean {
    const peer = this.#peers.get(name);
    return peer !== undefined && this.#unknown.has(peer);
  }

  /** Whether a member has failed, and may return. */
  get hasFailed(): boolean {
    return this.#peers.size > this.living.length;
  }

  /** The other living members that the directory covers. */
  get living(): readonly string[] {
    return this.#host.living();
  }

  /** Number of this node's subscriptions. */
  get size(): number {
    return this.#own.size;
  }

  /** This node uses channels from now on. */
  begin(now: number): void {
    if (this.#isUsed) return;
    this.#isUsed = true;
    for (const name of this.#host.living()) this.onPeer(name, true, now);
  }

  /** The members that subscribe to a channel, failed ones included. */
  subscribers(channel: string): string[] {
    const names: string[] = [];
    for (const { name, list } of this.#peers.values()) if (list.get(channel)) names.push(name);
    return names;
  }

  /** When a member's subscription began: ms. Undefined: it has none. */
  since(channel: string, name: string): number | undefined {
    return this.#peers.get(name)?.list.get(channel)?.since;
  }

  /** When a member has announced its subscription: ms. A resumed one began earlier, but lacks the messages before its position. */
  listedAt(channel: string, name: string): number | undefined {
    return this.#peers.get(name)?.list.get(channel)?.at;
  }

  /** Generation of a member's process; 0 if it is not known. */
  generationOf(name: string): number {
    return this.#peers.get(name)?.generation ?? 0;
  }

  /** Since when this node knows the process with this generation: ms. Undefined: it does not know it yet. */
  knownAt(name: string, generation: number): number | undefined {
    const peer = this.#peers.get(name);
    return peer?.generation === generation ? peer.generationAt : undefined;
  }

  /** The first process of a member that has answered this node's subscription. Undefined: none has. */
  answerOf(channel: string, name: string): Answer | undefined {
    const version = this.#own.versionOf(channel) ?? Number.POSITIVE_INFINITY;
    return this.#peers.get(name)?.delivery.answerOf(version);
  }

  /**
   * Converts a time of a member's clock into this node's clock. The result errs late, by the shortest recent delay from that process.
   * @param at when the process has sent the message that arrives now, or earlier
   */
  localTime(name: string, generation: number, at: number, now: number): number {
    const peer = this.#peers.get(name);
    return peer?.generation === generation ? peer.clock.localTime(at, now) : now;
  }

  /**
   * Announces a change of this node's subscriptions.
   * @param since when the subscription began. Undefined: it has ended
   */
  announce(channel: string, since: number | undefined, now: number): void {
    this.#own.set(channel, since);
    this.#isChanged = true;
    this.nextDeadline = now;
  }

  /** Has `onAnnounced` called for a subscription. Returns false if no member has to answer. */
  awaitAnswers(channel: string, now: number): boolean {
    const version = this.#own.versionOf(channel);
    if (version === undefined || this.#host.living().length === 0) return false;
    // No subscription waits for so many later ones.
    if (this.#announcing.length >= 2 * maxSubscriptions) this.#announcing.shift();
    this.#announcing.push({ channel, version });
    this.nextDeadline = now;
    return true;
  }

  /** A member has said something that its list contradicts: it may have restarted. */
  ask(name: string, now: number): void {
    const peer = this.#peers.get(name);
    if (!peer || peer.failedAt !== undefined) return;
    peer.delivery.ask();
    this.#schedule(peer, now);
  }

  /** A member is new, or alive again. */
  onPeer(name: string, isNew: boolean, now: number): void {
    if (!this.#isUsed) return;
    const peer = this.#peers.get(name) ?? new Peer(name);
    peer.isFirst = isNew && !this.#peers.has(name);
    this.#peers.set(name, peer);
    this.#unknown.add(peer);
    // The clock of a suspended machine has stood still.
    if (peer.failedAt !== undefined) peer.clock = new ClockOffset();
    peer.metAt = now;
    peer.failedAt = undefined;
    peer.delivery.onReturn();
    this.ask(name, now);
  }

  /** @param forGood the member is not expected to return, or not with channels */
  onPeerGone(name: string, forGood: boolean, now: number): void {
    const peer = this.#peers.get(name);
    if (!peer) return;
    peer.failedAt ??= now;
    this.#due.delete(peer);
    if (forGood) {
      this.#clear(peer, now);
      this.#peers.delete(name);
    }
    this.#dropFailed(now - keepFailedMs, now);
    this.#onKnown(peer, now);
    this.#checkAnnounced(now);
  }

  handleTimeout(now: number): void {
    if (this.#isChanged) {
      this.#isChanged = false;
      let read = this.#own.latest;
      for (const peer of this.#peers.values()) {
        if (peer.failedAt !== undefined) continue;
        read = Math.min(read, peer.delivery.cursor);
        this.#schedule(peer, now);
      }
      this.#own.compact(read);
    }
    this.nextDeadline = Number.POSITIVE_INFINITY;
    for (const peer of this.#due) {
      if (now >= peer.delivery.sendAt) this.#send(peer, now);
      this.nextDeadline = Math.min(this.nextDeadline, peer.delivery.sendAt);
    }
    this.#checkAnnounced(now);
  }

  handle(from: string, message: List | Listed, now: number): void {
    if (!this.#isUsed) {
      if (message.type === "list") this.#answer(from, message, message.latest, []);
      return;
    }
    // This node greets a member as soon as it knows of it.
    const peer = this.#peers.get(from);
    if (!peer) return;
    if (message.generation !== peer.generation) {
      // A lower generation belongs to an ended process, unless it answers a later list: then the clock was set back.
      const isFresh = message.type === "listed" && message.sentAt >= peer.generationAt;
      this.ask(from, now);
      if (message.generation < peer.generation && !isFresh) return;
      this.#onProcess(peer, message.generation, now);
    }
    if (message.type === "list") this.#onList(peer, message, now);
    else if (message.of === this.#host.generation) this.#onListed(peer, message, now);
    if (peer.list.version >= message.latest) this.#onKnown(peer, now);
    this.#schedule(peer, now);
    this.#checkAnnounced(now);
  }

  /** A message has come from the first known process of a member, or from a new one. */
  #onProcess(peer: Peer, generation: number, now: number): void {
    peer.isFirst &&= peer.generation === 0 && !peer.delivery.isOverdue;
    peer.generationAt = Math.floor(now);
    this.#clear(peer, now);
    peer.generation = generation;
    peer.list = new PeerList();
    peer.clock = new ClockOffset();
    peer.delivery.onRestart();
  }

  #onList(peer: Peer, batch: List, now: number): void {
    const { name, list } = peer;
    const has = batch.has[0] === this.#host.generation ? batch.has[1] : 0;
    peer.delivery.onList(has, this.#peers.size, now);
    const sentAt = this.localTime(name, batch.generation, batch.sentAt, now);
    if (list.raiseFloor(batch.floor)) this.#clear(peer, now);
    if (batch.base > list.version) {
      this.#answer(name, batch, list.version, []);
      return;
    }
    if (batch.upTo > list.version && !this.#hasSpace(peer, batch, now)) {
      this.#host.onFull();
      return;
    }
    const starts: Start[] = [];
    const sizeBefore = list.size;
    const changed = list.take(batch, sentAt, this.#unknown.has(peer) ? peer.metAt : undefined, (channel, since) => {
      const start = this.#host.startOf(channel, since, now);
      if (start) starts.push(start);
    });
    this.#listings += list.size - sizeBefore;
    // The starts precede the messages.
    this.#answer(name, batch, batch.upTo, starts);
    for (const [channel, isListed] of changed) this.#host.onListing(channel, name, isListed, now);
  }

  #hasSpace(peer: Peer, { changes }: List, now: number): boolean {
    const more = changes.reduce((sum, { ageMs }) => sum + Number(ageMs !== undefined), 0);
    if (this.#listings + more > maxListings) this.#dropFailed(now, now);
    return this.#listings + more <= maxListings && peer.list.size + more <= 2 * maxSubscriptions;
  }

  #answer(to: string, { generation: of, base, sentAt }: List, upTo: number, starts: readonly Start[]): void {
    const batch = { generation: this.#host.generation, latest: this.#own.latest, base, upTo, sentAt };
    this.#transport.send(to, { type: "listed", ...batch, of, opens: this.#host.opens(), starts });
  }

  #onListed(peer: Peer, listed: Listed, now: number): void {
    const { name, delivery } = peer;
    const { upTo, opens, starts } = listed;
    if (!delivery.admit(listed, this.#own.latest, now)) return;
    if (this.#isLate(peer, listed, now)) {
      delivery.onLateAnswer(listed, now);
      return;
    }
    const answer = { generation: opens, knownAt: peer.generationAt, isFirst: peer.isFirst };
    for (const start of starts)
      if ((this.#own.versionOf(start.channel) ?? upTo + 1) <= upTo) this.#host.onStart(name, start, answer, now);
    if (delivery.onAnswer(answer, upTo, this.#own.latest, now)) this.#delays.onAnswer(name, now);
  }

  /** Whether the member may have read the list so late that a start skips messages. */
  #isLate({ delivery }: Peer, { sentAt, starts }: Listed, now: number): boolean {
    const delayMs = delivery.delayMs(sentAt, now);
    const maySkip = ({ channel, last }: Start) => last > 0 && delayMs > this.#host.toleratedMs(channel, sentAt);
    return delayMs >= lateMs || starts.some(maySkip);
  }

  /** Has a list sent to a member if it lacks changes or owes an answer. */
  #schedule(peer: Peer, now: number): void {
    const isBehind = peer.delivery.isBehind(this.#own.latest);
    if (peer.failedAt !== undefined || !(isBehind || this.#unknown.has(peer))) {
      peer.delivery.stop();
      this.#due.delete(peer);
      return;
    }
    if (isBehind) peer.delivery.start(now);
    this.#due.add(peer);
    this.nextDeadline = Math.min(this.nextDeadline, peer.delivery.sendAt);
  }

  #send(peer: Peer, now: number): void {
    const { latest, floor } = this.#own;
    const { delivery } = peer;
    const { cursor } = delivery;
    const transport = this.#transport;
    const isLong = delivery.isUser && latest - cursor > manyChanges && transport.reaches(peer.name);
    const bytes = isLong ? frameBytes : transport.packetBytes;
    const { changes, upTo } = this.#own.read(cursor, bytes - listOverhead, Math.floor(now));
    const list: List = {
      type: "list",
      generation: this.#host.generation,
      latest,
      floor,
      base: cursor,
      // A simulated clock may be set back to before its start.
      sentAt: Math.max(0, Math.floor(now)),
      has: [peer.generation, peer.list.version],
      upTo,
      changes: changes.map(({ channel, version, ageMs }) => {
        const marginMs = this.#host.marginMs(channel) + delivery.marginMs;
        return { channel, version, ageMs: ageMs === undefined ? undefined : ageMs + marginMs };
      }),
    };
    transport.send(peer.name, list, isLong);
    this.#delays.onQuestion(peer.name, now);
    delivery.onSent(now);
  }

  #onKnown(peer: Peer, now: number): void {
    if (this.#unknown.delete(peer) && this.isComplete) this.#host.onComplete(now);
  }

  #checkAnnounced(now: number): void {
    if (this.#isChanged) return;
    for (let first = this.#announcing.first; first; first = this.#announcing.first) {
      for (const { name, delivery } of this.#due) {
        const checkAt = delivery.cursor < first.version ? this.#delays.waitFor(name, now) : undefined;
        if (checkAt === undefined) continue;
        this.nextDeadline = Math.min(this.nextDeadline, checkAt);
        return;
      }
      this.#announcing.shift();
      if (this.#own.versionOf(first.channel) === first.version) this.#host.onAnnounced(first.channel, now);
    }
  }

  /** Drops the lists of members that have failed up to this time. */
  #dropFailed(until: number, now: number): void {
    for (const peer of this.#peers.values())
      if (peer.list.holdsMemory && peer.failedAt !== undefined && peer.failedAt <= until) this.#clear(peer, now);
  }

  /** Forgets a member's list. */
  #clear(peer: Peer, now: number): void {
    const channels = peer.list.clear();
    this.#listings -= channels.length;
    if (peer.failedAt === undefined) this.#unknown.add(peer);
    for (const channel of channels) this.#host.onListing(channel, peer.name, false, now);
  }
}
