/**
 * The subscriptions of all members of revision 3 and later in a zone. A member that uses channels sends the changes of its own list to each other
 * member, one batch at a time, until the batch is answered. The answer says where each subscription begins. A member that has never used
 * a channel keeps no lists: it answers that it needs none, and asks for all of them at its first use.
 */
import { Fifo } from "@hearsay/core";
import type { Delays } from "./delays.ts";
import { answerMs, greetEveryMs, greetLaterMs, lateMs } from "./handshakes.ts";
import { type List, type Listed, listOverhead, type Start } from "./list-messages.ts";
import { Margin } from "./margin.ts";
import { maxSubscriptions, OwnList } from "./own-list.ts";
import { frameBytes, type Transport } from "./transport.ts";

/** Most subscriptions of all other members that are kept. */
const maxListings = 8 * maxSubscriptions;
/** The list of a member that has failed is dropped after this time: ms. The member sends it again if it returns. */
const keepFailedMs = 600_000;
/** More changes than this are worth a connection. */
const manyChanges = 256;
/** By how much the rates of two clocks can differ. */
const maxDrift = 1e-3;
/** Time that a member gets for each member of the pool to answer a list, when all members begin to use channels together: ms. */
const crossingMs = 1;
/** Most processes of one member whose answers are remembered. */
const maxAnswers = 16;

/** The channels of the node. */
interface DirectoryHost {
  /** Generation of this process. */
  readonly generation: number;
  /** Names of the other live members of revision 3. */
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

/** A process that has answered the announcement of a subscription. */
export interface Answer {
  /** Generation of its first messages since then. */
  readonly generation: number;
  /** Since when this node knows the process: ms. */
  readonly knownAt: number;
  /** Whether it has answered soon after its name appeared, so that this node has not missed an earlier process of that name. */
  readonly isFirst: boolean;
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
  /** Its subscriptions, with the time at which each began, and at which it was announced: ms. */
  listings: Map<string, { readonly version: number; since: number; readonly at: number }> | undefined;
  /** See `OwnList`. */
  version = 0;
  floor = 0;
  /** Up to which version it has this node's list. */
  cursor = 0;
  /** By process, the oldest first: up to which version it has answered. */
  answers: (Answer & { readonly version: number })[] = [];
  /** Whether it has sent a list, and so keeps the lists of other members. */
  isUser = false;
  /** Whether it must answer even if it has all changes. */
  isAsked = true;
  /** Lists sent since its last answer, and when the next one is due: ms. */
  tries = 0;
  sendAt = 0;
  /** Set while its answers are late. */
  margin: Margin | undefined;
  failedAt: number | undefined;
  /** This node's clock minus its clock, judged by the list with the shortest delay, and when that was last checked: ms. */
  offsetMs = Number.POSITIVE_INFINITY;
  offsetAt = 0;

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
    for (const { name, listings } of this.#peers.values()) if (listings?.has(channel)) names.push(name);
    return names;
  }

  /** When a member's subscription began: ms. Undefined: it has none. */
  since(channel: string, name: string): number | undefined {
    return this.#peers.get(name)?.listings?.get(channel)?.since;
  }

  /** When a member has announced its subscription: ms. A resumed one began earlier, but lacks the messages before its position. */
  listedAt(channel: string, name: string): number | undefined {
    return this.#peers.get(name)?.listings?.get(channel)?.at;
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
    return this.#peers.get(name)?.answers.find((answer) => answer.version >= version);
  }

  /**
   * Converts a time of a member's clock into this node's clock. The result errs late, by the shortest recent delay from that process.
   * @param at when the process has sent the message that arrives now, or earlier
   */
  localTime(name: string, generation: number, at: number, now: number): number {
    const peer = this.#peers.get(name);
    if (peer?.generation !== generation) return now;
    peer.offsetMs = Math.min(peer.offsetMs + (now - peer.offsetAt) * maxDrift, now - at);
    peer.offsetAt = now;
    return at + peer.offsetMs;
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
    peer.isAsked = true;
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
    if (peer.failedAt !== undefined) peer.offsetMs = Number.POSITIVE_INFINITY;
    peer.metAt = now;
    peer.failedAt = undefined;
    peer.margin = undefined;
    peer.tries = 0;
    this.ask(name, now);
  }

  /** @param forGood the member is not expected to return, or not with this revision */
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
        read = Math.min(read, peer.cursor);
        this.#schedule(peer, now);
      }
      this.#own.compact(read);
    }
    this.nextDeadline = Number.POSITIVE_INFINITY;
    for (const peer of this.#due) {
      if (now >= peer.sendAt) this.#send(peer, now);
      this.nextDeadline = Math.min(this.nextDeadline, peer.sendAt);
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
      peer.isFirst &&= peer.generation === 0 && peer.tries * greetEveryMs <= lateMs;
      peer.generationAt = Math.floor(now);
      this.#clear(peer, now);
      peer.generation = message.generation;
      peer.floor = 0;
      peer.cursor = 0;
      peer.isUser = false;
      peer.offsetMs = Number.POSITIVE_INFINITY;
    }
    if (message.type === "list") this.#onList(peer, message, now);
    else if (message.of === this.#host.generation) this.#onListed(peer, message, now);
    if (peer.version >= message.latest) this.#onKnown(peer, now);
    this.#schedule(peer, now);
    this.#checkAnnounced(now);
  }

  #onList(peer: Peer, list: List, now: number): void {
    const has = list.has[0] === this.#host.generation ? list.has[1] : 0;
    // The member has just begun to use channels, or can be reached again.
    if (!peer.isUser || peer.tries > 2) peer.sendAt = Math.max(now, this.#answerDueAt(peer));
    peer.isUser = true;
    peer.cursor = Math.min(peer.cursor, has);
    const sentAt = this.localTime(peer.name, list.generation, list.sentAt, now);
    if (list.floor > peer.floor) {
      if (list.floor > peer.version) this.#clear(peer, now);
      peer.floor = list.floor;
    }
    if (list.base > peer.version) {
      this.#answer(peer.name, list, peer.version, []);
      return;
    }
    const isNew = list.upTo > peer.version;
    if (isNew && !this.#hasSpace(peer, list, now)) {
      this.#host.onFull();
      return;
    }
    const starts: Start[] = [];
    const changed: [channel: string, isListed: boolean][] = [];
    for (const { channel, version, ageMs } of list.changes) {
      peer.listings ??= new Map();
      const { listings } = peer;
      if (isNew && listings.get(channel)?.version !== version) {
        this.#listings -= listings.size;
        if (listings.delete(channel)) changed.push([channel, false]);
        if (ageMs !== undefined) {
          const since = sentAt - ageMs;
          listings.set(channel, { version, since, at: this.#unknown.has(peer) ? Math.max(since, peer.metAt) : sentAt });
          changed.push([channel, true]);
        }
        this.#listings += listings.size;
      }
      const listing = listings.get(channel);
      if (listing?.version !== version || ageMs === undefined) continue;
      // The copy with the shortest delay gives the best estimate.
      listing.since = Math.min(listing.since, sentAt - ageMs);
      const start = this.#host.startOf(channel, listing.since, now);
      if (start) starts.push(start);
    }
    peer.version = Math.max(peer.version, list.upTo);
    // The starts precede the messages.
    this.#answer(peer.name, list, list.upTo, starts);
    for (const [channel, isListed] of changed) this.#host.onListing(channel, peer.name, isListed, now);
  }

  /** A member's first list may have crossed this node's first list. That one is not repeated while its answer may be under way. */
  #answerDueAt({ tries, sendAt }: Peer): number {
    return tries === 1
      ? Math.min(sendAt, sendAt - greetEveryMs + this.#peers.size * crossingMs)
      : Number.NEGATIVE_INFINITY;
  }

  #hasSpace(peer: Peer, { changes }: List, now: number): boolean {
    const more = changes.reduce((sum, { ageMs }) => sum + Number(ageMs !== undefined), 0);
    if (this.#listings + more > maxListings) this.#dropFailed(now, now);
    return this.#listings + more <= maxListings && (peer.listings?.size ?? 0) + more <= 2 * maxSubscriptions;
  }

  #answer(to: string, { generation: of, base, sentAt }: List, upTo: number, starts: readonly Start[]): void {
    const batch = { generation: this.#host.generation, latest: this.#own.latest, base, upTo, sentAt };
    this.#transport.send(to, { type: "listed", ...batch, of, opens: this.#host.opens(), starts });
  }

  #onListed(peer: Peer, { base, upTo, sentAt, opens, starts }: Listed, now: number): void {
    if (base > peer.cursor || upTo > this.#own.latest) return;
    if (upTo < base) {
      if (base === peer.cursor) [peer.cursor, peer.sendAt] = [upTo, now];
      return;
    }
    if (upTo < peer.cursor) return;
    if (this.#isLate(peer, sentAt, starts, now)) {
      if (upTo === peer.cursor && !peer.isAsked) return;
      peer.margin ??= new Margin();
      if (peer.margin.onLateAnswer(sentAt, now)) peer.sendAt = peer.margin.since;
      return;
    }
    const answer = { generation: opens, knownAt: peer.generationAt, isFirst: peer.isFirst };
    for (const start of starts)
      if ((this.#own.versionOf(start.channel) ?? upTo + 1) <= upTo) this.#host.onStart(peer.name, start, answer, now);
    const last = peer.answers.at(-1);
    if (upTo > (last?.version ?? 0)) {
      const earlier = last?.generation === opens ? peer.answers.slice(0, -1) : peer.answers.slice(1 - maxAnswers);
      peer.answers = [...earlier, { ...answer, version: upTo }];
    }
    // An answer to a repeated list does not double the lists in flight.
    if (upTo > peer.cursor || upTo === this.#own.latest) {
      peer.tries = 0;
      peer.margin = undefined;
      this.#delays.onAnswer(peer.name, now);
    }
    peer.sendAt = peer.tries === 0 ? now + (upTo < this.#own.latest ? 0 : greetEveryMs) : peer.sendAt;
    peer.cursor = upTo;
    peer.isAsked = false;
  }

  /** Whether the member may have read the list so late that a start skips messages. */
  #isLate({ margin }: Peer, sentAt: number, starts: readonly Start[], now: number): boolean {
    const delayMs = now - sentAt - (margin && sentAt >= margin.since ? margin.ms : 0);
    const maySkip = ({ channel, last }: Start) => last > 0 && delayMs > this.#host.toleratedMs(channel, sentAt);
    return delayMs >= lateMs || starts.some(maySkip);
  }

  /** Has a list sent to a member if it lacks changes or owes an answer. */
  #schedule(peer: Peer, now: number): void {
    const isBehind = peer.isAsked || peer.cursor < this.#own.latest;
    if (peer.failedAt !== undefined || !(isBehind || this.#unknown.has(peer))) {
      peer.tries = 0;
      this.#due.delete(peer);
      return;
    }
    if (isBehind && peer.tries === 0) peer.sendAt = now;
    this.#due.add(peer);
    this.nextDeadline = Math.min(this.nextDeadline, peer.sendAt);
  }

  #send(peer: Peer, now: number): void {
    const { latest, floor } = this.#own;
    const transport = this.#transport;
    const isLong = peer.isUser && latest - peer.cursor > manyChanges && transport.reaches(peer.name);
    const bytes = isLong ? frameBytes : transport.packetBytes;
    const { changes, upTo } = this.#own.read(peer.cursor, bytes - listOverhead, Math.floor(now));
    const list: List = {
      type: "list",
      generation: this.#host.generation,
      latest,
      floor,
      base: peer.cursor,
      // A simulated clock may be set back to before its start.
      sentAt: Math.max(0, Math.floor(now)),
      has: [peer.generation, peer.version],
      upTo,
      changes: changes.map(({ channel, version, ageMs }) => {
        const marginMs = this.#host.marginMs(channel) + (peer.margin?.ms ?? 0);
        return { channel, version, ageMs: ageMs === undefined ? undefined : ageMs + marginMs };
      }),
    };
    transport.send(peer.name, list, isLong);
    this.#delays.onQuestion(peer.name, now);
    peer.sendAt = now + (++peer.tries * greetEveryMs <= answerMs ? greetEveryMs : greetLaterMs);
  }

  #onKnown(peer: Peer, now: number): void {
    if (this.#unknown.delete(peer) && this.isComplete) this.#host.onComplete(now);
  }

  #checkAnnounced(now: number): void {
    if (this.#isChanged) return;
    for (let first = this.#announcing.first; first; first = this.#announcing.first) {
      for (const { name, cursor } of this.#due) {
        const checkAt = cursor < first.version ? this.#delays.waitFor(name, now) : undefined;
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
      if (peer.listings && peer.failedAt !== undefined && peer.failedAt <= until) this.#clear(peer, now);
  }

  /** Forgets a member's list. */
  #clear(peer: Peer, now: number): void {
    const channels = [...(peer.listings?.keys() ?? [])];
    this.#listings -= channels.length;
    peer.listings = undefined;
    peer.version = 0;
    if (peer.failedAt === undefined) this.#unknown.add(peer);
    for (const channel of channels) this.#host.onListing(channel, peer.name, false, now);
  }
}
