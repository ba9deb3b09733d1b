/** The Socket.IO adapter of one namespace. Each call serves the local clients at once, and goes to the other servers. */

import { NodeError, optionError } from "@hearsay/node/api/errors";
import { VERSION } from "@hearsay/node/api/version";
import { callOptions } from "@hearsay/node/options/call-options";
import { MAX_DELAY_MS } from "@hearsay/node/time/scheduler";
import { Adapter, type BroadcastOptions, type Session as Persisted, type Room } from "socket.io-adapter";
import { Acknowledgements, sendSockets } from "./answers.ts";
import { type Switchboard, switchboardMethod } from "./feature.ts";
import { Hub, type Namespace, type ServerNode, type SocketServer } from "./hub.ts";
import { type Call, CallType, type Delivery, type Packet } from "./messages.ts";
import { TIMEOUT_MS } from "./question.ts";
import { concerns, optionsOf, type Selecting, select } from "./selection.ts";
import type { LoggedEvent, Socket } from "./sessions.ts";

/** Options of `createAdapter`. */
export interface AdapterOptions {
  /** Name of the application: only servers with the same key exchange messages. 1 to 100 bytes. Default `"default"`. */
  readonly key?: string;
  /**
   * With `"rooms"`, a call for rooms goes only to the servers that have one of them, at the cost of a round trip for `socket.join`.
   * Default: each call goes to all servers.
   */
  readonly routing?: "rooms" | undefined;
}

/** `accepts` is called for each socket that the rooms select. */
type Selection = BroadcastOptions & { accepts?: (socket: Socket) => boolean };

class HearsayAdapter extends Adapter implements Namespace {
  readonly #hub: Hub;
  /** When each client connected. */
  readonly #since = new WeakMap<Socket, number>();
  #latestSince = Number.NEGATIVE_INFINITY;
  readonly #openAnswers = new Set<Acknowledgements>();
  #countsAsOne = false;
  #isClosed = false;
  /** The number of open calls of `restoreSession`. Undefined before the first one. */
  #restoring: number | undefined;

  constructor(nsp: unknown, hub: Hub) {
    super(nsp);
    this.#hub = hub;
    hub.namespaces.set(this.nsp.name, this);
    const selecting = this as unknown as Selecting<Socket>;
    const selectByRooms = selecting.apply.bind(this);
    selecting.apply = (selection: Selection, callback) => {
      const { accepts } = selection;
      selectByRooms(selection, accepts ? (socket) => accepts(socket) && callback(socket) : callback);
    };
  }

  override init = () => this.#hub.ready();

  override async close(): Promise<void> {
    const { namespaces } = this.#hub;
    if (this.nsp.name === "/") this.#hub.finishBacklogs();
    this.#isClosed = true;
    for (const answer of this.#openAnswers) answer.end();
    if (namespaces.get(this.nsp.name) === this) namespaces.delete(this.nsp.name);
    if (namespaces.size === 0) await this.#hub.close();
  }

  override async serverCount(): Promise<number> {
    const isOne = this.#countsAsOne;
    this.#countsAsOne = false;
    return isOne ? 1 : this.#hub.serverCount();
  }

  override addAll(id: string, rooms: Set<Room>): Promise<void> | void {
    const { exchange, sessions, namespaces } = this.#hub;
    const { name } = this.nsp;
    const confirmations: Promise<void>[] = [];
    for (const room of exchange.routes ? rooms : []) {
      const routes = exchange.routes!;
      const confirmation = this.sids.get(id)?.has(room)
        ? routes.confirmation(name, room)
        : routes.add(name, room, room === id);
      if (confirmation) confirmations.push(confirmation);
    }
    // A socket joins the room of its id when it is connected.
    const socket: Socket | undefined = this.nsp.sockets.get(id);
    const isNew = socket !== undefined && !this.#since.has(socket);
    if (isNew) this.#since.set(socket, this.#hub.now());
    super.addAll(id, rooms);
    if (isNew) {
      this.#latestSince = this.#hub.now();
      if (sessions) this.#since.set(socket, sessions.onConnect(name, socket));
      // Socket.IO may have closed an empty dynamic namespace while this client was connecting.
      if (!namespaces.has(name) && namespaces.size > 0) namespaces.set(name, this);
      // A closed adapter misses calls: its server is closing, or Socket.IO may replace its namespace.
      const session = this.#isClosed ? sessions?.of(socket) : undefined;
      if (session) session.isComplete = false;
    }
    if (confirmations.length > 0) return Promise.all(confirmations).then(() => {});
  }

  override del(id: string, room: Room): void {
    if (this.sids.get(id)?.has(room)) this.#hub.exchange.routes?.remove(this.nsp.name, room, room === id);
    super.del(id, room);
  }

  override delAll(id: string): void {
    const { exchange, sessions } = this.#hub;
    sessions?.onSocketEnd(this.nsp.name, id, this.nsp.sockets.get(id));
    const rooms = this.sids.get(id) ?? [];
    super.delAll(id);
    for (const room of rooms) exchange.routes?.remove(this.nsp.name, room, room === id);
  }

  override persistSession(session: Pick<Persisted, "pid" | "rooms" | "data">): void {
    this.#hub.sessions?.persist(session);
  }

  override async restoreSession(pid: string, offset: string): Promise<Persisted> {
    if (this.#restoring === undefined) this.#stayOpenForEntrants();
    this.#restoring = (this.#restoring ?? 0) + 1;
    try {
      return (await this.#hub.restoreSession(this.nsp.name, pid, offset)) as Persisted;
    } finally {
      this.#restoring--;
    }
  }

  /** With `cleanupEmptyChildNamespaces`, a namespace's own `_remove` closes it with its last socket, even if a client is entering. */
  #stayOpenForEntrants(): void {
    const { nsp } = this;
    const removeAndClose = nsp._remove;
    nsp._remove = (socket: Socket) => {
      Object.getPrototypeOf(nsp)._remove.call(nsp, socket);
      if (!this.#restoring && !nsp._preConnectSockets.size) removeAndClose.call(nsp, socket);
    };
  }

  /** With recovery, `socket.emit` comes here, too. If it has a callback, its packet has an id that only this server knows. */
  override broadcast(packet: Packet, options: BroadcastOptions): Promise<void> {
    return this.#call(CallType.broadcast, packet, options, packet.id !== undefined);
  }

  override addSockets(options: BroadcastOptions, rooms: Room[]): Promise<void> {
    return this.#call(CallType.join, rooms, options);
  }

  override delSockets(options: BroadcastOptions, rooms: Room[]): Promise<void> {
    return this.#call(CallType.leave, rooms, options);
  }

  override disconnectSockets(options: BroadcastOptions, close: boolean): Promise<void> {
    return this.#call(CallType.disconnect, close, options);
  }

  /** Socket.IO calls `serverCount` next, and waits for that many counts. A server can fail meanwhile, so all servers count as one. */
  override broadcastWithAck(...[packet, options, onCount, ack]: Parameters<Adapter["broadcastWithAck"]>): void {
    let clients = 0;
    const onItem = (response: unknown) => {
      clients++;
      ack(response);
    };
    // Socket.IO reports the timeout itself.
    const onError = (error: NodeError) =>
      error.code === "TIMED_OUT" || this.#hub.report(`a message to ${this.nsp.name} may be lost`, error);
    this.#ask(CallType.broadcast, packet, options, onItem).then(() => onCount(clients), onError);
    const deadline = this.#hub.now() + (options.flags?.timeout || TIMEOUT_MS);
    clients += this.#askClients(packet, options, { deadline, reply() {} }, ack);
    this.#countsAsOne = true;
  }

  override async fetchSockets(options: BroadcastOptions): Promise<unknown[]> {
    const remote: unknown[] = [];
    const asking = this.#ask(CallType.fetch, undefined, options, (socket) => remote.push(socket));
    const local = select(this, options);
    await asking.catch((error: NodeError) => {
      // A client may have chosen the room, and Socket.IO's own adapter never rejects.
      if (error.code !== "BAD_VALUE" && error.code !== "VALUE_TOO_LARGE") throw error;
      this.#hub.report(`only the local sockets of ${this.nsp.name} were fetched`, error);
    });
    return local.concat(remote);
  }

  override async serverSideEmit(packet: unknown[]): Promise<void> {
    const [type, ack, responses] = [CallType.serverSide, packet.at(-1), [] as unknown[]];
    if (typeof ack !== "function") return this.#call(type, packet);
    const asking = this.#ask(type, packet.slice(0, -1), undefined, (response) => responses.push(response));
    ack((await asking.catch((error) => error)) ?? null, responses);
  }

  carryOut(delivery: Delivery, event: LoggedEvent | undefined): void {
    const { call, question } = delivery;
    const { argument } = call;
    // Socket.IO would encode a packet for no client. Without a source, the packet may be one whose encoding has to throw.
    if (delivery.source && !question && this.#selectsNobody(call)) return;
    const selection = this.#selectionOf(delivery, event);
    switch (call.type) {
      case CallType.broadcast:
        if (question) this.#askClients(argument as Packet, selection, question);
        else super.broadcast(event ? withOffset(argument as Packet, event) : argument, selection);
        break;
      case CallType.join:
        super.addSockets(selection, argument as Room[]);
        break;
      case CallType.leave:
        super.delSockets(selection, argument as Room[]);
        break;
      case CallType.disconnect:
        super.disconnectSockets(selection, argument === true);
        break;
      case CallType.fetch:
        if (question) sendSockets(question.reply, select(this, selection), this.#hub.report);
        break;
      case CallType.serverSide:
        this.nsp._onServerSideEmit(question ? [...(argument as unknown[]), this.#openAnswer(question).add] : argument);
    }
  }

  /** Recognises rooms that are empty here, or that hold only the excepted sender, as in `socket.to(room)`. */
  #selectsNobody({ rooms, except }: Call): boolean {
    const [sender] = except;
    const isEmpty = (room: Room) => {
      const ids = this.rooms.get(room);
      return !ids || (ids.size === 1 && ids.has(sender!) && this.rooms.get(sender!)?.has(sender!) === true);
    };
    return rooms.length > 0 && rooms.every(isEmpty);
  }

  #selectionOf(delivery: Delivery, event: LoggedEvent | undefined): Selection {
    const { sessions } = this.#hub;
    const selection: Selection = optionsOf(delivery.call);
    if (!sessions && !delivery.isRepeated && delivery.at >= this.#latestSince) return selection;
    // With uWebSockets.js, a broadcast without exceptions bypasses `apply`. No room has this name.
    selection.except!.add(Symbol() as never);
    selection.accepts = (socket) => {
      const session = sessions?.of(socket);
      // While a socket enters or leaves its rooms, its session is stored, and has had the call.
      if (session && (session.socket !== socket || session.deferred)) return false;
      if (!concerns(delivery, this.#since.get(socket) ?? Number.NEGATIVE_INFINITY, session)) return false;
      if (session && event) sessions!.log(session, event);
      return true;
    };
    return selection;
  }

  /** Broadcasts with acknowledgements, and forgets their callbacks at the deadline. Returns the number of clients. */
  #askClients(packet: Packet, selection: Selection, question: Question, onAck?: (value: unknown) => void): number {
    const sockets = select<Socket>(this, selection);
    const answer = this.#openAnswer(question, () => {
      for (const { acks } of sockets) acks.delete(packet.id!);
    });
    const ack = (value: unknown) => {
      answer.add(value);
      onAck?.(value);
    };
    super.broadcastWithAck(packet, selection, () => {}, ack);
    answer.expect(sockets.length);
    return sockets.length;
  }

  #openAnswer(question: Question, onEnd?: () => void): Acknowledgements {
    const answer = new Acknowledgements(question, this.#hub.exchange.peers, this.#hub.report, () => {
      this.#openAnswers.delete(answer);
      onEnd?.();
    });
    this.#openAnswers.add(answer);
    return answer;
  }

  #call(type: number, argument: unknown, options?: BroadcastOptions, isLocal = false): Promise<void> {
    this.#hub.call(this.#callOf(type, argument, options), isLocal || options?.flags?.local === true, this);
    return Promise.resolve();
  }

  #ask(type: number, argument: unknown, options: BroadcastOptions | undefined, onItem: (item: unknown) => void) {
    if (options?.flags?.local) return Promise.resolve();
    const timeoutMs = Math.min(Math.max(1, options?.flags?.timeout || TIMEOUT_MS), MAX_DELAY_MS);
    return this.#hub.ask(this.#callOf(type, argument, options), { timeoutMs, onItem });
  }

  #callOf(type: number, argument: unknown, options: BroadcastOptions | undefined): Call {
    const { rooms = [], except = [], flags = {} } = options ?? {};
    return { type, nsp: this.nsp.name, rooms: [...rooms], except: [...except], flags, argument };
  }
}

type Question = NonNullable<Delivery["question"]>;

/** A client takes the last argument of an event as its offset. */
function withOffset(packet: Packet, { offset }: LoggedEvent): Packet {
  return { ...packet, data: [...packet.data, offset] };
}

/**
 * An adapter that connects a Socket.IO `Server` with the servers on the other members of the pool. It reports lost messages as the
 * event `error` of `io.of("/").adapter`.
 * @throws NodeError BAD_OPTION. The server throws ALREADY_OPEN (another server of the node has the key), UNSUPPORTED, LEFT, CLOSED
 * @example
 * io.adapter(createAdapter(node, { routing: "rooms" }));
 */
export function createAdapter(node: ServerNode, options?: AdapterOptions): (nsp: unknown) => Adapter {
  if (typeof node?.handle !== "function")
    throw new NodeError("BAD_OPTION", "node must be the result of await createNode()", { option: "node" });
  const { key = "default", routing } = callOptions("createAdapter", options, ["key", "routing"]);
  if (typeof key !== "string" || key === "" || Buffer.byteLength(key) > 100)
    throw optionError("key", key, "must be a string of 1 to 100 bytes");
  if (routing !== undefined && routing !== "rooms")
    throw optionError("routing", routing, 'must be "rooms" or undefined');
  const hubs = new WeakMap<object, Hub>();
  // Socket.IO calls this function with `new`, which an arrow function does not allow.
  return function adapterOf(nsp) {
    const { server } = nsp as { server: SocketServer };
    if (!hubs.has(server)) {
      const switchboard = (node as unknown as Record<symbol, (() => Switchboard) | undefined>)[switchboardMethod]?.();
      if (!switchboard)
        throw new NodeError(
          "UNSUPPORTED",
          `hearsay/socket.io requires a node created by hearsay ${VERSION} with replicated state enabled`,
        );
      hubs.set(server, new Hub(node, switchboard, server, key, routing === "rooms"));
    }
    return new HearsayAdapter(nsp, hubs.get(server)!);
  };
}
