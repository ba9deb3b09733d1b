/**
 * Exchanges calls with the other servers. A call is numbered, logged, and sent on the links of the servers that need it. A server that
 * may have missed calls, after a lost link or an unconfirmed route, asks for a replay from its position.
 */

import { NodeError } from "@hearsay/node/api/errors";
import { CallLog } from "./call-log.ts";
import type { Switchboard } from "./feature.ts";
import { HoldBack, type ReceivedCall } from "./hold-back.ts";
import { MAX_QUEUE_BYTES } from "./link.ts";
import {
  type Call,
  CallType,
  type Control,
  type Delivery,
  type Hello,
  ItemKind,
  MAX_VALUE_BYTES,
  MiB,
  type NumberedCall,
  type Reply,
  type Request,
  readCall,
  readControl,
  writeCall,
} from "./messages.ts";
import type { ServerCounts } from "./metrics.ts";
import { type Origin, Origins, type Pause, tellProgress } from "./origins.ts";
import type { Peer, PeerEvents } from "./peer.ts";
import { type PeerHost, Peers, SILENCE_MS } from "./peers.ts";
import { type Asking, Question } from "./question.ts";
import { joinsOf, keysOf, Routes } from "./routes.ts";
import type { Sessions } from "./sessions.ts";

/** Most bytes of this server's calls that are kept for replays. */
const LOG_BYTES = 16 * MiB;
/** A peer that gets no calls is told the position after this many logged bytes, or after this time in ms. */
const POSITION_BYTES = MiB;
const POSITION_MS = 60_000;
/** Interval of `review`: ms. */
export const REVIEW_MS = 250;
/** Interval at which the links that have carried calls are checked: ms. */
const CHECK_MS = 1000;
/** The interval with routing, where the only purpose of a check is to report a silent server: ms. */
const ROUTED_CHECK_MS = 10_000;
/** In a pause of this length, other members may declare this one failed: ms. */
const LONG_PAUSE_MS = 3000;
/** A closing server does not wait for calls of this age: ms. */
const QUIET_MS = 5000;
/** A replay begins this much earlier than asked, because the offset between the clocks is an estimate: ms. */
const CLOCK_MARGIN_MS = 1000;
/** The control messages that still count after their sender has left. Its requests would get no reply. */
const LEAVER_CONTROLS: ReadonlySet<Control["is"]> = new Set(["resumed", "position", "goodbye"]);

export interface ExchangeHost extends PeerHost {
  readonly sessions: Sessions | undefined;
  awaitsJoin(): boolean;
  deliver(delivery: Delivery): void;
  onMissed(from: string, count: number, cause: keyof ServerCounts["missed"], reason: string): void;
  /** Handles a request about sessions. */
  onRequest(peer: Peer, request: Request): unknown;
}

export class Exchange implements PeerEvents {
  readonly peers: Peers;
  readonly origins: Origins;
  /** The open questions of this server, by the number of the call. */
  readonly questions = new Map<number, Question>();
  /** Undefined without the routing by rooms. */
  readonly routes: Routes | undefined;
  /** The number of this server's latest call. */
  seq = 0;
  readonly #host: ExchangeHost;
  readonly #log = new CallLog(LOG_BYTES);
  #calledAt = 0;
  #checkedAt = 0;
  #checks = 0;
  #longPause: Pause = { start: Number.NEGATIVE_INFINITY, end: Number.NEGATIVE_INFINITY };
  #reviewedAt: number;
  #pausedAt = Number.NEGATIVE_INFINITY;

  constructor(switchboard: Switchboard, key: string, abilities: Omit<Hello, "id">, host: ExchangeHost) {
    this.#host = host;
    this.peers = new Peers(switchboard, key, abilities, this, host);
    this.origins = new Origins(this.peers, (origin) => host.sessions?.onCrash(origin));
    this.routes = abilities.routesByRooms ? new Routes(this.peers) : undefined;
    this.#reviewedAt = this.peers.startedAt;
  }

  /**
   * Sends a call. Returns the peers that need it, and its source for the local sessions.
   * @param timeoutMs set in a question
   * @throws NodeError BAD_VALUE, VALUE_TOO_LARGE
   */
  send(call: Call, timeoutMs?: number) {
    this.peers.readMembers();
    const at = this.peers.now();
    const seq = this.seq + 1;
    const text = writeCall(call, seq, at, timeoutMs);
    this.seq = seq;
    this.#calledAt = at;
    // After a pause, announcements may still wait in the sockets. A replay repairs that, but too late for a question.
    const wasPaused = at - this.#reviewedAt > SILENCE_MS || at - this.#pausedAt < SILENCE_MS;
    const keys = this.routes && keysOf(call);
    const joins = this.routes && call.type === CallType.join ? joinsOf(readCall(text)) : undefined;
    const selected = wasPaused && timeoutMs ? undefined : this.routes?.select(keys);
    this.#log.add({ seq, at, text, to: selected?.map(({ name }) => name), keys, joins });
    const receivers = selected ?? [...this.peers.all.values()];
    for (const peer of receivers) {
      if (!peer.subscription.isOpen) continue;
      peer.link.send(ItemKind.call, text);
      this.#noteTold(peer, at);
      if (joins) void this.routes!.expect(peer, joins);
    }
    return { receivers, source: { id: this.peers.hello.id, seq, text } };
  }

  /**
   * Sends a question, and resolves when all answers have arrived.
   * @throws NodeError BAD_VALUE, VALUE_TOO_LARGE, at once
   */
  ask(call: Call, asking: Asking): Promise<void> {
    const { peers, questions } = this;
    const now = peers.now();
    for (const peer of peers.all.values()) peer.greetIfStarting(now);
    const { receivers, source } = this.send(call, asking.timeoutMs);
    return new Promise((resolve, reject) => {
      const cancel = peers.limit(asking.timeoutMs, () => question.timeOut());
      const question = new Question(call.nsp, asking, (error) => {
        cancel();
        questions.delete(source.seq);
        peers.checkWaits();
        if (error) reject(error);
        else resolve();
      });
      questions.set(source.seq, question);
      question.awaitsJoin = this.#host.awaitsJoin();
      question.awaitPeers(receivers);
    });
  }

  /** Tells a peer that it has been sent all calls so far that it needs. */
  tellPosition(peer: Peer | undefined): void {
    if (!peer?.subscription.isOpen) return;
    peer.tell({ is: "position", seq: this.seq, at: this.#calledAt });
    this.#noteTold(peer, this.peers.now());
  }

  review(): void {
    const now = this.peers.now();
    if (now - this.#reviewedAt > SILENCE_MS) this.#pausedAt = now;
    if (now - this.#reviewedAt > LONG_PAUSE_MS) this.#longPause = { start: this.#reviewedAt, end: now };
    this.#reviewedAt = now;
    this.peers.readMembers();
    for (const peer of this.peers.all.values()) peer.greetIfDue(now);
    this.peers.checkWaits();
    this.#log.trim(now);
    for (const question of this.questions.values()) {
      if (!question.awaitsJoin || this.#host.awaitsJoin()) continue;
      question.awaitsJoin = false;
      question.awaitPeers(this.peers.all.values());
    }
    this.routes?.review();
    for (const [name, count] of this.origins.review(this.#longPause))
      this.#host.onMissed(name, count, "sender-ended", "that server has stopped");
    for (const origin of this.origins.all.values()) {
      if (origin.goneAt !== undefined && (origin.kept || origin.hasClosed)) this.#abandonBehind(origin);
    }
    for (const peer of this.peers.all.values()) {
      const { seq, bytes, at } = peer.subscription.told;
      const isDue = this.#log.totalBytes - bytes > POSITION_BYTES || now - at > POSITION_MS;
      if (seq < this.seq && isDue) this.tellPosition(peer);
    }
    if (now < this.#checkedAt + (this.routes ? ROUTED_CHECK_MS : CHECK_MS)) return;
    this.#checkedAt = now;
    void this.#checkLinks();
  }

  /** Asks the peers to confirm the latest call. Without routing, a peer that answers passes the calls on to the silent peers. */
  async #checkLinks(): Promise<void> {
    const { peers, seq } = this;
    const turn = this.#checks++;
    const living = [...peers.all.values()].filter(({ status, hello }) => status === "alive" && hello);
    const isReached = ({ subscription: { reachedSeq, told } }: Peer) => reachedSeq >= (this.routes ? told.seq : seq);
    const busy = new Set<Peer>();
    const check = async (peer: Peer) => {
      const overtakesCalls = peer.link.queuedBytes > 0;
      if (!(await peers.check(peer))) return;
      if (overtakesCalls) busy.add(peer);
      else peer.subscription.reachedSeq = seq;
    };
    await Promise.all(living.filter((peer) => !isReached(peer)).map(check));
    if (this.routes) return;
    const helpers = living.filter(isReached);
    for (const peer of living) {
      // A link that was just lost is probably back soon, and then also carries the answers to questions.
      if (isReached(peer) || busy.has(peer) || peers.now() < peer.downSince + SILENCE_MS) continue;
      // The link between one helper and the peer may be cut, too.
      helpers[turn % helpers.length]?.tell({ is: "unreached", name: peer.name });
    }
  }

  /** Resolves when the peers have all calls and this server has all answers, or after `ms`. */
  async drain(ms: number): Promise<void> {
    const { peers } = this;
    const end = peers.now() + ms;
    const hasNewCalls = this.seq > 0 && peers.now() <= this.#calledAt + QUIET_MS;
    // With routing, a peer that lacks the last position would take the calls for other servers as missed.
    const isQuiet = this.seq === 0 || (!this.routes && !hasNewCalls);
    if (isQuiet && this.questions.size === 0) return;
    let isConfirmed = false;
    const confirm = async (peer: Peer) => {
      await peers.until(() => peer.status !== "alive" || peer.subscription.isOpen, end - peers.now());
      // A peer that distrusts this server's routes answers the position with a request for a replay.
      for (let confirmed = 0, seq = this.seq; confirmed < 2 && peers.now() < end; seq = this.seq) {
        this.tellPosition(peer);
        if (!(await peers.request(peer, { is: "sync" }, end - peers.now()))) return;
        isConfirmed = true;
        confirmed = seq === this.seq ? confirmed + 1 : 0;
      }
    };
    await peers.until(() => this.questions.size === 0 && !this.#host.awaitsJoin(), ms / 2);
    const isSkipped = ({ name, hello }: Peer) => peers.stop.isSilent(name) && isConfirmed && hello !== undefined;
    await Promise.all(
      Array.from(peers.all.values(), (peer) => peers.stop.unless(() => isSkipped(peer), confirm(peer))),
    );
    // A server that has had a link learns of its loss from a server that has confirmed the calls.
    // A server that has only just joined has had no time to link.
    const silentSince = Math.min(end, peers.now()) - SILENCE_MS;
    const unaware = [...peers.all.values()].find(
      ({ status, hello, downSince }) => status === "alive" && (!isConfirmed || (!hello && downSince < silentSince)),
    );
    if (hasNewCalls && (unaware || (!isConfirmed && this.#host.awaitsJoin()))) {
      const name = unaware?.name ?? "the pool";
      const cause = new NodeError("CLOSED", `${name} did not confirm receipt within ${ms} ms of this server closing`);
      this.#host.report("the last messages may be lost", cause);
    }
    await peers.until(() => this.questions.size === 0, end - peers.now());
  }

  close(error: NodeError): void {
    // A server without calls has not waited for its links, and would count as crashed without a goodbye.
    if (this.seq === 0) for (const { link } of this.peers.all.values()) link.cutHandshakeShort();
    for (const peer of this.peers.linked()) {
      this.tellPosition(peer);
      peer.tell({ is: "goodbye" });
    }
    this.peers.close();
    for (const question of this.questions.values()) question.end(error);
  }

  onUp(peer: Peer, before: Hello | undefined): void {
    if (!this.origins.of(peer)) this.#host.sessions?.onFirstLink(peer.hello!.id, this.peers.startedAt);
    this.origins.onUp(peer, before);
    this.routes?.onUp(peer);
    const origin = this.origins.of(peer)!;
    peer.subscription.awaitsRooms = origin.hasBacklog && !origin.kept;
    peer.holdBack = new HoldBack(origin, (call) => this.#accept(peer, origin, call));
    this.resume(peer, this.peers.startedAt);
  }

  onGone(peer: Peer): void {
    const origin = this.origins.of(peer);
    for (const question of this.questions.values()) {
      // The peer's answer may wait behind its calls.
      if (origin) origin.afterCalls(() => question.stopAwaiting(peer.name));
      else question.stopAwaiting(peer.name);
    }
    this.origins.onGone(origin, peer, peer.status === "absent");
  }

  onItem(peer: Peer, kind: number, text: string): void {
    try {
      if (kind === ItemKind.control) this.#onControl(peer, readControl(text), text.length);
      else this.#onCall(peer, text, kind === ItemKind.skipped);
    } catch (error) {
      this.#host.report(`failed to process a message from ${peer.name}`, error);
    }
  }

  #onCall(peer: Peer, text: string, isSkipped: boolean): void {
    const call = readCall(text);
    const at = peer.link.localTime(call.at);
    const holdBack = peer.holdBack!;
    holdBack.onCall({ seq: call.seq, at, text, call, isForOthers: isSkipped && at < peer.unconfirmedSince });
    if (holdBack.bytes > MAX_QUEUE_BYTES) peer.link.reset();
  }

  #accept(peer: Peer, origin: Origin, { call, text, at, isForOthers }: ReceivedCall): void {
    if (call.type === CallType.join && this.routes && !origin.kept) peer.subscription.awaitsRooms = true;
    this.#apply(origin, call, text, at, call.seq <= origin.seq || isForOthers);
  }

  #apply(origin: Origin, call: NumberedCall, text: string, at: number, isRepeated: boolean): void {
    const { seq, timeoutMs } = call;
    const seqBefore = origin.seq;
    if (seq > origin.seq) {
      origin.seq = seq;
      origin.at = at;
      origin.kept?.add({ seq, at, text });
    }
    const question = timeoutMs > 0 ? { deadline: at + timeoutMs, reply: this.#replyTo(origin, seq) } : undefined;
    const delivery = { call, at, source: { id: origin.id, seq, text }, isRepeated, question };
    const deliver = this.#guarded(origin, () => this.#host.deliver(delivery));
    const run = () => {
      deliver();
      this.#host.sessions?.onApplied(delivery.source);
    };
    origin.addCall(run, text.length, seqBefore);
  }

  /** Wraps a step that calls the program's listeners. */
  #guarded({ name }: Origin, step: () => void): () => void {
    return () => {
      try {
        step();
      } catch (error) {
        this.#host.report(`failed to process a message from ${name}`, error);
      }
    };
  }

  #replyTo(origin: Origin, seq: number): Reply {
    return (items, total) => {
      const peer = this.peers.all.get(origin.name);
      if (peer?.hello?.id === origin.id) peer.tell({ is: "answer", seq, items, total }, MAX_VALUE_BYTES);
    };
  }

  #onControl(peer: Peer, control: Control, bytes: number): void {
    if (peer.hasLeft && !LEAVER_CONTROLS.has(control.is)) return;
    const origin = this.origins.of(peer)!;
    switch (control.is) {
      case "sync":
        this.#onSync(peer, origin, control);
        break;
      case "watch":
        peer.subscription.watches++;
        this.tellPosition(this.peers.all.get(control.holder));
        peer.reply(control, this.seq);
        break;
      case "reply":
        peer.requests.get(control.id)?.(control.value);
        break;
      case "resume":
        this.#replay(peer, control);
        break;
      case "resumed":
        this.#onResumed(peer, origin, control);
        break;
      case "position":
        this.#onPosition(peer, origin, control.seq, peer.link.localTime(control.at));
        break;
      case "answer": {
        const answer = () => this.questions.get(control.seq)?.onAnswer(peer.name, control.items, control.total);
        origin.afterCalls(this.#guarded(origin, answer), bytes);
        break;
      }
      case "rooms":
        this.routes?.onRooms(peer, control.keys, control.state);
        break;
      case "unwatch":
        peer.subscription.watches = Math.max(0, peer.subscription.watches - 1);
        break;
      case "goodbye":
        origin.hasClosed = true;
        peer.drop("absent");
        break;
      case "progress":
        this.origins.onProgress(peer, control);
        // No relay brings the calls of a server that this one has never met. With routing, only final positions are comparable.
        if (!this.origins.all.has(control.id) && !control.isLiving && (!this.routes || control.hasClosed))
          this.#host.sessions?.onDropped(control.id, control.seq, peer.link.localTime(control.at));
        break;
      case "unreached":
        tellProgress(this.peers.all.get(control.name), origin);
        break;
      case "relay": {
        const [sender, call] = [this.origins.all.get(control.id), readCall(control.call)];
        if (!sender?.kept || call.seq !== sender.seq + 1) break;
        this.#abandonBehind(sender);
        this.#apply(sender, call, control.call, peer.link.localTime(control.at), false);
        break;
      }
      default:
        this.#serve(peer, control).catch((error) =>
          this.#host.report(`failed to process a request from ${peer.name}`, error),
        );
    }
  }

  #onPosition(peer: Peer, origin: Origin, seq: number, at: number): void {
    if (peer.holdBack!.onPosition(at)) {
      origin.seq = Math.max(origin.seq, seq);
      origin.at = at;
      origin.afterCalls(() => this.#host.sessions?.onReplayed(origin.id));
    }
    if (peer.holdBack!.hasGap) this.resume(peer);
    else peer.unconfirmedSince = Number.POSITIVE_INFINITY;
  }

  #onSync(peer: Peer, origin: Origin, request: Control & { is: "sync" }): void {
    const { subscription } = peer;
    if (subscription.awaitsRooms && !request.isUrgent) {
      subscription.awaitsRooms = false;
      origin.afterCalls(() => subscription === peer.subscription && peer.reply(request, true));
    } else peer.reply(request, true);
  }

  async #serve(peer: Peer, request: Request & { id: number }): Promise<void> {
    const { subscription } = peer;
    const value = await this.#host.onRequest(peer, request);
    // The ids of a restarted peer begin anew, so a reply belongs to the link of its request.
    if (subscription === peer.subscription) peer.reply(request, value);
  }

  /** Requests a replay, if one is due. */
  resume(peer: Peer, from = peer.unconfirmedSince): void {
    if (peer.isSilent || !peer.holdBack?.takeRequest()) return;
    const origin = this.origins.of(peer)!;
    let [after, since] = [origin.seq, Math.max(from, this.peers.startedAt)];
    for (const session of this.#host.sessions?.behind(origin.id) ?? []) {
      after = Math.min(after, session.positions.get(origin.id) ?? 0);
      since = Math.min(since, session.since);
    }
    peer.tell({ is: "resume", token: 1, after, since, received: origin.seq, applied: origin.appliedSeq });
  }

  #replay(peer: Peer, { token, after, since, received, applied }: Control & { is: "resume" }): void {
    const { subscription, link, name } = peer;
    const { droppedSeq, droppedAt } = this.#log;
    const earliest = link.localTime(since) - CLOCK_MARGIN_MS;
    peer.tell({ is: "resumed", token, droppedSeq, droppedAt });
    const joined = new Set<string>();
    // A `socketsJoin` that the peer has received, and not applied, selects later calls, too.
    for (const call of this.#log.after(Math.min(after, applied))) {
      const { seq, at, text, to, keys, joins = [] } = call;
      const isAddressed = !to || to.includes(name);
      // A restarted server answers the open questions from before its start, with no items.
      const isAsked = isAddressed && this.questions.has(seq);
      const isNeeded = !keys || keys.some((key) => joined.has(key)) || this.routes!.needs(peer, keys, isAddressed);
      if (!isAsked && !isNeeded) continue;
      for (const key of joins) joined.add(key);
      const wasSent = (isAddressed && seq > subscription.openedSeq) || subscription.replayed.has(call);
      const isHeld = seq > received && wasSent;
      if (seq <= after || isHeld || (at < earliest && !isAsked)) continue;
      link.send(isAddressed ? ItemKind.call : ItemKind.skipped, text);
      subscription.replayed.add(call);
    }
    if (!subscription.isOpen) subscription.openedSeq = this.seq;
    subscription.isOpen = true;
    this.tellPosition(peer);
    if (joined.size > 0) void this.routes!.expect(peer, [...joined]);
  }

  #onResumed(peer: Peer, origin: Origin, { droppedSeq, droppedAt }: Control & { is: "resumed" }): void {
    if (peer.holdBack?.replay !== "requested") return;
    const at = peer.link.localTime(droppedAt);
    this.#host.sessions?.onDropped(origin.id, droppedSeq, at);
    const count = peer.holdBack.beginReplay(droppedSeq);
    if (count <= 0) return;
    if (at >= this.peers.startedAt) {
      this.#host.onMissed(
        peer.name,
        count,
        "not-kept",
        `${origin.kept ? count : `up to ${count}`} had already been discarded`,
      );
    }
    origin.seq = droppedSeq;
  }

  /** Only the origin itself could replay the calls that this server had before a session arrived without them. */
  #abandonBehind({ id, appliedSeq, at }: Origin): void {
    this.#host.sessions?.onDropped(id, appliedSeq, at);
  }

  #noteTold({ subscription: { told } }: Peer, now: number): void {
    told.seq = this.seq;
    told.bytes = this.#log.totalBytes;
    told.at = now;
  }
}
