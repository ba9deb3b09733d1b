/** All streams (TCP connections) between the nodes of a world, and the faults that end them. */
import type { Endpoint, Machine, StreamAnswer, StreamRequest } from "@hearsay/core";
import { Connection, type StreamsHost } from "./connection.ts";
import { type End, KeptConnection } from "./kept-connection.ts";
import type { SimNode } from "./sim-node.ts";
import { WatchStream } from "./watch-stream.ts";

/** What a process writes on the stream of a peer before a planned stop. */
export type StopNotice = (to: Endpoint) => Uint8Array | undefined;

export class Streams<M extends Machine<E>, E> {
  readonly #host: StreamsHost<M, E>;
  /** Open watch streams by the index of the node that opened them, and of the node at the other end. */
  readonly #opened = new Map<number, WatchStream<M, E>[]>();
  readonly #accepted = new Map<number, WatchStream<M, E>[]>();
  /** Long-lived connections by the index of the node: running handshakes, and sockets by their id. */
  readonly #handshakes = new Map<number, KeptConnection<M, E>[]>();
  readonly #ends = new Map<number, Map<number, End<M, E>>>();
  /** The machines whose turn to write is scheduled. */
  readonly #writing = new WeakSet<M>();
  #buffer = new Uint8Array(0);

  /** Replies that machines have announced, by the index of the node and the number of the reply. */
  readonly #late = new Map<string, (bytes: Uint8Array | undefined) => void>();

  constructor(host: Omit<StreamsHost<M, E>, "whenAnswered">) {
    this.#host = {
      ...host,
      whenAnswered: (node, id, onAnswer) => void this.#late.set(`${node.index} ${id}`, onAnswer),
    };
  }

  /** Opens, closes and answers the streams of a machine, as it requests. */
  drain(index: number, machine: M, nodes: readonly SimNode<M, E>[]): void {
    for (let request: StreamRequest | undefined; (request = machine.pollStream()); ) this.#open(nodes[index]!, request);
    if (this.#opened.size > 0 || this.#handshakes.size > 0)
      for (let id: number | undefined; (id = machine.pollStreamClose?.()) !== undefined; ) this.#close(index, id);
    if (this.#late.size > 0)
      for (let answer: StreamAnswer | undefined; (answer = machine.pollStreamAnswer?.()); ) this.answer(index, answer);
  }

  /** Lets the machine write its frames at the end of this turn. */
  writeSoon(node: SimNode<M, E>): void {
    const { machine } = node;
    if (this.#writing.has(machine)) return;
    this.#writing.add(machine);
    this.#host.at(this.#host.now(), () => this.#write(node, machine));
  }

  #write(node: SimNode<M, E>, machine: M): void {
    if (!node.alive || node.machine !== machine) return;
    const until = Math.max(node.stalledUntil, node.blockedUntil);
    if (until > this.#host.now()) return void this.#host.at(until, () => this.#write(node, machine));
    this.#writing.delete(machine);
    const buffer = (bytes: number) => {
      if (this.#buffer.length < bytes) this.#buffer = new Uint8Array(bytes);
      return this.#buffer;
    };
    const write = (id: number, length: number) =>
      this.#ends.get(node.index)?.get(id)?.write(this.#buffer.slice(0, length)) ?? false;
    const resume = (id: number) => this.#ends.get(node.index)?.get(id)?.resume();
    this.#host.run(node, (_, now) => machine.connections!.write({ buffer, write, resume }, now));
  }

  answer(node: number, { id, bytes, onEnd }: StreamAnswer): void {
    const key = `${node} ${id}`;
    const onAnswer = this.#late.get(key);
    this.#late.delete(key);
    onAnswer?.(bytes);
    onEnd?.();
  }

  #open(from: SimNode<M, E>, request: StreamRequest): void {
    this.#host.ledger.streamOpened(from.index);
    if (request.kind === "connection") {
      const handshake = new KeptConnection(this.#host, from, request, (end) => {
        const { index } = end.node;
        this.#ends.set(index, (this.#ends.get(index) ?? new Map()).set(end.id, end));
      });
      add(this.#handshakes, from.index, handshake);
      handshake.connect();
      return;
    }
    if (request.kind !== "watch") {
      new Connection(this.#host, from, request).connect();
      return;
    }
    const stream: WatchStream<M, E> = new WatchStream(this.#host, from, request, (to) => {
      add(this.#accepted, to.index, stream);
    });
    add(this.#opened, from.index, stream);
    stream.connect();
  }

  /** Closes a watch stream or a connection that the machine no longer needs. */
  #close(node: number, id: number): void {
    for (const streams of [this.#opened, this.#handshakes])
      for (const stream of streams.get(node) ?? []) if (stream.id === id && stream.isOpen) stream.close();
    this.#ends.get(node)?.get(id)?.close();
    this.#ends.get(node)?.delete(id);
  }

  /** The process of this node has ended. `notice`: what it wrote on held streams before a planned stop. */
  processEnded(node: SimNode<M, E>, notice?: StopNotice): void {
    for (const stream of this.#accepted.get(node.index) ?? []) stream.endByPeer(notice?.(stream.source));
    for (const end of this.#endsOf(node)) end.close();
    this.#ends.delete(node.index);
  }

  /** A firewall resets the open streams into or from this node. */
  reset(node: SimNode<M, E>, way: "into" | "from"): void {
    const streams = way === "into" ? this.#accepted : this.#opened;
    for (const stream of streams.get(node.index) ?? []) stream.endByPeer();
    for (const end of this.#endsOf(node))
      if (end.hasDialled === (way === "from")) for (const side of [end, end.peer]) side.reset();
  }

  /** The host has another address: nothing more arrives on its open streams. */
  moved(node: SimNode<M, E>): void {
    for (const streams of [this.#accepted, this.#opened]) {
      for (const stream of streams.get(node.index) ?? []) stream.lose();
    }
    for (const end of this.#endsOf(node)) end.lose();
  }

  #endsOf(node: SimNode<M, E>): End<M, E>[] {
    return [...(this.#ends.get(node.index)?.values() ?? [])];
  }
}

/** Adds a stream, and forgets those that have ended. */
function add<S extends { readonly isOpen: boolean }>(streams: Map<number, S[]>, node: number, stream: S): void {
  streams.set(node, [...(streams.get(node) ?? []).filter(({ isOpen }) => isOpen), stream]);
}
