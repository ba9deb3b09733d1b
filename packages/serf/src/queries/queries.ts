/**
 * Handles received queries (Serf's `handleQuery`): checks each query once, rebroadcasts it, acknowledges it, and delivers it if
 * its filters select this node. Queries of this node take the same way; they are created in `asking.ts` and
 * `outgoing-queries.ts`.
 */
import { addressText, emptyBytes, formatEndpoint, type PacketSource, TokenBucket } from "@hearsay/core";
import { Reader, readUtf8 } from "@hearsay/wire";
import { readQuery } from "../model/decode.ts";
import { encodeMemberRecord, encodeQuery } from "../model/encode.ts";
import { LamportClock } from "../model/lamport.ts";
import { type MemberRecordMessage, maxNameLength, type Query, QueryFlag } from "../model/messages.ts";
import type { Tags } from "../model/tags.ts";
import type {
  KeyGuard,
  KeyOperation,
  KeyringChange,
  KeyringPort,
  KeyUsage,
  SerfDropReason,
  SerfQueryEvent,
} from "../model/types.ts";
import { AnswerableQueries } from "./answerable-queries.ts";
import { maxQueryTimeoutMs } from "./asking.ts";
import { Filters } from "./filters.ts";
import { answerKeyQuery } from "./key-answers.ts";
import { encodeKeyRequest, readKeyRequest } from "./key-messages.ts";
import { keyQueryNames } from "./key-operation.ts";
import { conflictQueryName } from "./name-vote.ts";
import { QueryBuffer } from "./query-buffer.ts";
import type { Responses } from "./responses.ts";

interface QueryListener {
  onQuery(event: SerfQueryEvent): void;
  /** Rebroadcast the message unchanged, until its time limit has passed. */
  passOn(message: Uint8Array, queryId: number, timeoutMs: number): void;
  onDrop(reason: SerfDropReason): void;
  tags(): Tags;
  /** The member record for the response to a `_serf_conflict` query. */
  record(name: string): MemberRecordMessage | null;
  /** The keyring that key queries change. */
  readonly keyring: KeyringPort | undefined;
  readonly keyGuard?: KeyGuard | undefined;
  readonly keyUsage?: ((now: number) => KeyUsage) | undefined;
  onKeyringChange?(event: KeyringChange): void;
}

/** Prefix of Serf's internal queries, which are not delivered to the application. */
const internalPrefix = "_serf_";
export const pingQueryName = "_serf_ping";

const keyOperations = new Map(
  Object.entries(keyQueryNames).map(([operation, name]) => [name, operation as KeyOperation]),
);

/**
 * Limit of new queries: per second, and at once. Far above what pools send, and far below what a full packet could hold. Half of them
 * may come through one member.
 */
const queriesPerSecond = 512;
const queriesAtOnce = 2048;

export class Queries {
  readonly clock = new LamportClock();
  readonly buffer: QueryBuffer;
  readonly answerableQueries: AnswerableQueries;
  readonly #self: string;
  readonly #responses: Responses;
  readonly #listener: QueryListener;
  readonly #filters = new Filters();
  readonly #rate = new TokenBucket(queriesPerSecond, queriesAtOnce);

  constructor(self: string, size: number, responses: Responses, listener: QueryListener) {
    this.buffer = new QueryBuffer(size);
    this.#self = self;
    this.#responses = responses;
    this.answerableQueries = new AnswerableQueries(responses);
    this.#listener = listener;
  }

  /**
   * Restores the clock from a snapshot, so that old queries are not delivered again.
   * @param time the latest Lamport time before the restart; 0 if there was none
   */
  restore(time: number): void {
    this.clock.learn(time + 1, Number.NEGATIVE_INFINITY);
    if (time > 0) this.buffer.minTime = Math.min(time + 1, this.clock.time);
  }

  /**
   * Handles a query of this node, which is encoded and stamped with the clock's current time. It is treated like a received
   * query, but without the rate limit.
   */
  handleOwn(query: Query, message: Uint8Array, now: number): void {
    // `witness` could refuse the time, since peers can use up its steps. The next query would then get the same time.
    this.clock.increment();
    this.buffer.add(query.lTime, query.id, this.clock.time);
    this.#listener.passOn(message, query.id, timeoutMsOf(query));
    this.#consider(query, now);
  }

  /**
   * Handles a gossiped query, type byte first. `message` is kept. Returns false if a later copy may be accepted, because there are
   * too many queries now, an outage has held this copy back, or the sender of a key query is not a member here yet.
   * @param from the member that has passed the query on
   */
  handleMessage(message: Uint8Array, from: PacketSource | undefined, now: number): boolean {
    const reader = new Reader(message, 1);
    const query = readQuery(reader);
    if (!reader.ok) return this.#refuse("serf-malformed", "final");
    if (!this.clock.accepts(query.lTime, now)) return this.#refuse("serf-ltime", "final");
    if (query.sourceNode.length > maxNameLength) return this.#refuse("serf-name", "final");
    if (this.buffer.knows(query.lTime, query.id)) return true;
    if (from?.delayMs && from.delayMs > timeoutMsOf(query)) return this.#refuse("serf-too-old", "for-now");
    // Checked before the query is added to the buffer, so that a later copy can still be accepted.
    if (!this.#rate.takeFor(from && formatEndpoint(from), now)) return this.#refuse("serf-query-limit", "for-now");
    const admitted = this.#admit(query);
    if (admitted === undefined) return this.#refuse("serf-key-unsigned", "for-now");
    this.clock.witness(query.lTime, now);
    const outcome = this.buffer.add(query.lTime, query.id, this.clock.time);
    if (outcome !== "new") {
      if (outcome === "too-old") this.#listener.onDrop("serf-too-old");
      else if (outcome === "buffer-full") this.#listener.onDrop("serf-buffer-full");
      return true;
    }
    // Also if the filters do not select this node: it may be on the way to the selected ones.
    if ((query.flags & QueryFlag.noBroadcast) === 0) this.#listener.passOn(message, query.id, timeoutMsOf(query));
    this.#consider(admitted, now);
    return true;
  }

  /** Counts a dropped query. Returns the result of `handleMessage`. */
  #refuse(reason: SerfDropReason, refusal: "final" | "for-now"): boolean {
    this.#listener.onDrop(reason);
    return refusal === "final";
  }

  /** The query as it is to be answered. Undefined for a key query that the guard refuses. */
  #admit(query: Query): Query | undefined {
    const { keyGuard } = this.#listener;
    if (!keyGuard || !keyOperations.has(query.name)) return query;
    const { key = emptyBytes, signature } = readKeyRequest(query.payload) ?? {};
    const verdict = keyGuard.judge(
      query.sourceNode,
      encodeQuery({ ...query, payload: encodeKeyRequest(key) }),
      signature,
    );
    if (verdict === "refused") return undefined;
    return verdict === "unchecked" ? query : { ...query, addr: verdict.addr, port: verdict.port };
  }

  #consider(query: Query, now: number): void {
    const verdict = this.#filters.judge(query.filters, this.#self, this.#listener.tags(), now);
    if (verdict === "unknown") this.#listener.onDrop("serf-filter-limit");
    if (verdict !== "pass") return;
    if ((query.flags & QueryFlag.ack) !== 0) this.#responses.acknowledge(query, now);
    if (query.name.startsWith(internalPrefix)) this.#answerInternal(query, now);
    else this.#deliver(query, now);
  }

  #deliver(query: Query, now: number): void {
    const deadline = now + timeoutMsOf(query);
    this.answerableQueries.add(query, deadline, now);
    this.#listener.onQuery({
      type: "query",
      name: query.name,
      payload: query.payload?.slice() ?? null,
      lTime: query.lTime,
      id: query.id,
      from: query.sourceNode,
      deadline,
    });
  }

  #answerKeys(operation: KeyOperation, query: Query, now: number): void {
    const fits = (bytes: number) => this.#responses.fits(query, bytes);
    const { keyring, keyUsage } = this.#listener;
    // The answer does not tell: a repeated operation changes nothing, and one whose file cannot be written does.
    const before = String(keyring?.keys());
    const usage = operation === "list" || operation === "remove" ? keyUsage?.(now) : undefined;
    const answer = answerKeyQuery(operation, query.payload, keyring, fits, this.#responses.limit, usage);
    if (operation !== "list" && String(keyring?.keys()) !== before) {
      const endpoint = { address: addressText(query.addr ?? emptyBytes), port: query.port };
      const key = readKeyRequest(query.payload)!.key.slice();
      this.#listener.onKeyringChange?.({ type: "keyring-change", operation, key, from: query.sourceNode, endpoint });
    }
    this.#responses.respond(query, answer, now);
  }

  /** Serf's ping only needs the acknowledgement. */
  #answerInternal(query: Query, now: number): void {
    const keyOperation = keyOperations.get(query.name);
    if (keyOperation) this.#answerKeys(keyOperation, query, now);
    else if (query.name === conflictQueryName) this.#vote(query, now);
    else if (query.name !== pingQueryName) this.#listener.onDrop("serf-internal-query");
  }

  #vote(query: Query, now: number): void {
    const payload = query.payload ?? emptyBytes;
    const name = readUtf8(payload, 0, payload.length);
    // A node with the disputed name does not vote.
    if (name === undefined || name === this.#self) return;
    this.#responses.respond(query, encodeMemberRecord(this.#listener.record(name)), now);
  }
}

function timeoutMsOf({ timeoutNs }: Query): number {
  return Math.min(Math.max(timeoutNs / 1e6, 0), maxQueryTimeoutMs);
}
