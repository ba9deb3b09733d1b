/** The Socket.IO adapter of one namespace. Each call serves the local clients at once, and publishes a message for the other servers. */

import { NodeError, optionError } from "@hearsay/node/api/errors";
import { warnOnce } from "@hearsay/node/log/process-warning";
import { callOptions } from "@hearsay/node/options/call-options";
import type { BroadcastOptions, ClusterMessage, ClusterResponse, Room } from "socket.io-adapter";
import { Adapter, ClusterAdapter, MessageType } from "socket.io-adapter";
import { type Message, type ServerNode, Servers } from "./servers.ts";

/** Socket.IO's time limit for a question to all servers: ms. */
const TIMEOUT_MS = 5000;
/** The methods of `ClusterAdapter` would serve the local clients after the publish. */
const local = Adapter.prototype;

/** Options of `createAdapter`. */
export interface AdapterOptions {
  /** Name of the application: only servers with the same key exchange messages. 1 to 100 bytes. Default `"default"`. */
  readonly key?: string;
}

class HearsayAdapter extends ClusterAdapter {
  readonly #servers: Servers;
  #countsAsOne = false;

  constructor(nsp: unknown, servers: Servers) {
    super(nsp);
    this.#servers = servers;
    servers.namespaces.set(this.nsp.name, this.#receive);
  }

  override init = () => this.#servers.subscription.ready;

  override async close(): Promise<void> {
    const { namespaces } = this.#servers;
    if (namespaces.get(this.nsp.name) === this.#receive) namespaces.delete(this.nsp.name);
    if (namespaces.size === 0) await this.#servers.close();
  }

  override async serverCount(): Promise<number> {
    const isOne = this.#countsAsOne;
    this.#countsAsOne = false;
    return isOne ? 1 : 1 + ((await this.#servers.others())?.length ?? 0);
  }

  override broadcast(packet: unknown, opts: BroadcastOptions): Promise<void> {
    this.#send(MessageType.BROADCAST, { packet }, opts).catch(this.#onFailed);
    return Promise.resolve(local.broadcast.call(this, packet, opts));
  }

  override addSockets(opts: BroadcastOptions, rooms: Room[]): Promise<void> {
    this.#send(MessageType.SOCKETS_JOIN, { rooms }, opts).catch(this.#onFailed);
    return Promise.resolve(local.addSockets.call(this, opts, rooms));
  }

  override delSockets(opts: BroadcastOptions, rooms: Room[]): Promise<void> {
    this.#send(MessageType.SOCKETS_LEAVE, { rooms }, opts).catch(this.#onFailed);
    return Promise.resolve(local.delSockets.call(this, opts, rooms));
  }

  override disconnectSockets(opts: BroadcastOptions, close: boolean): Promise<void> {
    this.#send(MessageType.DISCONNECT_SOCKETS, { close }, opts).catch(this.#onFailed);
    return Promise.resolve(local.disconnectSockets.call(this, opts, close));
  }

  /** Socket.IO calls `serverCount` next, and waits for that many counts. A server can fail meanwhile, so all servers count as one. */
  override broadcastWithAck(...[packet, opts, onCount, ack]: Parameters<Adapter["broadcastWithAck"]>): void {
    let clients = 0;
    const onItem = (response: unknown) => {
      clients++;
      ack(response);
    };
    // Socket.IO reports the timeout itself.
    const onError = (error: NodeError) => error.code === "TIMED_OUT" || this.#onFailed(error);
    this.#send(MessageType.BROADCAST, { packet }, opts, onItem).then(() => onCount(clients), onError);
    local.broadcastWithAck.call(this, packet, opts, (count) => (clients += count), ack);
    this.#countsAsOne = true;
  }

  override async fetchSockets(opts: BroadcastOptions): Promise<unknown[]> {
    const remote: unknown[] = [];
    const asking = this.#send(MessageType.FETCH_SOCKETS, {}, opts, (socket) => remote.push(socket));
    return (await Promise.all([local.fetchSockets.call(this, opts), asking]))[0].concat(remote);
  }

  override async serverSideEmit(packet: unknown[]): Promise<void> {
    const [type, ack, responses] = [MessageType.SERVER_SIDE_EMIT, packet.at(-1), [] as unknown[]];
    if (typeof ack !== "function") return this.#send(type, { packet }).catch(this.#onFailed);
    const asking = this.#send(type, { packet: packet.slice(0, -1) }, undefined, (response) => responses.push(response));
    ack((await asking.catch((error) => error)) ?? null, responses);
  }

  protected override doPublish = (message: ClusterMessage) => this.#servers.publish(message).then(() => "");

  protected override async doPublishResponse(to: string, { type, data }: ClusterResponse): Promise<void> {
    const [id, servers] = [Number(data.requestId), this.#servers];
    const answer = (items: unknown[], total?: number) => servers.answer(to, { id, items, total });
    if (type === MessageType.BROADCAST_CLIENT_COUNT) return answer([], data.clientCount);
    if (type === MessageType.BROADCAST_ACK) return answer([data.packet]);
    if (type === MessageType.SERVER_SIDE_EMIT_RESPONSE) return answer([data.packet], 1);
    // A part that is too large or too deep is halved. A client chooses its `auth`, which must not fail the whole call.
    const send = (items: { handshake: object }[], total = data.sockets.length): Promise<void> =>
      servers.answer(to, { id, items, total }, async (error) => {
        const half = items.length >> 1;
        if (half > 0) return send(items.slice(0, half)).then(() => send(items.slice(half)));
        servers.report(`a socket is sent to ${to} without handshake.auth`, error);
        await answer([{ ...items[0], handshake: { ...items[0]!.handshake, auth: {} } }], total);
      });
    return send(data.sockets as { handshake: object }[]);
  }

  /** With `onItem`, the message is a question. */
  #send(
    type: MessageType,
    data: Record<string, unknown>,
    options?: BroadcastOptions,
    onItem?: (item: unknown) => void,
  ): Promise<void> {
    const { rooms = [], except = [], flags } = options ?? {};
    if (flags?.local) return Promise.resolve();
    data.opts = { rooms: [...rooms], except: [...except], flags };
    const message = { type, nsp: this.nsp.name, data };
    return onItem ? this.#servers.ask(message, flags?.timeout || TIMEOUT_MS, onItem) : this.#servers.publish(message);
  }

  readonly #receive = (uid: string, { type, nsp, data, ids }: Message) => {
    const { opts, packet, rooms = [] } = data as { opts?: BroadcastOptions; packet?: Message; rooms?: unknown };
    // Without its lists, a message would select all clients.
    const lists = [opts?.rooms, opts?.except, rooms, type === MessageType.BROADCAST ? packet?.data : []];
    if (!lists.every(Array.isArray)) throw new NodeError("BAD_VALUE", "the message is malformed");
    if (ids || "requestId" in data!) data!.requestId = ids && `${ids[0]}`;
    this.onMessage({ type, nsp, uid, data } as ClusterMessage);
  };

  readonly #onFailed = (error: unknown) => this.#servers.report(`a message to ${this.nsp.name} may be lost`, error);
}

/**
 * An adapter that connects a Socket.IO `Server` with the servers on the other members of the pool. It reports lost messages as the
 * event `error` of `io.of("/").adapter`.
 * @throws NodeError BAD_OPTION. The server throws ALREADY_OPEN (another server of the node has the key), UNSUPPORTED, LEFT, CLOSED
 */
export function createAdapter(node: ServerNode, options?: AdapterOptions): (nsp: unknown) => Adapter {
  if (typeof node?.handle !== "function") throw optionError("node", node, "is no node; want `await createNode(…)`");
  const { key = "default" } = callOptions("createAdapter", options, ["key"]);
  if (typeof key !== "string" || key === "" || Buffer.byteLength(key) > 100)
    throw optionError("key", key, "is no name of an application; want 1 to 100 bytes");
  const all = new WeakMap<object, Servers>();
  // Socket.IO calls this function with `new`, which an arrow function does not allow.
  return function adapterOf(nsp) {
    const { server } = nsp as Adapter["nsp"];
    if (server._opts.connectionStateRecovery)
      throw new NodeError("UNSUPPORTED", "hearsay/socket.io has no connection state recovery; remove that option");
    const report = (what: string, cause: unknown) => {
      const code = cause instanceof NodeError ? cause.code : "HANDLER_FAILED";
      const error = new NodeError(code, `Socket.IO: ${what}: ${(cause as Error)?.message}`, { cause });
      const main: Adapter = server.of("/").adapter;
      if (main.listenerCount("error") > 0) queueMicrotask(() => main.emit("error", error));
      else warnOnce("HEARSAY_SOCKET_IO", `Socket.IO messages fail with ${code}; see io.of("/").adapter.on("error")`);
    };
    if (!all.has(server)) all.set(server, new Servers(node, `hearsay:socket.io/${key}`, report));
    return new HearsayAdapter(nsp, all.get(server)!);
  };
}
