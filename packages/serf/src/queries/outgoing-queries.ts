/**
 * The queries that this node sends: the application's queries, key operations, and votes on a name conflict. Each is broadcast,
 * and also handled by this node itself. They differ in the receiver of the responses (`QuerySink`).
 */
import type { MemberView, Rng, Swim } from "@hearsay/core";
import { encodeUtf8 } from "@hearsay/wire";
import type { SerfConfig } from "../model/config.ts";
import { SerfError } from "../model/errors.ts";
import type { KeyGuard, KeyOperation, QueryRequest, QueryTicket, SerfEvent } from "../model/types.ts";
import { buildQuery, defaultQueryTimeoutMs, maxQueryTimeoutMs } from "./asking.ts";
import { encodeKeyRequest } from "./key-messages.ts";
import { KeyTally, keyQueryNames } from "./key-operation.ts";
import { conflictQueryName, NameVote, voteIntervalMs } from "./name-vote.ts";
import type { PendingResponses, QuerySink } from "./pending-responses.ts";
import { pingQueryName, type Queries } from "./queries.ts";

/** First Serf protocol version with queries. */
const queryProtocol = 4;

interface OutgoingQueriesParts {
  readonly name: string;
  /** Serf protocol version of this node. */
  readonly protocol: number;
  readonly config: SerfConfig;
  readonly gossipIntervalMs: number;
  readonly rng: Rng;
  readonly swim: Pick<Swim, "addr" | "aliveCount" | "endpoint" | "member" | "members">;
  readonly queries: Queries;
  readonly keyGuard?: KeyGuard | undefined;
  /** Largest message that a packet can carry: bytes. */
  readonly maxMessageBytes: () => number;
  readonly onEvent: (event: SerfEvent) => void;
  readonly pending: PendingResponses;
}

export class OutgoingQueries {
  readonly #parts: OutgoingQueriesParts;
  /** The query of the latest key operation of this node. */
  #keyQuery: QueryTicket | undefined;
  #voting = false;
  #votedAt = Number.NEGATIVE_INFINITY;

  constructor(parts: OutgoingQueriesParts) {
    this.#parts = parts;
  }

  /** As `Serf.query`. */
  query(request: QueryRequest, now: number): QueryTicket {
    const { onEvent, pending } = this.#parts;
    const handle = pending.nextHandle;
    return this.#ask(request, now, {
      onAck: (from) => onEvent({ type: "query-ack", handle, from }),
      onResponse: (from, payload) => onEvent({ type: "query-response", handle, from, payload }),
      onDone: () => onEvent({ type: "query-done", handle }),
    });
  }

  /** As `Serf.keys`. */
  keys(operation: KeyOperation, key: Uint8Array, now: number): number {
    const { keyGuard, onEvent, pending } = this.#parts;
    if (this.#keyQuery && pending.isOpen(this.#keyQuery))
      throw new SerfError("key-operation-busy", "another key operation is in progress on this node");
    const handle = pending.nextHandle;
    const tally = new KeyTally(new Set(this.#aliveNames()), (result) =>
      onEvent({ type: "key-result", handle, result }),
    );
    const request = { name: keyQueryNames[operation], payload: encodeKeyRequest(key), endEarly: true };
    this.#keyQuery = this.#ask(
      request,
      now,
      tally,
      keyGuard && ((message) => encodeKeyRequest(key, keyGuard.sign(message))),
    );
    return handle;
  }

  /**
   * Asks the pool which address it knows for this node's name, at most once per `voteIntervalMs`. The event `name-vote` reports
   * the result.
   */
  voteOnName(now: number): void {
    const { config, protocol, swim, name, onEvent } = this.#parts;
    if (!config.resolveConflicts || this.#voting || now - this.#votedAt < voteIntervalMs) return;
    if (protocol < queryProtocol) return;
    const vote = new NameVote(swim.endpoint.address, swim.endpoint.port, (responses, matching, keep) => {
      this.#voting = false;
      onEvent({ type: "name-vote", responses, matching, keep });
    });
    this.#votedAt = now;
    try {
      this.#ask({ name: conflictQueryName, payload: encodeUtf8(name) }, now, vote);
      this.#voting = true;
    } catch (error) {
      // Too many open queries, or the name fits no packet: the same as a vote without responses.
      if (!(error instanceof SerfError)) throw error;
    }
  }

  /**
   * Broadcasts a query, and handles it on this node as every member does.
   * @param signed returns the payload with a signature of the encoded query
   */
  #ask(request: QueryRequest, now: number, sink: QuerySink, signed?: (message: Uint8Array) => Uint8Array): QueryTicket {
    const { protocol, queries, pending, swim, config, gossipIntervalMs, rng, name } = this.#parts;
    if (protocol < queryProtocol) {
      throw new SerfError(
        "unsupported",
        `Feature not supported: queries require Serf protocol ${queryProtocol} or later`,
      );
    }
    const lTime = queries.clock.time;
    pending.requireCapacity(lTime);
    const alive = swim.aliveCount;
    const byDefault = defaultQueryTimeoutMs(gossipIntervalMs, config.queryTimeoutMult, alive);
    const timeoutMs = Math.min(Math.max(0, request.timeoutMs || byDefault), maxQueryTimeoutMs);
    const id = rng.uint32() & 0x7fff_ffff;
    const stamp = { lTime, id, addr: swim.addr, port: swim.endpoint.port, sourceNode: name, timeoutMs };
    const limits = { limit: config.querySizeLimit, packetLimit: this.#parts.maxMessageBytes() };
    const plain = buildQuery(request, stamp, limits);
    const payload = signed?.(plain.message);
    const { query, message } = payload ? buildQuery({ ...request, payload }, stamp, limits) : plain;
    const relayed = query.relayFactor > 0;
    const isAlive = (member: string) => isLiving(swim.member(member));
    const asked = { lTime, id, deadline: now + timeoutMs, alive, isAlive, relayed, ...this.#expectation(request) };
    const ticket = pending.add(asked, sink);
    queries.handleOwn(query, message, now);
    pending.settle(ticket);
    return ticket;
  }

  /**
   * The members whose responses end the query early. With tag filters the query runs until its deadline, since this node may
   * not know the latest tags of others.
   */
  #expectation(request: QueryRequest): { expected?: ReadonlySet<string>; ackSuffices?: boolean } {
    const byTag = Object.keys(request.filterTags ?? {}).length > 0;
    if (!request.endEarly || byTag) return {};
    const names = request.filterNodes ?? [];
    const alive = this.#aliveNames().filter((name) => names.length === 0 || names.includes(name));
    return { expected: new Set(alive), ackSuffices: request.name === pingQueryName };
  }

  /** Names of the members that the detector holds alive or suspect, this node included. */
  #aliveNames(): string[] {
    const living = this.#parts.swim.members().filter(isLiving);
    return living.map(({ name }) => name);
  }
}

function isLiving(member: MemberView | undefined): boolean {
  return member?.state === "alive" || member?.state === "suspect";
}
