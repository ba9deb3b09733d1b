/**
 * The sessions of Socket.IO's connection state recovery. A session lives on one server, from its client's first connection on, and logs
 * the events for that client. While the client is away, the session is stored: it stays in its rooms, and calls apply to it.
 */

import { randomBytes } from "node:crypto";
import { Fifo } from "@hearsay/core";
import { Adapter, type Session as Persisted } from "socket.io-adapter";
import { type Call, CallType, type Delivery, decode, encode, MiB, type Packet } from "./messages.ts";
import type { Origin, Origins } from "./origins.ts";
import type { Routes } from "./routes.ts";
import { concerns, optionsOf, select } from "./selection.ts";

/** Most bytes of all logged events. */
export const MAX_LOG_BYTES = 64 * MiB;
/** Bytes that an event counts in addition to its text, and for each session that logs it. */
const EVENT_COST_BYTES = 192;
const REFERENCE_BYTES = 12;
/** Most stored sessions. */
export const MAX_STORED = 100_000;
/** Interval at which dropped events and expired sessions are removed: ms. */
const SWEEP_MS = 1000;
/** Longest time for which the crash of a server goes unnoticed: ms. */
const UNNOTICED_MS = 60_000;
/** The type of an event in Socket.IO's protocol. */
const EVENT = 2;

/** The parts of Socket.IO's `Socket` that the adapter uses. */
export interface Socket {
  readonly id: string;
  readonly pid?: string;
  readonly recovered?: boolean;
  readonly connected: boolean;
  readonly handshake: object;
  readonly rooms: Set<string>;
  readonly data: unknown;
  readonly acks: Map<number, unknown>;
  readonly conn: { close(discard?: boolean): void };
  join(rooms: string[]): unknown;
  leave(room: string): unknown;
  packet(packet: object): void;
  _onclose(reason: string): void;
  _cleanup(): void;
}

/** An event for one or more sessions. */
export interface LoggedEvent {
  /** The client presents the offset of its last event when it reconnects. */
  readonly offset: string;
  /** The encoded arguments. Undefined: the event was dropped. */
  text: string | undefined;
  readonly at: number;
  bytes: number;
}

export class Session {
  readonly nsp: string;
  readonly sid: string;
  /** The secret with which the client claims the session. */
  readonly pid: string;
  /** When the client first connected: ms. */
  readonly since: number;
  events: LoggedEvent[] = [];
  /** The offset of the event before `events`. */
  floor: string | undefined;
  /** Since its move: by the id of a server, the last call of that server that the session had before. */
  positions: Map<string, number> = NO_POSITIONS;
  /** The ids of the servers that have yet to replay the calls after these positions. */
  behind: Set<string> = NOT_BEHIND;
  /** False if the session may lack an event. */
  isComplete = true;
  /** Set while the client is connected. */
  socket: Socket | undefined;
  data: unknown;
  storedAt = 0;
  restoredAt = Number.NEGATIVE_INFINITY;
  /** The move that has sent this session to another server. Unless that server refuses it, this copy serves no client. */
  sentIn: string | undefined;
  /** Set while a recovered client passes the middlewares: what to do when it is connected. */
  deferred: ((socket: Socket) => void)[] | undefined;

  constructor(nsp: string, sid: string, pid: string, since: number) {
    this.nsp = nsp;
    this.sid = sid;
    this.pid = pid;
    this.since = since;
  }
}

/** Shared by the sessions that have never moved, and never changed. */
const NO_POSITIONS = new Map<string, number>();
const NOT_BEHIND = new Set<string>();

/** The stored sessions of one namespace. Socket.IO's own adapter keeps their rooms, and selects them as it selects sockets. */
class Store extends Adapter {
  constructor() {
    super({ server: {}, sockets: new Map() });
  }

  get sessions(): Map<string, Session> {
    return this.nsp.sockets;
  }
}

export interface SessionHost {
  readonly routes: Routes | undefined;
  /** Socket.IO's `maxDisconnectionDuration`: ms. */
  readonly maxAwayMs: number;
  /** Longest time for which a lost connection goes unnoticed: ms. */
  pingMs(): number;
  readonly origins: Origins;
  /** The socket with this id that passes the middlewares. */
  entrant(nsp: string, sid: string): Socket | undefined;
  now(): number;
}

export class Sessions {
  readonly byPid = new Map<string, Session>();
  /** The stored sessions, oldest first. */
  readonly stored = new Set<Session>();
  readonly #host: SessionHost;
  readonly #stores = new Map<string, Store>();
  readonly #behind = new Map<string, Set<Session>>();
  /** The events of all sessions, oldest first. */
  readonly #events = new Fifo<LoggedEvent>();
  #bytes = 0;
  #unsweptBytes = 0;
  #sweptAt = 0;
  readonly #offsetPrefix = randomBytes(6).toString("base64url");
  #lastOffset = 0;

  constructor(host: SessionHost) {
    this.#host = host;
  }

  of({ pid }: Socket): Session | undefined {
    return this.byPid.get(pid!);
  }

  holds(pid: string): boolean {
    const session = this.byPid.get(pid);
    return session !== undefined && session.sentIn === undefined;
  }

  /**
   * Applies a call to the stored sessions. For a broadcast that can be recovered, returns the event for the logs of connected clients.
   * @param only restricts the call to these sessions
   */
  apply(delivery: Delivery, only?: ReadonlySet<Session>): LoggedEvent | undefined {
    const { type, nsp, argument } = delivery.call;
    const store = this.#stores.get(nsp);
    const selected = (store ? select<Session>(store, optionsOf(delivery.call)) : []).filter(
      (session) => only?.has(session) !== false && concerns(delivery, session.since, session),
    );
    if (type === CallType.broadcast) {
      const event = delivery.question ? undefined : this.#eventOf(delivery.call);
      if (event) for (const session of selected) this.log(session, event);
      return event;
    }
    for (const session of selected) {
      if (type === CallType.join) this.#join(session, argument as string[]);
      else if (type === CallType.leave) for (const room of argument as string[]) this.#leave(session, room);
      else if (type === CallType.disconnect) this.remove(session);
    }
    return undefined;
  }

  log(session: Session, event: LoggedEvent): void {
    session.events.push(event);
    session.deferred?.push(this.#deliveryOf(session, event));
    if (event.text === undefined) return;
    const bytes = REFERENCE_BYTES + (event.bytes === 0 ? event.text.length + EVENT_COST_BYTES : 0);
    if (event.bytes === 0) this.#events.push(event);
    event.bytes += bytes;
    this.#bytes += bytes;
    if (this.#bytes > MAX_LOG_BYTES) this.#dropEvents(Number.NEGATIVE_INFINITY);
  }

  /** Called when a client is connected. Returns the time of its first connection. */
  onConnect(nsp: string, socket: Socket): number {
    const now = this.#host.now();
    if (!socket.recovered && socket.pid) this.byPid.set(socket.pid, new Session(nsp, socket.id, socket.pid, now));
    const session = this.of(socket);
    if (!session) {
      // The session has ended while its client passed the middlewares.
      if (socket.recovered) hangUp(socket);
      return now;
    }
    const { deferred = [] } = session;
    session.socket = socket;
    // The socket joins its rooms before the stored session leaves them, so that they stay announced.
    for (const step of deferred) step(socket);
    this.#unstore(session);
    return session.since;
  }

  /** Called when a socket has left all rooms: after its connection, or when a middleware has refused it. */
  onSocketEnd(nsp: string, sid: string, socket: Socket | undefined): void {
    const stored = this.#stores.get(nsp)?.sessions.get(sid);
    const session = socket && this.of(socket);
    if (stored) stored.deferred = undefined;
    // A program can also call `leaveAll` on a connected socket.
    else if (session) queueMicrotask(() => session.socket === socket && !socket.connected && this.remove(session));
  }

  /** Stores the session of a client that may return. */
  persist({ pid, rooms, data }: Pick<Persisted, "pid" | "rooms" | "data">): void {
    const session = this.byPid.get(pid);
    // A client claims its session with the offset of an event.
    if (session?.isComplete && (session.floor !== undefined || session.events.length > 0))
      this.store(session, rooms, data, this.#host.now());
  }

  store(session: Session, rooms: string[], data: unknown, storedAt: number): void {
    const copy = this.byPid.get(session.pid);
    if (copy && copy !== session) this.remove(copy);
    Object.assign(session, { socket: undefined, data, storedAt });
    if (!this.#stores.has(session.nsp)) this.#stores.set(session.nsp, new Store());
    this.#stores.get(session.nsp)!.sessions.set(session.sid, session);
    this.#join(session, [session.sid, ...rooms]);
    this.byPid.set(session.pid, session);
    this.stored.add(session);
    for (const id of session.behind) this.#putBehind(session, id);
    for (const oldest of this.stored) {
      if (this.stored.size <= MAX_STORED) break;
      this.remove(oldest);
    }
  }

  /**
   * The stored session with this secret, if its client can recover. Ends the client's previous connection.
   * @param offset the client's last event, if known. The session keeps only the later events
   */
  claim(pid: string, offset: string | undefined): Session | undefined {
    const session = this.byPid.get(pid);
    if (!session || session.sentIn !== undefined) return undefined;
    const { socket, since, restoredAt } = session;
    const { origins } = this.#host;
    socket?._onclose("transport close");
    socket?.conn.close(true);
    if (session.deferred) this.#dismissEntrant(session);
    if (!this.stored.has(session) || session.deferred || this.#isExpired(session)) return undefined;

    const received = session.events.splice(0, session.events.findLastIndex((event) => event.offset === offset) + 1);
    if (received.length > 0) session.floor = offset;
    const hasMissedEvents = session.floor === offset && session.events.every(({ text }) => text !== undefined);
    // An outage that this server has not noticed may have begun with the client's last event.
    const seenAt = Math.max(since, restoredAt, received.at(-1)?.at ?? since, session.storedAt - this.#host.pingMs());
    const awaySince = socket ? seenAt : session.storedAt;
    if ((offset === undefined || hasMissedEvents) && awaySince > origins.lastDetectedAt) return session;
    this.remove(session);
    return undefined;
  }

  /** The session of a client whose last event has this offset, or null if a later event is missing. */
  restore(nsp: string, pid: string, offset: string): Persisted | null {
    const session = this.byPid.get(pid)?.nsp === nsp ? this.claim(pid, offset) : undefined;
    if (!session) return null;
    session.restoredAt = this.#host.now();
    this.#host.origins.needsContact = true;
    // Socket.IO sends `missedPackets` before the middlewares. A client buffers them across attempts, and would emit them twice.
    session.deferred = session.events.map((event) => this.#deliveryOf(session, event));
    return { sid: session.sid, pid, rooms: this.roomsOf(session), data: session.data, missedPackets: [] };
  }

  roomsOf({ nsp, sid }: Session): string[] {
    return [...(this.#stores.get(nsp)?.sids.get(sid) ?? [])];
  }

  remove(session: Session): void {
    this.#unstore(session);
    this.byPid.delete(session.pid);
    for (const id of session.behind) this.#behind.get(id)?.delete(session);
  }

  behind(id: string): Iterable<Session> {
    return this.#behind.get(id) ?? [];
  }

  /** A session from before this server's start also needs the earlier calls of the server `id`, if its former holders have not met that server. */
  onFirstLink(id: string, startedAt: number): void {
    for (const session of this.byPid.values())
      if (session.since < startedAt && !session.positions.has(id)) this.#putBehind(session, id);
  }

  /** Notes the progress of a replay, which may be interrupted. */
  onApplied({ id, seq }: NonNullable<Delivery["source"]>): void {
    for (const { positions } of this.behind(id)) positions.set(id, Math.max(seq, positions.get(id) ?? 0));
  }

  onReplayed(id: string): void {
    for (const session of this.behind(id)) session.behind.delete(id);
    this.#behind.delete(id);
  }

  /** The server `id` cannot replay its calls up to `seq`, the last of which it made at `at`. */
  onDropped(id: string, seq: number, at: number): void {
    for (const session of this.behind(id)) {
      if (seq > (session.positions.get(id) ?? 0) && at >= session.since) this.#abandon(session);
    }
  }

  /** Ends the sessions that have recovered since the last news of a crashed server, because its last calls will not follow. */
  onCrash({ id, at, contactAt, lostAt }: Origin): void {
    const aliveAt = Math.max(at, contactAt, lostAt - UNNOTICED_MS);
    for (const session of this.byPid.values()) {
      const lacksReplay = session.behind.has(id) && session.positions.has(id);
      if (session.since < lostAt && (session.restoredAt > aliveAt || lacksReplay)) this.#abandon(session);
    }
  }

  /** This server has missed calls, so any session may lack an event. */
  onMissed(): void {
    for (const session of this.stored) this.remove(session);
    for (const session of this.byPid.values()) session.isComplete = false;
  }

  /** Called at intervals. */
  review(): void {
    const now = this.#host.now();
    if (now < this.#sweptAt + SWEEP_MS) return;
    this.#sweptAt = now;
    for (const session of this.stored) if (this.#isExpired(session)) this.remove(session);
    for (const [id, sessions] of this.#behind) if (sessions.size === 0) this.#behind.delete(id);
    this.#dropEvents(now - this.#host.maxAwayMs - this.#host.pingMs());
    if (this.#unsweptBytes > 0) this.#sweep();
  }

  #putBehind(session: Session, id: string): void {
    session.behind.add(id);
    this.#behind.set(id, (this.#behind.get(id) ?? new Set()).add(session));
  }

  #isExpired({ storedAt }: Session): boolean {
    return this.#host.now() > storedAt + this.#host.maxAwayMs;
  }

  #deliveryOf(session: Session, { text, offset }: LoggedEvent): (socket: Socket) => void {
    return (socket) =>
      text === undefined ? this.#abandon(session) : socket.packet({ type: EVENT, data: argumentsOf(text, offset) });
  }

  /** Ends an attempt that still passes the middlewares. Their end must not affect the next socket, which has the same id. */
  #dismissEntrant({ nsp, sid }: Session): void {
    const entrant = this.#host.entrant(nsp, sid);
    if (!entrant) return;
    entrant.conn.close(true);
    entrant._cleanup();
    entrant._cleanup = entrant.leave = () => {};
  }

  /** Ends a session that lacks events. Its client reconnects, and finds `recovered` false. */
  #abandon(session: Session): void {
    const { socket } = session;
    this.remove(session);
    if (socket) hangUp(socket);
  }

  /** Socket.IO recovers neither volatile events nor those with an acknowledgement. */
  #eventOf({ argument, flags }: Call): LoggedEvent | undefined {
    const packet = argument as Packet;
    if (packet.type !== EVENT || packet.id !== undefined || flags.volatile) return undefined;
    const offset = this.#offsetPrefix + (++this.#lastOffset).toString(36);
    const event: LoggedEvent = { offset, text: undefined, at: this.#host.now(), bytes: 0 };
    try {
      event.text = encode(packet.data);
    } catch {
      // The event counts as dropped: a client that misses it does not recover.
    }
    return event;
  }

  #join(session: Session, rooms: string[]): void {
    const store = this.#stores.get(session.nsp)!;
    for (const room of rooms) {
      if (store.sids.get(session.sid)?.has(room)) continue;
      store.addAll(session.sid, new Set([room]));
      void this.#host.routes?.add(session.nsp, room, room === session.sid);
    }
    session.deferred?.push((socket) => socket.join(rooms));
  }

  #leave(session: Session, room: string): void {
    const store = this.#stores.get(session.nsp)!;
    if (!store.sids.get(session.sid)?.has(room)) return;
    store.del(session.sid, room);
    this.#host.routes?.remove(session.nsp, room, room === session.sid);
    session.deferred?.push((socket) => socket.leave(room));
  }

  #unstore(session: Session): void {
    if (!this.stored.delete(session)) return;
    const store = this.#stores.get(session.nsp)!;
    session.deferred = undefined;
    session.data = undefined;
    for (const room of this.roomsOf(session)) this.#leave(session, room);
    store.delAll(session.sid);
    store.sessions.delete(session.sid);
    if (store.sessions.size === 0) this.#stores.delete(session.nsp);
  }

  /** Drops the events from before this time, and the oldest ones beyond the limit. */
  #dropEvents(before: number): void {
    for (let event = this.#events.first; event; event = this.#events.first) {
      if (this.#bytes <= MAX_LOG_BYTES && event.at >= before) break;
      this.#events.shift();
      event.text = undefined;
      this.#bytes -= event.bytes;
      this.#unsweptBytes += event.bytes;
    }
    if (this.#unsweptBytes > MAX_LOG_BYTES / 8) this.#sweep();
  }

  /** Removes the dropped events from the logs. A client that has not received the last of them cannot recover. */
  #sweep(): void {
    this.#unsweptBytes = 0;
    for (const session of this.byPid.values()) {
      let count = 0;
      while (count < session.events.length && session.events[count]!.text === undefined) count++;
      if (count > 0) session.floor = session.events.splice(0, count).at(-1)!.offset;
    }
  }
}

/** Ends a connection without a further packet, which could tell the client that it has recovered. */
function hangUp(socket: Socket): void {
  socket.packet = () => {};
  queueMicrotask(() => socket.conn.close());
}

function argumentsOf(text: string, offset: string): unknown[] {
  return [...(decode(text) as unknown[]), offset];
}
