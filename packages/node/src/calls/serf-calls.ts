/**
 * Implements the calls of a node to Serf's functions beyond membership: user events, queries and key changes. Passes commands
 * to the protocol machine, and the machine's events to the callers that wait for them.
 */

import type { MeshEvent } from "@hearsay/mesh/model/types";
import { isShell } from "@hearsay/mesh/peers/capabilities";
import type { WideScope } from "@hearsay/mesh/peers/scope-names";
import {
  type KeyOperation,
  type KeyOperationResult,
  type QueryRequest,
  type QueryTicket,
  SerfError,
  type SerfMember,
  type SerfQueryEvent,
  type SerfUserEvent,
} from "@hearsay/serf";
import { abortable } from "../api/errors.ts";
import type { IncomingQuery, KeyResult, QueryCall, UserEvent } from "../api/serf-api.ts";
import { countDevices, isGateway, keyInUse, needOfDevices } from "../keys/device-count.ts";
import { KeyQueue } from "../keys/key-queue.ts";
import type { QueryToSend } from "../options/call-checks.ts";
import { isWide } from "../options/call-checks.ts";
import type { WallClock } from "../time/wall-clock.ts";
import { keyResult } from "./pool-keys.ts";
import { RunningQuery } from "./query-call.ts";
import { withNodeErrors } from "./serf-errors.ts";
import { type EventToSend, WaitingEvents } from "./waiting-events.ts";

/** The functions of the protocol machine that this file uses. */
export interface SerfVerbs {
  readonly serf: { members(statuses?: readonly SerfMember["status"][]): readonly SerfMember[] };
  userEvent(name: string, payload: Uint8Array | null, coalesce: boolean, now: number): number | undefined;
  query(command: QueryRequest, now: number): QueryTicket;
  endQuery(handle: number, now: number): void;
  respond(lTime: number, id: number, payload: Uint8Array, now: number): void;
  keys(operation: KeyOperation, key: Uint8Array | undefined, now: number): number;
}

/** The connection with other zones. Its methods drain the machine. */
export interface OtherZones {
  userEvent(event: EventToSend, scope: WideScope): void;
  /** @throws NodeError TOO_MANY_QUERIES */
  requireQuerySpace(): void;
  /** Sends a query of this node to other zones, too. */
  query(request: QueryRequest, ticket: QueryTicket, scope: WideScope): void;
  /** Runs a key operation in all zones. */
  changeKeys(
    operation: KeyOperation,
    key: Uint8Array | undefined,
    isForced: boolean,
    signal?: AbortSignal,
  ): Promise<KeyResult>;
  /** Why other zones may still need a key. Undefined if they do not. */
  needOfZones(key: Uint8Array): Promise<string | undefined>;
}

/** Runs commands in the protocol machine. Implemented by `Engine`, and by tests. */
export interface CommandRunner {
  readonly closed: boolean;
  run<T>(command: (now: number) => T): T;
  /** Throws if the node accepts no more calls: it is leaving or closed. */
  requireOpen(): void;
  /** Throws if the node can send no more messages. A node that is leaving can still answer. */
  requireCanSend(): void;
}

export class SerfCalls {
  readonly #serf: SerfVerbs;
  readonly #commands: CommandRunner;
  readonly #clock: WallClock;
  /** Open queries of this node, by the machine's handle. */
  readonly #queries = new Map<number, RunningQuery>();
  readonly #events: WaitingEvents;
  readonly #others: OtherZones | undefined;
  readonly #keyQueue = new KeyQueue();
  readonly #keyWaiters = new Map<number, { resolve(result: KeyOperationResult): void; reject(error: Error): void }>();

  /** @param others undefined: the pool is not joined to others, and no call has a scope */
  constructor(serf: SerfVerbs, commands: CommandRunner, clock: WallClock, others?: OtherZones) {
    this.#serf = serf;
    this.#commands = commands;
    this.#clock = clock;
    this.#others = others;
    this.#events = new WaitingEvents((event) => this.#sendEvent(event), clock.time);
  }

  /** Number of open queries and key operations. */
  get pending(): number {
    return this.#queries.size + this.#keyWaiters.size;
  }

  /**
   * Resolves when the event is in the queue of outgoing events.
   * @throws NodeError as `HearsayNode.userEvent`
   */
  userEvent(event: EventToSend, signal: AbortSignal | undefined): Promise<void> {
    this.#commands.requireOpen();
    return this.#events.submit(event, signal);
  }

  /** Called when the protocol machine was drained: its queue of outgoing events may have space again. */
  drained(): void {
    if (this.#events.size > 0 && !this.#commands.closed) this.#events.advance();
  }

  /** Starts a query. An exception of `command` becomes the error of the returned call. */
  query(command: () => QueryToSend, signal: AbortSignal | undefined): QueryCall {
    let handle: number | undefined;
    const call = new RunningQuery(signal, () => {
      // The machine is not informed of the end of a query that it has ended itself.
      if (handle === undefined || !this.#queries.delete(handle) || this.#commands.closed) return;
      this.#commands.run((now) => this.#serf.endQuery(handle!, now));
    });
    if (call.ended) return call;
    try {
      const checked = command();
      this.#commands.requireOpen();
      if (isWide(checked.scope)) this.#others!.requireQuerySpace();
      const asked = withNodeErrors(() =>
        this.#commands.run((now) => {
          // Registered before the machine is drained: the drain may already deliver this node's own answer.
          const ticket = this.#serf.query(checked, now);
          handle = ticket.handle;
          this.#queries.set(handle, call);
          call.begin({ lTime: ticket.lTime, id: ticket.id, deadline: this.#clock.date(ticket.deadline) });
          return ticket;
        }),
      );
      if (isWide(checked.scope)) this.#others!.query(checked, asked, checked.scope);
    } catch (error) {
      call.fail(error instanceof Error ? error : new Error(String(error)));
    }
    return call;
  }

  /** @throws NodeError as `IncomingQuery.respond` */
  respond(lTime: number, id: number, payload: Uint8Array): void {
    this.#commands.requireCanSend();
    withNodeErrors(() => this.#commands.run((now) => this.#serf.respond(lTime, id, payload, now)));
  }

  /** @throws NodeError as `PoolKeys` */
  async changeKeys(
    operation: KeyOperation,
    key: Uint8Array | undefined,
    signal: AbortSignal | undefined,
  ): Promise<KeyResult> {
    const what = operation === "list" ? "listing the keys" : `the operation to ${operation} a key`;
    return this.#inKeyQueue(() => this.#askForKeys(operation, key), signal, what);
  }

  /**
   * The operation `use`, after a repeated `install`: a member that has joined since the first one could not read the pool's messages after
   * the switch. If a member refuses the key, no member switches, and the call returns the result of `install`.
   * @param holdsKey whether this node has the key. A key that it lacks may be mistyped, and is not installed
   * @throws NodeError as `PoolKeys`
   */
  async useKey(key: Uint8Array, holdsKey: () => boolean, signal: AbortSignal | undefined): Promise<KeyResult> {
    const installAndUse = async () => {
      if (holdsKey()) {
        const installed = await this.#askForKeys("install", key);
        if (installed.errors > 0) return installed;
      }
      return this.#askForKeys("use", key);
    };
    return this.#inKeyQueue(installAndUse, signal, "the operation to use a key");
  }

  /**
   * The operation `remove`, unless devices or other zones may need the key. Members do not prevent a removal, as in Serf.
   * @throws NodeError as `PoolKeys.remove`
   */
  async removeUnusedKey(key: Uint8Array, signal: AbortSignal | undefined): Promise<KeyResult> {
    const what = "the operation to remove a key";
    // Outside the queue: another zone may ask this node for its keys at the same time.
    const ofZones = this.#others && (await abortable(this.#others.needOfZones(key), signal, what));
    if (ofZones !== undefined) throw keyInUse(ofZones);
    const listAndRemove = async () => {
      if (this.#serf.serf.members().some(isGateway)) {
        const ofDevices = needOfDevices(await this.#askForKeys("list", undefined), key);
        if (ofDevices !== undefined) throw keyInUse(ofDevices);
      }
      return this.#askForKeys("remove", key);
    };
    return this.#inKeyQueue(listAndRemove, signal, what);
  }

  #inKeyQueue(operation: () => Promise<KeyResult>, signal: AbortSignal | undefined, what: string): Promise<KeyResult> {
    this.#commands.requireOpen();
    return abortable(this.#keyQueue.run(operation, signal, what), signal, what);
  }

  /** Converts a query event of the protocol machine. `respond` answers it by its Lamport time and id. */
  incoming({ name, payload, lTime, id, from, deadline }: SerfQueryEvent): Omit<IncomingQuery, "respond"> {
    return { name, payload: ownBytes(payload), lTime, id, from, deadline: this.#clock.date(deadline) };
  }

  /** Passes the protocol machine's events to the queries and key operations that wait for them. */
  onEvent(event: MeshEvent): void {
    switch (event.type) {
      case "query-ack":
        this.#queries.get(event.handle)?.push({ type: "ack", from: event.from });
        break;
      case "query-response": {
        const { handle, from, payload } = event;
        this.#queries.get(handle)?.push({ type: "response", from, payload: ownBytes(payload) });
        break;
      }
      case "query-done": {
        const call = this.#queries.get(event.handle);
        this.#queries.delete(event.handle);
        call?.close();
        break;
      }
      case "key-result": {
        const waiter = this.#keyWaiters.get(event.handle);
        this.#keyWaiters.delete(event.handle);
        waiter?.resolve(event.result);
        break;
      }
      default:
    }
  }

  /** Called when the node has stopped: rejects everything that waits. */
  close(error: Error): void {
    const queries = [...this.#queries.values()];
    const waiters = [...this.#keyWaiters.values()];
    this.#queries.clear();
    this.#keyWaiters.clear();
    for (const query of queries) query.fail(error);
    this.#events.close(error);
    this.#keyQueue.close(error);
    for (const waiter of waiters) waiter.reject(error);
  }

  /** Passes an event to the protocol machine. False: the machine's queue is full. */
  #sendEvent(event: EventToSend): boolean {
    const { name, payload, coalesce, scope } = event;
    try {
      if (isWide(scope)) this.#others!.userEvent(event, scope);
      else this.#commands.run((now) => this.#serf.userEvent(name, payload, coalesce, now));
      return true;
    } catch (error) {
      if (error instanceof SerfError && error.code === "event-queue-full") return false;
      return withNodeErrors(() => {
        throw error;
      });
    }
  }

  async #askForKeys(operation: KeyOperation, key: Uint8Array | undefined): Promise<KeyResult> {
    // The node may have closed while this operation waited for earlier ones.
    this.#commands.requireOpen();
    // A killed shell never returns, so it needs no key.
    const failed = this.#serf.serf.members(["failed"]).flatMap(({ name, tags }) => (isShell(tags) ? [] : name));
    const result = await new Promise<KeyOperationResult>((resolve, reject) => {
      withNodeErrors(() =>
        this.#commands.run((now) => {
          const handle = this.#serf.keys(operation, key, now);
          this.#keyWaiters.set(handle, { resolve, reject });
        }),
      );
    });
    const isCounted = operation === "list" || operation === "remove";
    const devices = isCounted ? countDevices(result, this.#serf.serf.members()) : undefined;
    return { ...keyResult(result), ...(failed.length > 0 && { failed: failed.sort() }), ...(devices && { devices }) };
  }
}

export function userEventFor(event: SerfUserEvent): UserEvent {
  const { name, payload, lTime, coalesce, origin } = event;
  return { name, payload: ownBytes(payload), lTime, coalesce, ...(origin ? { zone: origin.zone } : {}) };
}

/** Copies the bytes, because the machine keeps the original, which may be part of a packet. */
function ownBytes(payload: Uint8Array | null): Uint8Array {
  return payload ? new Uint8Array(payload) : new Uint8Array(0);
}
