/**
 * The part of a node in key changes of all zones. A member passes its requests to a bridge of its zone, and that one to a bridge of the
 * zone that is meant, which runs an ordinary key query there: see `../protocol/key-messages.ts`.
 */

import { evictOldest, type Rng } from "@hearsay/core";
import { Identity } from "@hearsay/features/identity/protocol/extension";
import type { ExtendedSerf } from "@hearsay/mesh/extended-serf";
import { Capability } from "@hearsay/mesh/peers/capabilities";
import type { Logger } from "@hearsay/node/api/api";
import { abortable, NodeError } from "@hearsay/node/api/errors";
import type { KeyResult } from "@hearsay/node/api/serf-api";
import { KeyQueue } from "@hearsay/node/keys/key-queue";
import type { TimeSource } from "@hearsay/node/time/scheduler";
import type { KeyOperation } from "@hearsay/serf";
import { LevelsPort, type LevelsPortEvent } from "../protocol/extension.ts";
import {
  decodeZoneKeyReply,
  decodeZoneKeyRequest,
  encodeZoneKeyReply,
  encodeZoneKeyRequest,
  type ZoneKeyReply,
  type ZoneKeyRequest,
} from "../protocol/key-messages.ts";
import type { Levels } from "../protocol/levels.ts";
import { messageKind } from "../protocol/messages.ts";
import type { PoolEvent } from "../protocol/types.ts";
import { changeKeysOfAll, needOfOthers, UNENCRYPTED, UNREACHABLE } from "./key-change.ts";

/** Time limit for connecting to a bridge, and again for its reply: ms. A peer keeps a stream open for 30 s. */
const REPLY_MS = 30_000;
/** The same for a bridge of another zone. The member that waits for this bridge must still get a reply. */
const REMOTE_REPLY_MS = 25_000;
/** If a bridge of another zone has failed within this time, another one is asked: ms. */
const RETRY_WITHIN_MS = 3000;
/** Number of members that are asked whether they are a bridge. */
const MAX_TRIES = 5;
/** Limit of requests of other members that a node handles at the same time, and of tokens that it has given out. */
const MAX_REQUESTS = 64;
/** Time in which a token must be used: ms. */
const TOKEN_MS = 60_000;

/** A pool in which this node is a member. */
export interface KeyPool {
  readonly machine: ExtendedSerf;
  run<T>(command: (now: number) => T): T;
}

export interface WideKeysOptions {
  readonly levels: Levels;
  /** The pool of the zone. */
  readonly lower: KeyPool;
  /** The pool of the bridges. Undefined while this node is no bridge. */
  upper(): KeyPool | undefined;
  /** Whether this node encrypts all messages and accepts no others. */
  readonly isEncrypted: boolean;
  readonly time: TimeSource;
  /** Called at the first use. */
  newRng(): Rng;
  readonly logger: Logger | undefined;
  /** Runs a key operation in the zone. The signal withdraws it while it waits for another one. */
  changeKeys(operation: KeyOperation, key: Uint8Array | undefined, signal?: AbortSignal): Promise<KeyResult>;
  /** @throws NodeError CLOSED, LEFT */
  requireOpen(): void;
}

interface Waiting {
  readonly pool: KeyPool;
  readonly id: number;
  resolve(reply: ZoneKeyReply | undefined): void;
}

type StreamEvent = Extract<LevelsPortEvent, { readonly type: "levels-request" | "levels-reply" }>;

export class WideKeys {
  readonly #options: WideKeysOptions;
  readonly #queue = new KeyQueue();
  readonly #waiting = new Set<Waiting>();
  /** When this node has given out each unused token: ms, oldest first. */
  readonly #tokens = new Map<number, number>();
  #rng: Rng | undefined;
  /** Requests of other members that this node handles now. */
  #requests = 0;
  #isClosed = false;

  constructor(options: WideKeysOptions) {
    this.#options = options;
  }

  /** @throws NodeError as `PoolKeys` with the scope "all" */
  async change(
    operation: KeyOperation,
    key: Uint8Array | undefined,
    isForced: boolean,
    signal?: AbortSignal,
  ): Promise<KeyResult> {
    const { isEncrypted, requireOpen } = this.#options;
    requireOpen();
    if (!isEncrypted) {
      const problem =
        "cross-zone key operations require full encryption, but this node has no keys or also sends or accepts unencrypted messages";
      throw new NodeError("UNSUPPORTED", problem);
    }
    const what = operation === "list" ? "listing the keys" : `the operation to ${operation} a key`;
    const run = () => changeKeysOfAll(this.#zones(), operation, key, isForced);
    return abortable(this.#queue.run(run, signal, what), signal, what);
  }

  /** See `needOfOthers`. A zone that is not fully encrypted cannot ask the others. */
  async needOfZones(key: Uint8Array): Promise<string | undefined> {
    const { levels, isEncrypted } = this.#options;
    const zones = this.#zones();
    const isAlone = levels.overview() !== undefined && zones.known === 1;
    return isEncrypted && !isAlone ? needOfOthers(zones, key) : undefined;
  }

  #zones() {
    const { levels, changeKeys } = this.#options;
    const { zones = 1, lost = [] } = levels.overview() ?? {};
    const ask = (request: ZoneKeyRequest) => this.#ask(request);
    return { own: levels.zone, known: zones + lost.length, change: changeKeys, ask };
  }

  /** Handles an event of one of the two pools. Returns false if it has nothing to do with keys. */
  onEvent(event: PoolEvent, pool: KeyPool): boolean {
    if (event.type === "levels-reply") return this.#onReply(event, pool);
    if (event.type !== "levels-request" || event.body[1] !== messageKind.keys) return false;
    void this.#onRequest(event, pool);
    return true;
  }

  /** To be called when this node leaves the pool of the bridges: its requests there get no reply. */
  onUpperClosed(): void {
    for (const waiting of this.#waiting) if (waiting.pool !== this.#options.lower) this.#settle(waiting, undefined);
  }

  /** Rejects the operations that have not begun. */
  close(error: Error): void {
    this.#isClosed = true;
    this.#queue.close(error);
    for (const waiting of this.#waiting) this.#settle(waiting, undefined);
  }

  /** Has a request carried out by a bridge of this zone: by this node if it is one. */
  async #ask(request: ZoneKeyRequest): Promise<ZoneKeyReply | undefined> {
    const { levels, lower, upper, requireOpen } = this.#options;
    requireOpen();
    // A bridge that sees no other one may have lost only its own link.
    const isLinked = (upper()?.machine.swim.aliveCount ?? 0) > 1;
    const own = isLinked ? await this.#pass(request) : undefined;
    if (own) return own;
    for (const name of levels.likelyBridges(Capability.wideKeys).slice(0, MAX_TRIES)) {
      const reply = await this.#send(lower, name, request, REPLY_MS);
      requireOpen();
      if (reply) return reply;
    }
    return this.#pass(request);
  }

  /** Carries out the request of a member of this zone. Undefined: this node is no bridge. */
  async #pass(request: ZoneKeyRequest): Promise<ZoneKeyReply | undefined> {
    const { levels, time, isEncrypted } = this.#options;
    const upper = this.#options.upper();
    const zones = levels.remoteZones(time.now());
    if (!upper || !zones || !isEncrypted) return undefined;
    const able = new Set(upper.machine.scope.peers.living(Capability.wideKeys));
    if (request.zone === "") {
      const problemOf = (bridges: readonly string[]) => {
        if (bridges.length === 0) return UNREACHABLE;
        return bridges.some((name) => able.has(name)) ? "" : UNENCRYPTED;
      };
      return { type: "zones", zones: zones.map(({ zone, bridges }) => ({ zone, problem: problemOf(bridges) })) };
    }
    const bridges = zones.find(({ zone }) => zone === request.zone)?.bridges ?? [];
    const begun = time.now();
    for (const name of bridges.filter((bridge) => able.has(bridge))) {
      const reply = await this.#send(upper, name, request, REMOTE_REPLY_MS);
      if (reply) return reply;
      if (time.now() > begun + RETRY_WITHIN_MS) break;
    }
    return { type: "refusal", reason: "no answer" };
  }

  /** Carries out the request of a bridge of another zone. Undefined: it is not for this node. */
  async #carryOut({ zone, operation, key, token }: ZoneKeyRequest, from: string): Promise<ZoneKeyReply | undefined> {
    const { levels, isEncrypted, changeKeys, time, logger } = this.#options;
    if (zone !== levels.zone || !isEncrypted) return undefined;
    if (operation === "begin") return { type: "token", token: this.#newToken() };
    if (operation !== "list") {
      const givenAt = this.#tokens.get(token) ?? Number.NEGATIVE_INFINITY;
      this.#tokens.delete(token);
      // It was given out by another bridge, or the request is a copy.
      if (time.now() > givenAt + TOKEN_MS) return undefined;
      logger?.info({ member: from }, `another zone changes the encryption keys: ${operation}, by way of ${from}`);
    }
    // After this time, the other zone has reported the change as failed: it must not happen later.
    const limit = new AbortController();
    const timer = time.setTimer(() => limit.abort(), REMOTE_REPLY_MS);
    try {
      const result = await changeKeys(operation, operation === "list" ? undefined : key, limit.signal);
      const lost = levels.overview()?.lost ?? [];
      return { type: "result", result: { devices: null, ...result, ...(lost.length > 0 && { lost }) } };
    } catch (error) {
      return { type: "refusal", reason: error instanceof Error ? error.message : String(error) };
    } finally {
      time.clearTimer(timer);
    }
  }

  #newToken(): number {
    this.#rng ??= this.#options.newRng();
    const token = 1 + this.#rng.uint32() * 2 ** 20 + (this.#rng.uint32() >>> 12);
    this.#tokens.set(token, this.#options.time.now());
    evictOldest(this.#tokens, MAX_REQUESTS);
    return token;
  }

  async #onRequest({ id, from, body }: Extract<StreamEvent, { type: "levels-request" }>, pool: KeyPool): Promise<void> {
    const { levels, lower } = this.#options;
    const request = decodeZoneKeyRequest(body);
    if (!request) levels.drops.malformed++;
    this.#requests++;
    let reply: ZoneKeyReply | undefined;
    const { scope, name } = pool.machine;
    const keyGuard = scope.find(Identity)?.keyGuard;
    if (request && keyGuard?.judge(from, signedPart(request, name), request.signature) === "refused")
      reply = { type: "refusal", reason: `${name} only accepts key requests signed by a live member` };
    else if (request && this.#requests <= MAX_REQUESTS)
      reply = await (pool === lower ? this.#pass(request) : this.#carryOut(request, from));
    this.#requests--;
    if (this.#isOpen(pool)) pool.run(() => scope.answer(id, reply && encodeZoneKeyReply(reply)));
  }

  /** Whether this node is still a member of the pool: a closed one gives no replies. */
  #isOpen(pool: KeyPool): boolean {
    return !this.#isClosed && (pool === this.#options.lower || pool === this.#options.upper());
  }

  #send(pool: KeyPool, to: string, request: ZoneKeyRequest, timeoutMs: number): Promise<ZoneKeyReply | undefined> {
    const message = encodeZoneKeyRequest({
      ...request,
      signature: pool.machine.scope.find(Identity)?.keyGuard.sign(signedPart(request, to)),
    });
    return new Promise((resolve) => {
      if (!this.#isOpen(pool)) return resolve(undefined);
      pool.run(() => {
        const id = pool.machine.scope.get(LevelsPort).request(to, { timeoutMs, payload: () => message });
        if (id === undefined) resolve(undefined);
        else this.#waiting.add({ pool, id, resolve });
      });
    });
  }

  #onReply({ id, body }: Extract<StreamEvent, { type: "levels-reply" }>, pool: KeyPool): boolean {
    for (const waiting of this.#waiting) {
      if (waiting.pool !== pool || waiting.id !== id) continue;
      this.#settle(waiting, body && decodeZoneKeyReply(body));
      return true;
    }
    return false;
  }

  #settle(waiting: Waiting, reply: ZoneKeyReply | undefined): void {
    this.#waiting.delete(waiting);
    waiting.resolve(reply);
  }
}

/** The bytes under the signature of a request. The receiver is among them, so that it cannot use the request at another bridge. */
function signedPart(request: ZoneKeyRequest, receiver: string): Uint8Array {
  return Buffer.concat([encodeZoneKeyRequest({ ...request, signature: undefined }), Buffer.from(receiver)]);
}
