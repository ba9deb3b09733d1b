/** Socket.IO servers on a pool in memory, with clients that speak Socket.IO's protocol over connections in memory. */
import { EventEmitter } from "node:events";
import { createServer } from "node:http";
import type { NodeError } from "hearsay";
import { createAdapter } from "hearsay/socket.io";
import { createTestPool, type TestNodeOptions, type TestPool } from "hearsay/testing";
import { Server, type ServerOptions, type Socket } from "socket.io";
import { onTestFinished } from "vitest";

export interface ClusterOptions {
  readonly size?: number;
  readonly seed?: number;
  readonly routing?: "rooms" | undefined;
  readonly server?: Partial<ServerOptions>;
  readonly node?: TestNodeOptions;
  readonly setUp?: (io: Server) => void;
}

/** What Socket.IO uses of an Engine.IO socket. */
export class Connection extends EventEmitter {
  readonly protocol = 4;
  readonly transport = { writable: true };
  readonly request = { headers: {}, connection: {} };
  readyState = "open";
  /** Undefined: the connection is cut, which the server does not notice. */
  receive: ((text: string) => void) | undefined;

  write(text: string): void {
    this.receive?.(text);
  }

  close(): void {
    if (this.readyState !== "open") return;
    this.readyState = "closed";
    this.receive = undefined;
    this.emit("close", "transport close");
  }
}

export class Client {
  /** The arguments of each event, without its name and offset. */
  readonly heard: unknown[] = [];
  id = "";
  pid: string | undefined;
  offset: string | undefined;
  recovered = false;
  /** Whether a server has disconnected this client for good. */
  isKicked = false;
  /** The index of the server. */
  at = 0;
  #connection = new Connection();
  #isAccepted = false;
  readonly #early: string[] = [];
  readonly #cluster: Cluster;
  readonly #nsp: string;

  constructor(cluster: Cluster, nsp: string) {
    this.#cluster = cluster;
    this.#nsp = nsp;
  }

  get isConnected(): boolean {
    return this.#isAccepted && !this.isKicked && this.isOpen;
  }

  get isOpen(): boolean {
    return this.#connection.receive !== undefined;
  }

  get socket(): Socket {
    return this.#cluster.servers[this.at]!.of(this.#nsp).sockets.get(this.id)!;
  }

  begin(at: number): void {
    const io = this.#cluster.servers[at]!;
    this.at = at;
    this.#isAccepted = false;
    this.#connection = new Connection();
    this.#connection.receive = (text) => {
      // A real client holds events back until it is connected, also across attempts.
      if (!this.#isAccepted && text[0] !== "0") this.#early.push(text);
      else for (const packet of [text, ...this.#early.splice(0)]) this.#onPacket(packet);
    };
    this.#cluster.connections[at]!.push(this.#connection);
    (io as unknown as { onconnection(connection: Connection): void }).onconnection(this.#connection);
    const prefix = this.#nsp === "/" ? "" : `${this.#nsp},`;
    this.#connection.emit("data", `0${prefix}${JSON.stringify({ pid: this.pid, offset: this.offset })}`);
  }

  async connect(at: number): Promise<this> {
    this.begin(at);
    await this.#cluster.pool.until(() => this.#isAccepted, "20s");
    return this;
  }

  /** Loses the connection silently, as in a change of network. */
  cut(): void {
    this.#connection.receive = undefined;
  }

  close(): void {
    this.#connection.close();
  }

  #onPacket(text: string): void {
    const [, type, json] = /^(\d)(?:\/[^,]*,)?\d*(.*)$/s.exec(text)!;
    if (type === "1") this.isKicked = true;
    else if (type === "0") {
      const { sid, pid } = JSON.parse(json!);
      this.recovered = pid !== undefined && pid === this.pid;
      Object.assign(this, { id: sid, pid });
      this.#isAccepted = true;
    } else {
      const [, value, ...rest] = JSON.parse(json!);
      this.heard.push(value);
      if (this.pid && typeof rest.at(-1) === "string") this.offset = rest.at(-1);
    }
  }
}

export class Cluster {
  readonly pool: TestPool;
  readonly servers: Server[] = [];
  readonly connections: Connection[][] = [];
  readonly errors: NodeError[] = [];
  readonly #options: ClusterOptions;

  constructor(pool: TestPool, options: ClusterOptions) {
    this.pool = pool;
    this.#options = options;
    for (const i of pool.nodes.keys()) this.serve(i);
  }

  serve(i: number, { routing }: Pick<ClusterOptions, "routing"> = this.#options): Server {
    const adapter = createAdapter(this.pool.nodes[i]!, { routing });
    const io = new Server(createServer(), { adapter, serveClient: false, ...this.#options.server });
    io.of("/").adapter.on("error", (error) => this.errors.push(error));
    this.#options.setUp?.(io);
    this.servers[i] = io;
    this.connections[i] = [];
    return io;
  }

  /** Connects a new client, which joins the rooms. */
  async client(at: number, rooms: string[] = [], nsp = "/"): Promise<Client> {
    const client = await new Client(this, nsp).connect(at);
    await this.pool.until(Promise.resolve(client.socket.join(rooms)));
    return client;
  }

  async stop(i: number): Promise<void> {
    await this.servers[i]!.close();
    for (const connection of this.connections[i]!) connection.close();
    await this.pool.nodes[i]!.leave();
  }

  crash(i: number): void {
    this.pool.crash(i);
    for (const connection of this.connections[i]!) connection.receive = undefined;
  }

  async restart(i: number): Promise<void> {
    await this.pool.restart(i);
    this.serve(i);
  }

  /** Cuts the network between two nodes. Both still reach all others. */
  cutLink(a: number, b: number): void {
    const { world } = this.pool as unknown as {
      world: { nodes: object[]; network: { cut(from: unknown, to: unknown): void } };
    };
    world.network.cut(world.nodes[a], world.nodes[b]);
    world.network.cut(world.nodes[b], world.nodes[a]);
  }

  /** Gives each server a link of this bandwidth, with round trips of 150 ms and this share of lost packets and TCP segments. */
  slowDown(bytesPerSecond: number, loss: number): void {
    const { world } = this.pool as unknown as { world: { network: { set(conditions: object): void } } };
    world.network.set({ latency: { kind: "constant", ms: 75 }, loss });
    for (const i of this.servers.keys()) this.pool.setLink(i, { bytesPerSecond });
  }

  /** The bytes that all nodes have sent on connections and streams. */
  streamBytes(): number {
    const { world } = this.pool as unknown as { world: { nodes: { traffic: { streamBytesSent: number } }[] } };
    return world.nodes.reduce((sum, { traffic }) => sum + traffic.streamBytesSent, 0);
  }
}

export async function startCluster(options: ClusterOptions = {}): Promise<Cluster> {
  const nodes = Array.from({ length: options.size ?? 3 }, (_, i) => ({ name: `s${i}`, ...options.node }));
  const pool = await createTestPool({ nodes, seed: options.seed ?? 1 });
  onTestFinished(() => pool.until(pool.close()));
  const cluster = new Cluster(pool, options);
  await pool.advance("5s");
  return cluster;
}

export const range = (length: number) => Array.from({ length }, (_, i) => i);
