/**
 * Moves sessions between servers, as a snapshot with a replay:
 *
 * 1. The taker records all calls from now on, and asks each server to send it all calls (`watch`). Each names its latest call.
 * 2. The holder waits for these calls, and then gives up the sessions, with its position in the calls of each server (`release`).
 * 3. The taker applies the recorded calls after these positions, announces the sessions' rooms, and ends the watch.
 *
 * A silent server delays a move by less than a second. The sessions are then behind that server, until it has replayed its calls.
 */

import type { Exchange } from "./exchange.ts";
import {
  type Delivery,
  decode,
  encode,
  MiB,
  malformed,
  type Positions,
  type Report,
  type Request,
  readCall,
} from "./messages.ts";
import { type Peer, SILENCE_MS } from "./peers.ts";
import { type LoggedEvent, Session, type Sessions } from "./sessions.ts";

/** Longest wait for the server that has a session, in each step: ms. */
const HOLDER_MS = 3000;
/** A session that is on its way between two servers can escape a search. */
const SEARCHES = 3;
/** Most sessions in one move. */
const BATCH_SESSIONS = 2000;
/** Most bytes of one session's events and data in a move. A move of this size takes no further session. */
const BATCH_BYTES = 8 * MiB;
/** Bytes that an event counts in addition to its text, and for each session that logs it. */
const EVENT_COST_BYTES = 64;
const REFERENCE_BYTES = 8;
/** Socket.IO's private ids have 20 characters. */
const MAX_PID_LENGTH = 100;

/** Times are by the holder's clock. */
interface MovedSession {
  nsp: string;
  sid: string;
  pid: string;
  since: number;
  storedAt: number;
  /** The encoded rooms and data. */
  state: Uint8Array;
  floor: string | undefined;
  /** Indexes into `Release.events`. */
  events: number[];
  positions: Positions;
}

interface Release {
  sessions: MovedSession[];
  events: [offset: string, bytes: Uint8Array][];
  /** The ids of the servers that cannot return. */
  ended: string[];
}

export class SessionMoves {
  readonly #exchange: Exchange;
  readonly #sessions: Sessions;
  readonly #report: Report;
  /** By private id: the sessions that this server searches for, and those that it is taking. */
  readonly #searches = new Map<string, Promise<void>>();
  readonly #incoming = new Map<string, Promise<void>>();
  /** For each open move: the calls since its beginning. */
  readonly #recordings = new Set<Delivery[]>();
  isClosing = false;

  constructor(exchange: Exchange, sessions: Sessions, report: Report) {
    this.#exchange = exchange;
    this.#sessions = sessions;
    this.#report = report;
  }

  record(delivery: Delivery): void {
    if (!delivery.source || delivery.question || delivery.isRepeated) return;
    for (const recording of this.#recordings) recording.push(delivery);
  }

  /** Brings a session to this server, if another server has it. */
  fetch(pid: string): Promise<void> {
    const search = this.#searches.get(pid) ?? this.#search(pid).finally(() => this.#searches.delete(pid));
    this.#searches.set(pid, search);
    return search;
  }

  /** Hands the stored sessions to other servers, for at most `ms`. */
  async handOver(ms: number): Promise<void> {
    const { peers, origins } = this.#exchange;
    const end = peers.now() + ms;
    await Promise.all(this.#incoming.values());
    const refusers = new Set<Peer>();
    const { stored } = this.#sessions;
    while (stored.size > 0 && peers.now() < end) {
      // The first server that answers is not frozen, and probably the least busy one.
      const candidates = peers.linked().filter((peer) => peer.hello?.recovers && !refusers.has(peer));
      const heir = await firstToAgree(candidates, (peer) => peers.request(peer, { is: "sync" }, end - peers.now()));
      if (!heir) return;
      const { doubtfulUntil } = origins;
      const batch = [...stored].filter(({ since }) => since > doubtfulUntil).slice(0, BATCH_SESSIONS);
      await peers.request(heir, { is: "adopt", pids: batch.map(({ pid }) => pid) }, end - peers.now());
      if (batch.every((session) => stored.has(session))) refusers.add(heir);
    }
  }

  async onRequest(peer: Peer, request: Request): Promise<unknown> {
    if (request.is === "find") return this.#sessions.byPid.has(request.pid) || this.#incoming.has(request.pid);
    if (request.is === "release") return this.#release(peer, request);
    if (request.is !== "adopt" || this.isClosing) return false;
    await this.#take(peer, request.pids.slice(0, BATCH_SESSIONS));
    return true;
  }

  async #search(pid: string): Promise<void> {
    const { peers } = this.#exchange;
    const isHere = () => this.#sessions.byPid.has(pid) || this.isClosing;
    for (let search = 1, misses = 0; search <= SEARCHES && misses < 2 && pid.length <= MAX_PID_LENGTH; search++) {
      await this.#incoming.get(pid);
      if (isHere()) return;
      const holder = await this.#findHolder(pid);
      if (holder && !isHere()) await this.#take(holder, [pid]);
      else if (++misses === 1) await peers.greeted(HOLDER_MS);
    }
    await this.#incoming.get(pid);
  }

  async #findHolder(pid: string): Promise<Peer | undefined> {
    const { peers } = this.#exchange;
    const candidates = peers.linked().filter(({ hello, intake }) => hello?.recovers && intake !== "silent");
    return firstToAgree(candidates, async (peer) => {
      const has = await peers.request(peer, { is: "find", pid }, HOLDER_MS);
      if (has === undefined) peer.distrust(peers.now());
      return has;
    });
  }

  /** Never rejects. */
  async #take(holder: Peer, wanted: readonly string[]): Promise<void> {
    const running = wanted.map((pid) => this.#incoming.get(pid));
    const pids = wanted.filter((pid) => !this.#incoming.has(pid) && !this.#sessions.byPid.has(pid));
    if (pids.length > 0) {
      const move = this.#move(holder, pids)
        .catch((error) => this.#report(`sessions of ${holder.name} are lost`, error))
        .finally(() => {
          for (const pid of pids) this.#incoming.delete(pid);
        });
      for (const pid of pids) this.#incoming.set(pid, move);
      running.push(move);
    }
    await Promise.all(running);
  }

  async #move(holder: Peer, pids: string[]): Promise<void> {
    const { peers, origins } = this.#exchange;
    const recording: Delivery[] = [];
    this.#recordings.add(recording);
    // The recording has the calls after these positions. No server can replay the calls of a server that is gone.
    const required: Positions = [[peers.hello.id, this.#exchange.seq]];
    for (const { id, seq, kept, goneAt, hasClosed } of origins.all.values()) {
      if (hasClosed || (kept && goneAt !== undefined)) required.push([id, seq]);
    }
    const watched = peers.linked().filter(({ intake }) => intake !== "silent");
    const subscriptions = watched.map(({ subscription }) => subscription);
    try {
      const marks = (await Promise.all(watched.map((peer) => this.#watch(peer, holder)))).flat();
      this.#exchange.tellPosition(holder);
      const until = [...required, ...marks.map(({ id, seq }): Positions[number] => [id, seq])];
      const deadline = peers.now() + HOLDER_MS;
      const release = (await peers.request(holder, { is: "release", pids, until, deadline }, HOLDER_MS + SILENCE_MS)) as
        | Release
        | undefined;
      if (!release) return;
      // The holder's times convert too late by the transit time. A late `since` would exclude calls made just after the connection.
      const tripMs = marks.find(({ peer }) => peer === holder)?.tripMs ?? HOLDER_MS;
      for (const moved of release.sessions) moved.since -= tripMs;
      const current = marks.filter(({ peer, subscription }) => peer.subscription === subscription);
      const sessions = this.#install(holder, release, required, new Map(current.map(({ id, seq }) => [id, seq])));
      for (const delivery of recording) {
        const lacking = [...sessions].filter(({ behind }) => !behind.has(delivery.source!.id));
        // The program may have changed the arguments of its own calls since.
        this.#sessions.apply({ ...delivery, call: readCall(delivery.source!.text) }, new Set(lacking));
      }
      for (const peer of peers.linked()) {
        if ([...sessions].some(({ behind }) => behind.has(peer.hello!.id))) this.#exchange.catchUp(peer);
      }
    } finally {
      this.#recordings.delete(recording);
      for (const [i, peer] of watched.entries())
        if (peer.subscription === subscriptions[i]) peer.tell({ is: "unwatch" });
    }
  }

  /** Returns the peer's latest call before the watch, if the peer answers. */
  async #watch(peer: Peer, holder: Peer) {
    const { peers } = this.#exchange;
    const timeoutMs = peer === holder ? HOLDER_MS : SILENCE_MS;
    const askedAt = peers.now();
    const seq = await peers.request(peer, { is: "watch", holder: holder.name }, timeoutMs);
    const tripMs = peers.now() - askedAt;
    if (typeof seq === "number") return [{ peer, id: peer.hello!.id, seq, subscription: peer.subscription, tripMs }];
    peer.distrust(peers.now());
    return [];
  }

  /** @param marks by the id of a server: the call after which the recording has all of its calls */
  #install(holder: Peer, release: Release, required: Positions, marks: ReadonlyMap<string, number>): Set<Session> {
    const { peers, origins } = this.#exchange;
    const events = release.events.map(
      ([offset, bytes]): LoggedEvent => ({
        offset,
        text: Buffer.from(bytes).toString("latin1"),
        at: peers.now(),
        bytes: 0,
      }),
    );
    const installed = new Set<Session>();
    for (const moved of release.sessions) {
      const [rooms, data] = decode(Buffer.from(moved.state).toString("latin1")) as [string[], unknown];
      const hasTexts = [moved.nsp, moved.sid, moved.pid].every((text) => typeof text === "string");
      const hasEvents = moved.events.every((index) => Number.isInteger(index) && events[index]);
      if (!hasTexts || !hasEvents || !Array.isArray(rooms) || !Number.isFinite(moved.since + moved.storedAt))
        throw malformed();
      const positions = new Map(moved.positions);
      const isTooEarly = required.some(([id, seq]) => (positions.get(id) ?? seq) < seq);
      if (isTooEarly || !positions.has(peers.hello.id) || this.#sessions.byPid.has(moved.pid)) continue;

      const session = new Session(moved.nsp, moved.sid, moved.pid, holder.link.localTime(moved.since));
      const mayReturn = (id: string) => !origins.all.get(id)?.isFinal && !release.ended.includes(id);
      const isCovered = (id: string) =>
        id === peers.hello.id || (positions.get(id) ?? 0) >= (marks.get(id) ?? Number.NaN);
      const ids = [...positions.keys(), ...origins.all.keys()];
      session.behind = new Set(ids.filter((id) => mayReturn(id) && !isCovered(id)));
      // The waiting calls would reach the session before the earlier ones that it lacks.
      if ([...session.behind].some((id) => origins.all.get(id)?.hasBacklog)) continue;
      session.positions = positions;
      session.floor = moved.floor;
      for (const index of moved.events) this.#sessions.log(session, events[index]!);
      this.#sessions.store(session, rooms, data, holder.link.localTime(moved.storedAt));
      installed.add(session);
    }
    return installed;
  }

  async #release(taker: Peer, { pids, until, deadline }: Request & { is: "release" }): Promise<Release | undefined> {
    const { peers, origins } = this.#exchange;
    const { subscription } = taker;
    const end = taker.link.localTime(deadline);
    await Promise.all(pids.map((pid) => this.#incoming.get(pid)));
    const isAwaited = ([id, seq]: Positions[number]) => {
      const origin = origins.all.get(id);
      if (!origin || origin.appliedSeq >= seq) return false;
      return origin.goneAt !== undefined || peers.all.get(origin.name)?.intake !== "silent";
    };
    // No server can replay the calls of a server that has ended.
    const hasLastCalls = () => [...origins.all.values()].some(({ isFinal, hasBacklog }) => isFinal && hasBacklog);
    await Promise.all([
      peers.until(() => !until.some(isAwaited) && !hasLastCalls(), SILENCE_MS),
      peers.greeted(SILENCE_MS),
    ]);
    // The taker no longer waits, and the client may be back on this server.
    if (peers.now() > end || subscription !== taker.subscription || hasLastCalls()) return undefined;

    // The program's handlers of "disconnect" make calls, so all connections end before the positions are read.
    const claimed = pids.slice(0, BATCH_SESSIONS).flatMap((pid) => this.#sessions.claim(pid) ?? []);
    const ended = [...origins.all.values()].filter(({ isFinal }) => isFinal).map(({ id }) => id);
    const release: Release = { sessions: [], events: [], ended };
    const indexes = new Map<LoggedEvent, number>();
    let bytes = 0;
    for (const session of claimed) {
      if (bytes > BATCH_BYTES || !this.#sessions.stored.has(session)) continue;
      try {
        bytes += this.#export(session, release, indexes);
      } catch (error) {
        this.#report(`the session of socket ${session.sid} cannot move to ${taker.name}`, error);
      }
      this.#sessions.remove(session);
    }
    return release;
  }

  /** Adds a session to the release, with the newest events that fit. Returns the added bytes. */
  #export(session: Session, release: Release, indexes: Map<LoggedEvent, number>): number {
    const { nsp, sid, pid, since, storedAt } = session;
    const state = Buffer.from(encode([this.#sessions.roomsOf(session), session.data]), "latin1");
    const events: number[] = [];
    let { floor } = session;
    let bytes = state.length;
    for (const event of session.events.toReversed()) {
      const { offset, text } = event;
      bytes += REFERENCE_BYTES + (indexes.has(event) ? 0 : (text?.length ?? 0) + EVENT_COST_BYTES);
      if (text === undefined || bytes > BATCH_BYTES) {
        floor = offset;
        break;
      }
      if (!indexes.has(event)) indexes.set(event, release.events.push([offset, Buffer.from(text, "latin1")]) - 1);
      events.push(indexes.get(event)!);
    }
    const positions = this.#positionsOf(session);
    release.sessions.push({ nsp, sid, pid, since, storedAt, state, floor, events: events.reverse(), positions });
    return bytes + positions.length * EVENT_COST_BYTES;
  }

  #positionsOf({ positions, behind }: Session): Positions {
    const { peers, origins, seq: ownSeq } = this.#exchange;
    const all: Positions = [[peers.hello.id, ownSeq]];
    for (const id of behind) all.push([id, positions.get(id) ?? 0]);
    for (const { id, appliedSeq } of origins.all.values()) {
      if (!behind.has(id)) all.push([id, Math.max(appliedSeq, positions.get(id) ?? 0)]);
    }
    return all;
  }
}

async function firstToAgree(peers: Peer[], ask: (peer: Peer) => Promise<unknown>): Promise<Peer | undefined> {
  const answers = peers.map(async (peer) => ((await ask(peer)) === true ? peer : Promise.reject()));
  return Promise.any(answers).catch(() => undefined);
}
