/**
 * The client side of an RPC connection. Answers must arrive in the order of the requests, with matching sequence numbers;
 * between them come records of open streams. Anything else closes the connection. Unread records are limited: above the limit
 * the socket is paused, and the agent queues or drops further records.
 */

import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { CallOptions } from "@hearsay/node/api/api";
import { onAbort } from "@hearsay/node/api/on-abort";
import type { MsgpackInput } from "@hearsay/wire";
import { type Decoded, DONE, decodeResponseHeader, encode, type ResponseHeader } from "../messages/messages.ts";
import { ValueSplitter } from "../messages/value-splitter.ts";
import { RecordStream } from "./record-stream.ts";
import { abortedError, messageOf, RpcError } from "./rpc-error.ts";

/** Longest answer: bytes. Enough for 100 000 members with full tags. */
const MAX_ANSWER_BYTES = 256 * 1024 * 1024;
/** The socket is paused while unread records have more bytes than this. Lower values pause it more often, and higher ones take more memory. */
const HELD_BYTES = 1024 * 1024;
/** The limit while a call waits for its answer, which may come after many records. */
const HELD_BYTES_IN_CALL = 64 * 1024 * 1024;
/** Stopped streams that are remembered, because records of them may still arrive. The limit bounds the memory of a long connection. */
const MAX_STOPPED = 1024;

export type RpcSocket = Duplex & Pick<Socket, "destroySoon">;

export interface CallSpec {
  readonly command: string;
  readonly body?: MsgpackInput;
  /** Whether a body follows this header. Default: never. */
  readonly expectBody?: (header: ResponseHeader) => boolean;
  /** Time limit for the answer, from the moment all earlier answers have arrived: ms. Default: the connection's. */
  readonly limitMs?: number;
}

interface Reply {
  readonly header: ResponseHeader;
  readonly body: Uint8Array | undefined;
}

interface Pending {
  readonly seq: bigint;
  readonly expectBody: (header: ResponseHeader) => boolean;
  /** Starts the time limit, once all earlier answers have arrived. */
  readonly begin: () => void;
  readonly resolve: (reply: Reply) => void;
  readonly reject: (error: RpcError) => void;
}

/** Processes a record of a stream. Returns true if it was the last. */
type Feed = (bytes: Uint8Array) => boolean;

export class RpcConnection {
  readonly #socket: RpcSocket;
  readonly #timeoutMs: number;
  readonly #splitter = new ValueSplitter(MAX_ANSWER_BYTES);
  readonly #pending: Pending[] = [];
  readonly #feeds = new Map<bigint, Feed>();
  /** Streams that still have a reader. */
  readonly #streams = new Map<bigint, { end(failure?: RpcError): void }>();
  readonly #stopped: bigint[] = [];
  /** The header whose body has not arrived yet. */
  #header: ResponseHeader | undefined;
  #nextSeq = 0n;
  #held = 0;
  #failure: RpcError | undefined;

  constructor(socket: RpcSocket, timeoutMs: number) {
    this.#socket = socket;
    this.#timeoutMs = timeoutMs;
    socket.on("data", (chunk: Uint8Array) => this.#receive(chunk));
    socket.on("error", (error) => this.#fail(new RpcError("CLOSED", error.message, error)));
    socket.on("close", () => this.#fail(new RpcError("CLOSED", "the agent closed the connection")));
  }

  /** Ends calls and streams with CLOSED. */
  close(): void {
    this.#fail(new RpcError("CLOSED", "the client was closed"));
    // Without a FIN first, an unread record makes the kernel reset the connection, which a Serf agent logs as an error.
    if (this.#socket.writableLength === 0) this.#socket.removeAllListeners("data").destroySoon();
    else this.#socket.destroy();
  }

  /** Resolves to the agent's answer, which may be an error. */
  call(spec: CallSpec, options: CallOptions = {}): Promise<Reply> {
    return this.#send(this.#nextSeq++, spec, options, () => {});
  }

  /**
   * Resolves when the stream is open. Rejects with REFUSED for an error answer.
   * @param decode decodes a record; if it throws, the connection is closed
   */
  async open<T>(
    spec: CallSpec,
    decode: (bytes: Uint8Array) => Decoded<T>,
    options: CallOptions = {},
  ): Promise<RecordStream<T>> {
    const seq = this.#nextSeq++;
    let stream: RecordStream<T> | undefined;
    // Records may follow the answer immediately, so the stream is created before they are processed.
    const { header } = await this.#send(seq, spec, options, (answer) => {
      if (answer.error === "") stream = this.#newStream(seq, decode, options.signal);
    });
    if (stream === undefined) throw new RpcError("REFUSED", header.error);
    return stream;
  }

  #newStream<T>(
    seq: bigint,
    decode: (bytes: Uint8Array) => Decoded<T>,
    signal: AbortSignal | undefined,
  ): RecordStream<T> {
    const stream = new RecordStream<T>({
      signal,
      onHeld: (bytes) => {
        this.#held += bytes;
        this.#regulate();
      },
      onStop: () => this.#stop(seq),
    });
    this.#streams.set(seq, stream);
    this.#feeds.set(seq, (bytes) => {
      const record = decode(bytes);
      if (record === DONE) {
        stream.end();
        this.#streams.delete(seq);
        return true;
      }
      if (record !== undefined) stream.push(record, bytes.length);
      return false;
    });
    return stream;
  }

  /** Requests the agent to stop a stream that has no reader any more. Records that still arrive are dropped. */
  #stop(seq: bigint): void {
    this.#streams.delete(seq);
    if (this.#failure !== undefined) return;
    this.#stopped.push(seq);
    if (this.#stopped.length > MAX_STOPPED) this.#feeds.delete(this.#stopped.shift()!);
    this.call({ command: "stop", body: { Stop: seq } }).catch(() => {});
  }

  async #send(
    seq: bigint,
    spec: CallSpec,
    { signal }: CallOptions,
    onAnswer: (header: ResponseHeader) => void,
  ): Promise<Reply> {
    if (this.#failure !== undefined) throw this.#failure;
    if (signal?.aborted) throw abortedError(signal);
    const { command, body, expectBody = () => false, limitMs = this.#timeoutMs } = spec;
    const header = { Command: command, Seq: seq };
    // Encode first: if that throws, no call must be pending.
    const bytes = body === undefined ? encode(header) : encode(header, body);
    return new Promise<Reply>((resolve, reject) => {
      let timer: NodeJS.Timeout | undefined;
      const end = () => {
        clearTimeout(timer);
        stopListening();
      };
      // The late answer would be taken for the answer to the next call. The connection is therefore closed with the call.
      const give = (error: RpcError) => {
        this.#fail(error);
        this.#socket.destroy();
      };
      const stopListening = onAbort(signal, () => give(abortedError(signal!)));
      this.#pending.push({
        seq,
        expectBody,
        begin: () => {
          timer = setTimeout(() => {
            give(new RpcError("TIMED_OUT", `no response to ${command} within ${limitMs / 1000} s`));
          }, limitMs);
        },
        resolve: (reply) => {
          end();
          onAnswer(reply.header);
          resolve(reply);
        },
        reject: (error) => {
          end();
          reject(error);
        },
      });
      if (this.#pending.length === 1) this.#pending[0]!.begin();
      this.#regulate();
      this.#socket.write(bytes);
    });
  }

  #receive(chunk: Uint8Array): void {
    try {
      this.#splitter.push(chunk);
      for (let value = this.#splitter.next(); value !== undefined; value = this.#splitter.next()) this.#take(value);
    } catch (error) {
      this.#fail(
        new RpcError("BAD_ANSWER", `the program at this address is not a Serf or Hearsay agent (${messageOf(error)})`),
      );
      this.#socket.destroy();
    }
  }

  #take(value: Uint8Array): void {
    if (this.#header !== undefined) {
      const header = this.#header;
      this.#header = undefined;
      if (header.seq === this.#pending[0]?.seq) this.#answered({ header, body: value.slice() });
      else if (this.#feeds.get(header.seq)?.(value)) this.#feeds.delete(header.seq);
      return;
    }
    const header = decodeResponseHeader(value);
    const pending = this.#pending[0];
    if (header.seq === pending?.seq) {
      if (pending.expectBody(header)) this.#header = header;
      else this.#answered({ header, body: undefined });
    } else if (this.#feeds.has(header.seq)) {
      if (header.error !== "") throw new Error(`unexpected error in stream ${header.seq}: ${header.error}`);
      this.#header = header;
    } else if (pending === undefined) throw new Error("received a response with no pending request");
    else throw new Error(`expected a response to request ${pending.seq}, received a response to request ${header.seq}`);
  }

  #answered(reply: Reply): void {
    const pending = this.#pending.shift()!;
    this.#pending[0]?.begin();
    pending.resolve(reply);
    this.#regulate();
  }

  /** Pauses or resumes the socket, depending on the unread records. */
  #regulate(): void {
    const limit = this.#pending.length > 0 ? HELD_BYTES_IN_CALL : HELD_BYTES;
    if (this.#held > limit) this.#socket.pause();
    else if (this.#socket.isPaused()) this.#socket.resume();
  }

  /** Closes all calls and streams. Later calls fail with the first error too. */
  #fail(error: RpcError): void {
    this.#failure ??= error;
    for (const pending of this.#pending.splice(0)) pending.reject(this.#failure);
    for (const stream of this.#streams.values()) stream.end(this.#failure);
    this.#streams.clear();
    this.#feeds.clear();
  }
}
