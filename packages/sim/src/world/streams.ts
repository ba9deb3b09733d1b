/** All streams (TCP connections) between the nodes of a world, and the faults that end them. */
import type { Endpoint, Machine, StreamAnswer, StreamRequest } from "@hearsay/core";
import { Connection, type StreamsHost } from "./connection.ts";
import type { SimNode } from "./sim-node.ts";
import { WatchStream } from "./watch-stream.ts";

/** What a process writes on the stream of a peer before a planned stop. */
export type StopNotice = (to: Endpoint) => Uint8Array | undefined;

export class Streams<M extends Machine<E>, E> {
  readonly #host: StreamsHost<M, E>;
  /** Open watch streams by the index of the node that opened them, and of the node at the other end. */
  readonly #opened = new Map<number, WatchStream<M, E>[]>();
  readonly #accepted = new Map<number, WatchStream<M, E>[]>();

  /** Replies that machines have announced, by the index of the node and the number of the reply. */
  readonly #late = new Map<string, (bytes: Uint8Array | undefined) => void>();

  constructor(host: Omit<StreamsHost<M, E>, "whenAnswered">) {
    this.#host = {
      ...host,
      whenAnswered: (node, id, onAnswer) => void this.#late.set(`${node.index} ${id}`, onAnswer),
    };
  }

  /** Whether a machine has announced a reply that it has not given yet. */
  get anyLate(): boolean {
    return this.#late.size > 0;
  }

  answer(node: number, { id, bytes, onEnd }: StreamAnswer): void {
    const key = `${node} ${id}`;
    const onAnswer = this.#late.get(key);
    this.#late.delete(key);
    onAnswer?.(bytes);
    onEnd?.();
  }

  /** Whether any machine has ever opened a watch stream. */
  get anyWatched(): boolean {
    return this.#opened.size > 0;
  }

  open(from: SimNode<M, E>, request: StreamRequest): void {
    this.#host.ledger.streamOpened(from.index);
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

  /** Closes a watch stream that its opener no longer needs. */
  close(from: number, id: number): void {
    this.#opened
      .get(from)
      ?.find((stream) => stream.id === id && stream.isOpen)
      ?.close();
  }

  /** The process of this node has ended. `notice`: what it wrote on held streams before a planned stop. */
  processEnded(node: SimNode<M, E>, notice?: StopNotice): void {
    for (const stream of this.#accepted.get(node.index) ?? []) stream.endByPeer(notice?.(stream.source));
  }

  /** A firewall resets the open streams into or from this node. */
  reset(node: SimNode<M, E>, way: "into" | "from"): void {
    const streams = way === "into" ? this.#accepted : this.#opened;
    for (const stream of streams.get(node.index) ?? []) stream.endByPeer();
  }

  /** The host has another address: nothing more arrives on its open streams. */
  moved(node: SimNode<M, E>): void {
    for (const streams of [this.#accepted, this.#opened]) {
      for (const stream of streams.get(node.index) ?? []) stream.lose();
    }
  }
}

/** Adds a stream, and forgets those that have ended. */
function add<S extends { readonly isOpen: boolean }>(streams: Map<number, S[]>, node: number, stream: S): void {
  streams.set(node, [...(streams.get(node) ?? []).filter(({ isOpen }) => isOpen), stream]);
}
