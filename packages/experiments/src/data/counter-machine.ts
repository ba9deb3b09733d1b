/** Runs the anti-entropy of counters as a node of the world. Bulk transfers use streams, as in a whole node. */
import type { Codec, Endpoint, StreamMessage, StreamReply, StreamRequest } from "@hearsay/core";
import type { CounterStreams, OnReply } from "@hearsay/features/counters/protocol/counter-bulk";
import type { CounterSync } from "@hearsay/features/counters/protocol/counter-sync";
import { streamTimeoutMs } from "@hearsay/features/counters/protocol/extension";
import {
  type CounterMessage,
  decodeCounterMessage,
  encodeCounterMessage,
} from "@hearsay/features/counters/protocol/table/counter-codec";
import { indexOf } from "@hearsay/sim/world/node-endpoint";
import { nameOf, type SharedMemberList, TransportAdapter } from "../tools/transport-adapter.ts";

interface Call {
  readonly peer: string;
  readonly message: CounterMessage;
  readonly onReply: OnReply;
}

/** Type of a user message on a stream. */
const userStreamType = 8;

export class CounterMachine extends TransportAdapter<CounterSync> {
  /** The calls that have no stream yet. */
  readonly #waiting: Call[];
  readonly #open = new Map<number, Call>();
  #nextId = 0;

  constructor(
    createSync: (streams: CounterStreams) => CounterSync,
    memberList: SharedMemberList,
    codec: Codec,
    now: () => number,
  ) {
    const waiting: Call[] = [];
    const sync = createSync({
      now,
      isListed: () => true,
      needsWriters: () => false,
      request: (peer, message, onReply) => void waiting.push({ peer, message, onReply }),
    });
    super(sync, memberList, codec);
    this.#waiting = waiting;
  }

  override pollStream(): StreamRequest | undefined {
    const call = this.#waiting.shift();
    if (call === undefined) return undefined;
    const id = this.#nextId++;
    this.#open.set(id, call);
    const to = this.endpointOf(call.peer);
    return { id, kind: "user", to, timeoutMs: streamTimeoutMs, isTransfer: true, reply: true };
  }

  override streamPayload(id: number): Uint8Array | undefined {
    const call = this.#open.get(id);
    return call && this.codec.encodeStream({ type: userStreamType, payload: encodeCounterMessage(call.message) }, true);
  }

  override handleStreamRequest(from: Endpoint, message: StreamMessage): StreamReply {
    if (message.type !== userStreamType) return { bytes: undefined };
    const payload = this.machine.handleRequest(nameOf(indexOf(from)), message.payload);
    return { bytes: payload && this.codec.encodeStream({ type: userStreamType, payload }, false) };
  }

  override handleStreamReply(id: number, message: StreamMessage): void {
    this.#end(id, message.type === userStreamType ? decodeCounterMessage(message.payload) : undefined);
  }

  override handleStreamEnd(id: number): void {
    this.#end(id, undefined);
  }

  #end(id: number, reply: CounterMessage | undefined): void {
    const call = this.#open.get(id);
    this.#open.delete(id);
    call?.onReply(reply);
  }
}
