/** TCP server for Serf's RPC: accepts clients, creates a Session for each, and sends events to all of them. */

import { once } from "node:events";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { ConditionLog } from "@hearsay/node/log/condition-log";
import type { AgentEvent } from "../agent-event.ts";
import type { RpcHost } from "../operations/host.ts";
import type { Command } from "./commands/command.ts";
import { COMMANDS } from "./commands/commands.ts";
import { operationCommands } from "./commands/operation-commands.ts";
import { eventBody } from "./messages/event-messages.ts";
import type { EncodedBody } from "./messages/messages.ts";
import { type OpenCounts, Session } from "./session.ts";

interface RpcServerOptions {
  /** IP address or host name of this machine. */
  readonly host: string;
  /** 0: any free port. */
  readonly port: number;
  /** Token that clients must send. Empty or missing: none. */
  readonly token?: string;
  /** Maximum number of clients; further connections are closed. Default 256. */
  readonly maxConnections?: number;
}

/** Idle time before the kernel probes a connection: ms. Go's default, which Serf uses. */
const PROBE_MS = 15_000;
/** Time for a client to read its last answer when the server closes the connection: ms. */
const CLOSE_GRACE_MS = 2000;

export class RpcServer implements AsyncDisposable {
  /** The address that the server listens at. `port` is the real one if 0 was requested. */
  readonly address: string;
  readonly port: number;
  readonly #server: Server;
  readonly #sessions = new Map<Socket, Session>();
  readonly #counts: OpenCounts = { requests: 0, queries: { open: 0 }, watches: { open: 0 } };
  #accepted = 0;
  readonly #conditions: ConditionLog;
  readonly #unfollow: () => void;
  readonly #operations: ReadonlyMap<string, Command>;

  private constructor(server: Server, host: RpcHost) {
    this.#server = server;
    this.#operations = operationCommands(host.operations);
    this.#conditions = new ConditionLog(host.log);
    const bound = server.address() as AddressInfo;
    this.address = bound.address;
    this.port = bound.port;
    this.#unfollow = host.follow((event) => this.#notify(event));
  }

  /** Rejects with the system's error (`EADDRINUSE`, …) when it cannot listen at the address. */
  static async listen(host: RpcHost, options: RpcServerOptions): Promise<RpcServer> {
    const server = createServer({
      allowHalfOpen: true,
      noDelay: true,
      keepAlive: true,
      keepAliveInitialDelay: PROBE_MS,
    });
    server.maxConnections = options.maxConnections ?? 256;
    await once(server.listen({ host: options.host, port: options.port, exclusive: true }), "listening");
    const rpc = new RpcServer(server, host);
    server.on("connection", (socket) => rpc.#accept(socket, host, options.token ?? ""));
    const fields = { component: "agent.ipc" };
    server.on("drop", () => {
      const problem = `an RPC client was rejected: the limit of ${server.maxConnections} connections was reached; close unused connections`;
      rpc.#conditions.warn("clients-full", "", fields, problem);
    });
    server.on("error", (error) => {
      rpc.#conditions.error("clients-failed", error.message, fields, `cannot accept RPC clients: ${error.message}`);
    });
    return rpc;
  }

  /** Number of connected clients. */
  get connections(): number {
    return this.#sessions.size;
  }

  /** Connections and requests since the start. */
  get traffic(): { readonly accepted: number; readonly requests: number } {
    return { accepted: this.#accepted, requests: this.#counts.requests };
  }

  #accept(socket: Socket, host: RpcHost, token: string): void {
    const session = new Session(socket, host, {
      token,
      counts: this.#counts,
      conditions: this.#conditions,
      commandOf: (name) => COMMANDS.get(name) ?? this.#operations.get(name),
    });
    this.#sessions.set(socket, session);
    this.#accepted++;
    host.log.debug({ component: "agent.ipc" }, `Accepted client: ${session.peer}`);
    // The error also ends `session.run`, which handles it.
    socket.on("error", () => socket.destroy());
    socket.on("close", () => this.#sessions.delete(socket));
    void session.run().then(() => {
      if (socket.destroyed) return;
      const timer = setTimeout(() => socket.destroy(), CLOSE_GRACE_MS).unref();
      socket.on("close", () => clearTimeout(timer));
    });
  }

  #notify(event: AgentEvent): void {
    // Encoded only once for all clients, and only if at least one of them needs it.
    let encoded: EncodedBody | undefined;
    const body = () => {
      if (event.kind === "query") throw new TypeError("query records must be encoded separately for each stream");
      encoded ??= eventBody(event);
      return encoded;
    };
    for (const session of this.#sessions.values()) session.streams.notify(event, body);
  }

  /** Stops listening and closes all connections. Answers already written are still delivered. */
  async close(): Promise<void> {
    this.#unfollow();
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    for (const [socket, session] of this.#sessions) {
      session.queries.clear();
      session.watches.clear();
      if (session.lingering) continue;
      if (socket.writableLength === 0) socket.destroy();
      else socket.end(() => socket.destroy());
    }
    const timer = setTimeout(() => {
      for (const socket of this.#sessions.keys()) socket.destroy();
    }, CLOSE_GRACE_MS);
    await closed;
    clearTimeout(timer);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
