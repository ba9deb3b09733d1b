/**
 * Operations: what clients can ask of an agent's features. Each feature has one table of them. The RPC commands, the HTTP routes, both
 * clients and the OpenAPI document follow from the tables.
 *
 * Commands of the command line load a table too, so it imports heavy code of the agent on demand.
 */
import type { Logger } from "@hearsay/node/api/api";
import type { Scope } from "@hearsay/node/api/serf-api";
import type { AgentConfig } from "../config/config.ts";
import type { Refusal } from "./refusal.ts";
import { type Fields, optional, type Read, type Shape, struct, text, type Written } from "./shape.ts";

export interface OperationTable {
  readonly operations: Readonly<Record<string, Operation | RecordStream | EventStream | Download>>;
  /** Events of the node that `GET /v1/events` passes on: the data by the name of the event. The server adds the time. */
  readonly events?: Readonly<Record<string, { readonly description: string; readonly fields: Fields }>>;
  /** HTTP statuses by the code of a NodeError. Other codes of the feature have the status 400. */
  readonly statuses?: Readonly<Record<string, number>>;
  /** RPC errors by the code of a NodeError. Default: its message. */
  rpcErrors?(scope: Scope): Readonly<Record<string, string>>;
}

/** `Node`: the part of the node's API that the operation uses. */
export interface Context<Node> {
  readonly node: Node;
  readonly config: AgentConfig;
  readonly log: Logger;
  /** A feature's object that lasts as long as the agent. The first call creates it. */
  service<T>(kind: new (node: never) => T): T;
  /** Aborts when the client has gone, or has stopped a stream. The calls of one RPC connection share it. */
  readonly signal: AbortSignal;
}

interface RpcCommand {
  /** With a field `scope` in the input, there are also commands with `-region` and `-all` at the end. */
  readonly command: string;
  /** Time for which the client waits: ms. Default: the timeout of its connection. */
  readonly limitMs?: number;
}

export interface HttpRoute {
  /**
   * Fields of the input that the path does not name are in the query string for GET and DELETE. For other methods they are in a JSON
   * body, except for `scope`.
   */
  readonly route: `${"GET" | "POST" | "PUT" | "PATCH" | "DELETE"} /${string}`;
  /** One sentence, for the OpenAPI document. */
  readonly summary: string;
  readonly hasScopeInBody?: true;
}

/** A request with one answer. Where the protocols have different inputs or outputs, each has an operation of its own. */
export interface Operation<F extends Fields = Fields, R = unknown, W = R> {
  readonly input?: F;
  readonly output?: Shape<R, W>;
  readonly rpc?: RpcCommand & {
    /** The body of the answer is a map with the output under this name. Default: it is the output. */
    readonly field?: string;
    /** Whether the answer to this input has a body. Default: if the operation has an output. */
    hasOutput?(input: Written<NoInfer<F>>): boolean;
    /** The error for an output that only HTTP treats as a success. */
    refuse?(output: NoInfer<W>): string | undefined;
  };
  readonly http?: HttpRoute & {
    /** The error for an output that only the RPC treats as a success. */
    refuse?(output: NoInfer<W>, input: Read<NoInfer<F>>): Refusal | undefined;
  };
  /** @throws Refusal, NodeError */
  run(context: Context<never>, input: Read<NoInfer<F>>): NoInfer<W> | Promise<NoInfer<W>>;
}

/** An RPC command that is followed by records, as fast as the client reads them. */
export interface RecordStream<F extends Fields = Fields, R = unknown, W = R> {
  readonly input: F;
  readonly record: Shape<R, W>;
  readonly rpc: RpcCommand;
  /** The client gets its answer when this function has returned. The records must end when the signal aborts. */
  open(
    context: Context<never>,
    input: Read<NoInfer<F>>,
  ): AsyncIterable<NoInfer<W>> | Promise<AsyncIterable<NoInfer<W>>>;
}

/** An HTTP route with server-sent events. An error before `open` becomes an error answer, a later one the event `problem`. */
export interface EventStream<F extends Fields = Fields> {
  readonly input: F;
  /** The data by the name of the event. */
  readonly events: Readonly<Record<string, Shape>>;
  readonly http: HttpRoute;
  stream(context: Context<never>, input: Read<NoInfer<F>>, events: Events, lastEventId?: string): Promise<void>;
}

export interface Events {
  /** The id with which a client would continue now. */
  position: (() => string) | undefined;
  /** Tells the client that its request has succeeded. */
  open(): void;
  /** Resolves when the client can take the next event. @param data JSON, or a value that becomes JSON */
  send(event: string, data: unknown, id?: string): Promise<void>;
}

/** The id in the header `Last-Event-ID`, for clients that cannot set headers. */
export const afterEvent = optional(text("Id of the last event received; as the header `Last-Event-ID`."));
/** Data of the event `missed`, which streams send where events are missing. */
export const missedEvent = { ...struct({ reason: text("What is missing, and why.") }), name: "Missed" };

/** An HTTP route that answers with bytes from the disk, whole or in ranges. */
export interface Download<F extends Fields = Fields> {
  readonly input: F;
  readonly http: HttpRoute;
  content(context: Context<never>, input: Read<NoInfer<F>>): Promise<FileContent>;
}

export interface FileContent {
  readonly path: string;
  readonly size: number;
  /** Name under which a browser saves the file. */
  readonly name: string;
  /** Changes with the content: letters and digits. */
  readonly tag: string;
  readonly modified: Date;
}

// These functions only infer the types of an entry from its shapes.
export const operation = <F extends Fields = Record<never, never>, R = void, W = R>(entry: Operation<F, R, W>) => entry;
export const recordStream = <F extends Fields, R, W>(entry: RecordStream<F, R, W>) => entry;
export const eventStream = <F extends Fields>(entry: EventStream<F>) => entry;
export const download = <F extends Fields>(entry: Download<F>) => entry;
