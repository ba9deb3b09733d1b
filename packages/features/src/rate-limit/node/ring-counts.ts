/** The counts of one ring in a node: takes each hit to the owner of its key, and counts the hits of this node's own keys. */

import { pause } from "@hearsay/node/time/pause";
import type { NodeRing } from "../../ring/node/node-ring.ts";
import type { KeyCount } from "./messages.ts";
import { MOVE_TIMEOUT_MS, Mover } from "./mover.ts";
import { Owners } from "./owners.ts";
import { type Count, type Hit, noCount, RESET, totalOf, Windows } from "./windows.ts";

/** Most keys that this node owns, and that it has seen at other owners. They bound the memory that clients with changing addresses can take. */
const MAX_OWNED = 500_000;
const MAX_SEEN = 50_000;
/** Most hits in one request. Larger batches need fewer requests, but block their owner for longer. */
const MAX_BATCH = 2048;
/** Most members that may refuse one hit. It ends a search for the owner while the members' rings differ. */
const MAX_REFUSALS = 8;
/** Time for which a refund or reset waits for its owner, and pause before it is sent again: ms. The wait outlasts the usual detection of a failure. */
const CORRECTION_MS = 30_000;
const RESEND_MS = 200;
/** Most hits in the batches that wait so long. A batch counts as `BATCH_WEIGHT` more, so that they leave room for other requests. */
const MAX_WAITING = 65_536;
const BATCH_WEIGHT = 16;

export interface Measures {
  fallbacks: number;
  lostCorrections: number;
  leftBehind: number;
}

/** A hit on its way. */
interface Call {
  readonly hit: Hit;
  /** A store of this node, another member, or another member that has forwarded the hit. */
  readonly source: "store" | "hits" | "forwarded";
  readonly timeoutMs: number;
  /** Monotonic ms. */
  readonly beganAt: number;
  resolve(count: Count): void;
  refusals: number;
  /** The total that this node had seen when it sent the hit. */
  seenTotal: number;
  /** Since when the member `to` may have counted the hit. Infinity if no member has it. */
  sentAt: number;
  to: string;
  /** The step after the former owners were asked for the count. They are asked only once. */
  afterHolders: "route" | "giveUp" | undefined;
  /** Whether the caller has got a local count. Only a refund or reset is then still on its way. */
  isAnswered: boolean;
}

const isCorrection = ({ hit }: Call) => hit[2] < 0;
const timeoutOf = (batch: readonly Call[]) => Math.min(...batch.map((call) => call.timeoutMs));
/** Since when a caller has waited for this batch. Infinity if all callers have their answers. */
const waitingSince = (batch: readonly Call[]) =>
  Math.min(...batch.filter((call) => !call.isAnswered).map((call) => call.beganAt));
const keysOf = (batch: readonly Call[]) => new Set(batch.map(({ hit }) => hit[0]));
const isRefund = ({ hit }: Call) => hit[2] < 0 && hit[2] !== RESET;

export class RingCounts {
  readonly owners: Owners;
  /** The counts of this node's keys. */
  readonly owned = new Windows(MAX_OWNED);
  /** The last counts that this node saw of other members' keys. */
  readonly seen = new Windows(MAX_SEEN);
  /** Number of this node's limiters without a prefix, by window and limit. */
  readonly limiters = new Map<string, number>();
  readonly mover: Mover;
  readonly #measures: Measures;
  /** The calls of this turn of the event loop: by owner, separately if they are forwarded, and those that need the former owners. */
  readonly #batches = { hits: new Map<string, Call[]>(), forwarded: new Map<string, Call[]>() };
  readonly #misses = new Map<string, Call[]>();
  /** The calls that wait for the former owners, by key. A later hit must not overtake them: its server would take them for lost. */
  readonly #held = new Map<string, Call[]>();
  /** Number of answered refunds that are still on their way, by key. They are not in `seen`, whose merge would repeat them. */
  readonly #owed = new Map<string, number>();
  /** Number of hits in `seen` that their owner may still count, by key. */
  readonly unconfirmed = new Windows(MAX_SEEN);
  #waiting = 0;

  constructor(ring: NodeRing, measures: Measures) {
    this.#measures = measures;
    this.owners = new Owners(ring, () => this.mover.restart());
    this.mover = new Mover(this.owners, this.owned, this.seen);
    this.owners.start();
  }

  /** Never rejects. */
  count(hit: Hit, source: Call["source"], timeoutMs = this.owners.timeoutMs): Promise<Count> {
    const beganAt = this.owners.time.now();
    return new Promise((resolve) => {
      const call = {
        hit,
        source,
        timeoutMs,
        beganAt,
        resolve,
        refusals: 0,
        seenTotal: 0,
        sentAt: Number.POSITIVE_INFINITY,
        to: "",
        afterHolders: undefined,
        isAnswered: false,
      };
      this.#route(call, beganAt);
    });
  }

  /** Counts a hit of another member. The usual one needs no hash and no promise. */
  serve(hit: Hit, source: Call["source"], now: number): Count | Promise<Count> {
    const { owners, owned } = this;
    return owners.isOwner && owners.isSettled(now) && owned.has(hit[0], now) && this.#held.size === 0
      ? owned.count(hit, now)
      : this.count(hit, source);
  }

  /** The copy for an owner that asks. That owner may be about to count the unconfirmed hits, so the copy leaves them out. */
  read(key: string, now: number): Count {
    const owned = this.owned.read(key, now);
    const [hits, remainingMs, removed] = this.seen.read(key, now);
    const seen: Count = [Math.max(0, hits - this.unconfirmed.read(key, now)[0]), remainingMs, removed];
    const [count, table] = totalOf(owned) >= totalOf(seen) ? [owned, this.owned] : [seen, this.seen];
    return [count[0], count[1], count[2], Math.max(0, now - table.risenAt(key, now))];
  }

  merge(counts: readonly KeyCount[], now: number): void {
    for (const [key, ...count] of counts) this.owned.merge(key, count, now, now - (count[3] ?? 0));
    if (counts.some(([key]) => this.owners.ownerOf(key) !== this.owners.host.name)) this.mover.repeat();
    // A mover still sends. Without a change of owners, the counts are only those that a server has restored.
    if (counts.length > 0 && !this.owners.isSettled(now)) this.owners.unsettle();
  }

  /** Returns the number of keys that have not moved, or 0 for the last owner. */
  reportLeftBehind(): number {
    this.owned.sweep(this.owners.time.now());
    const { size } = this.owned;
    const heir = this.owners.ownerOf("");
    this.#measures.leftBehind += size;
    // The metrics of this process are unlikely to be read again.
    if (size > 0 && heir !== undefined) void this.owners.send(heir, ["left-behind", [size]], MOVE_TIMEOUT_MS);
    return heir === undefined && !this.mover.heirs?.hasAnyFailed ? 0 : size;
  }

  #route(call: Call, now: number): void {
    const { owners, owned, seen } = this;
    const [key] = call.hit;
    const owner = owners.ownerOf(key);
    const isOwn = owner === owners.host.name;
    if (owner === undefined) this.#giveUp(call, now);
    else if (!isOwn && !(call.source === "forwarded" && owners.isOwner)) {
      if (this.#held.get(key)?.[0]?.afterHolders === "route") this.#release(key, now);
      const kind = call.source === "store" ? "hits" : "forwarded";
      // The new owner counts from zero if this node answers its question late.
      if (owned.has(key, now)) seen.merge(key, owned.read(key, now), now, owned.risenAt(key, now));
      call.seenTotal = totalOf(seen.read(key, now));
      this.#enqueue(this.#batches[kind], owner, call, (batch) => this.#send(owner, kind, batch));
    } else if (this.#isMiss(call, now)) this.#askHolders(call, "route");
    else {
      this.#release(key, now);
      owned.merge(key, seen.read(key, now), now);
      seen.delete(key);
      this.#finish(call, owned.count(call.hit, now));
      if (!isOwn) this.mover.repeat();
    }
  }

  #enqueue(batches: Map<string, Call[]>, name: string, call: Call, send: (batch: Call[]) => Promise<void>): void {
    const open = batches.get(name);
    if (open && open.length < MAX_BATCH) return void open.push(call);
    const batch = [call];
    batches.set(name, batch);
    this.owners.host.node.scheduler.addBatch(() => {
      if (batches.get(name) === batch) batches.delete(name);
      void send(batch);
    });
  }

  #isMiss({ hit, afterHolders, to }: Call, now: number): boolean {
    const { owners } = this;
    return !afterHolders && (!owners.isSettled(now) || owners.mayLackCounts(to)) && !this.owned.has(hit[0], now);
  }

  /** Fetches the count of a key that may be on its way, then takes the call's next step. */
  #askHolders(call: Call, next: Call["afterHolders"]): void {
    const [key] = call.hit;
    call.afterHolders = next;
    if (!this.#held.get(key)?.push(call)) this.#held.set(key, [call]);
    this.#enqueue(this.#misses, "", call, async (batch) => {
      // A member that has left meanwhile may have moved its counts to one that had answered already.
      if (await this.#fetch(batch)) await this.#fetch(batch);
      const now = this.owners.time.now();
      for (const key of keysOf(batch)) this.#release(key, now);
    });
  }

  #release(key: string, now: number): void {
    const calls = this.#held.get(key);
    if (!calls) return;
    this.#held.delete(key);
    for (const call of calls) {
      if (call.afterHolders === "route") this.#route(call, now);
      else this.#giveUp(call, now);
    }
  }

  /** Merges the counts of the keys' former owners. Resolves to whether one of these members has gone. */
  async #fetch(batch: readonly Call[]): Promise<boolean> {
    const { owners } = this;
    // Half of the time limit is left for the caller's own request.
    const timeoutMs = Math.ceil(timeoutOf(batch) / 2);
    const beganAt = waitingSince(batch);
    const byHolder = new Map<string, string[]>();
    for (const key of keysOf(batch))
      for (const name of owners.holdersOf(key)) if (!byHolder.get(name)?.push(key)) byHolder.set(name, [key]);
    const sentAt = owners.time.now();
    const ask = async ([name, asked]: [string, string[]]) => {
      const counts = await owners.send(name, ["read", asked], owners.timeoutFor(name, timeoutMs, beganAt));
      if (typeof counts === "string") return counts !== "unknown";
      const now = owners.time.now();
      for (const [i, key] of asked.entries()) {
        const [, , , ageMs = 0] = counts[i]!;
        this.owned.merge(key, counts[i]!, sentAt, now - ageMs);
      }
      return false;
    };
    return (await Promise.all(Array.from(byHolder, ask))).includes(true);
  }

  /** A batch with a refund or reset is not withdrawn at its time limit, so a busy owner runs it later. */
  async #send(owner: string, kind: "hits" | "forwarded", batch: readonly Call[]): Promise<void> {
    const { owners } = this;
    const { time, host } = owners;
    const timeoutMs = owners.timeoutFor(owner, timeoutOf(batch), waitingSince(batch));
    const sentAt = time.now();
    const weight = this.#waiting < MAX_WAITING && batch.some(isCorrection) ? BATCH_WEIGHT + batch.length : 0;
    const answerAll = (now: number) => {
      for (const call of batch) this.#answerLocally(call, now);
    };
    const onSilence = (now: number) => {
      this.#noteUnconfirmed(batch, now);
      answerAll(now);
      void owners.noteUnanswered(owner, sentAt, timeoutMs);
    };
    const timer = weight > 0 ? host.node.scheduler.add(onSilence) : undefined;
    timer?.set(sentAt + timeoutMs);
    this.#waiting += weight;
    const hits = batch.map(({ hit }) => hit);
    for (const call of batch) {
      call.sentAt = sentAt;
      call.to = owner;
    }
    let isOpen = true;
    if (kind === "hits") owners.whenSilent(owner, timeoutMs, () => void this.#answerEarly(batch, () => isOpen));
    const reply = await owners.send(owner, [kind, hits], timer ? Math.max(timeoutMs, CORRECTION_MS) : timeoutMs);
    isOpen = false;
    timer?.close();
    if (reply === "unknown") void owners.noteUnanswered(owner, sentAt, timeoutMs);
    if (reply === "refused" || reply === "unsent") for (const call of batch) call.sentAt = Number.POSITIVE_INFINITY;
    if (reply === "unsent" && timer) {
      answerAll(time.now());
      await pause(time, RESEND_MS, host.ended);
    }
    this.#waiting -= weight;
    const now = time.now();
    if (typeof reply !== "string") return this.#accept(owner, batch, reply, sentAt, now);
    if (reply === "unknown") this.#noteUnconfirmed(batch, now);
    for (const call of batch) {
      const isWanted = !call.isAnswered || (isCorrection(call) && now < call.beganAt + CORRECTION_MS);
      const isRepeated = reply === "refused" ? ++call.refusals <= MAX_REFUSALS : reply === "unsent" && weight > 0;
      // A member that has just joined has seen no counts. It asks the others even if the time is over, or it would count from zero.
      const mayAsk = !call.isAnswered && (now < sentAt + timeoutMs / 2 || !this.seen.has(call.hit[0], now));
      if (isWanted && isRepeated) this.#route(call, now);
      else if (mayAsk && this.#isMiss(call, now)) this.#askHolders(call, "giveUp");
      else this.#giveUp(call, now);
    }
  }

  /** A call whose count may be at another member waits for that count, or it would count from zero. */
  async #answerEarly(batch: readonly Call[], isOpen: () => boolean): Promise<void> {
    const { time } = this.owners;
    const answer = (calls: readonly Call[]) => {
      if (!isOpen()) return;
      this.#noteUnconfirmed(calls, time.now());
      for (const call of calls) this.#answerLocally(call, time.now());
    };
    const now = time.now();
    answer(batch.filter((call) => this.seen.has(call.hit[0], now) || !this.#isMiss(call, now)));
    const misses = batch.filter(({ isAnswered }) => !isAnswered);
    if (misses.length === 0 || !isOpen() || !this.owners.isSettled(now)) return;
    await this.#fetch(misses);
    answer(misses);
  }

  /** The penalty makes each hit start the window again. */
  #noteUnconfirmed(batch: readonly Call[], now: number): void {
    for (const { hit, isAnswered } of batch)
      if (!isAnswered && hit[2] > 0) this.unconfirmed.count([hit[0], CORRECTION_MS, hit[2], 0, 1], now);
  }

  /** If the owner knows fewer hits than this node has seen, as after a crash, the count continues from here and is restored there. */
  #accept(owner: string, batch: readonly Call[], counts: readonly Count[], sentAt: number, now: number): void {
    const { seen } = this;
    const restored = new Set<string>();
    this.owners.noteCounted(owner, sentAt);
    for (const [i, call] of batch.entries()) {
      const [key, , amount] = call.hit;
      let count = counts[i]!;
      const isNews = !call.isAnswered || isRefund(call);
      const isBelow = (total: number) => totalOf(count) < total + Math.max(0, amount);
      if (isNews && isBelow(call.seenTotal) && isBelow(totalOf(seen.read(key, now)))) restored.add(key);
      if (restored.has(key) && isNews) count = seen.count(call.hit, now);
      else seen.merge(key, count, sentAt, now);
      this.#finish(call, count);
    }
    if (restored.size === 0) return;
    const copies = Array.from(restored, (key): KeyCount => [key, ...seen.read(key, now)]);
    void this.owners.send(owner, ["merge", copies], MOVE_TIMEOUT_MS);
  }

  /** Continues from the last count that this node saw. The hit is not added to a count that may include it. */
  #answerLocally(call: Call, now: number): void {
    if (call.isAnswered) return;
    const [key, , amount] = call.hit;
    call.isAnswered = true;
    this.#measures.fallbacks++;
    const { owned, seen } = this;
    const [copy, risenAt] = [owned.read(key, now), owned.risenAt(key, now)];
    if (amount <= 0 || risenAt <= call.sentAt) seen.merge(key, copy, now, risenAt);
    if (isRefund(call)) this.#owe(key, 1);
    const isIncluded = amount > 0 && seen.risenAt(key, now) > call.sentAt && this.#isOvertaken(call);
    const local = isRefund(call) || isIncluded ? seen.read(key, now) : seen.count(call.hit, now, 0);
    const [hits, remainingMs, removed] = totalOf(copy) > totalOf(local) ? copy : local;
    const owed = Math.min(this.#owed.get(key) ?? 0, hits - Math.max(0, amount));
    call.resolve([hits - owed, remainingMs, removed + owed]);
  }

  /** Whether a later hit has been answered. The reply to an earlier hit at the same owner cannot include this one. */
  #isOvertaken({ hit, to, sentAt }: Call): boolean {
    return this.owners.ownerOf(hit[0]) !== to || this.owners.hasCountedAfter(to, sentAt);
  }

  #giveUp(call: Call, now: number): void {
    this.#answerLocally(call, now);
    if (isCorrection(call)) this.#measures.lostCorrections++;
    if (isRefund(call)) this.seen.count(call.hit, now);
    this.#finish(call, noCount);
  }

  #finish(call: Call, count: Count): void {
    if (!call.isAnswered) call.resolve(count);
    else if (isRefund(call)) this.#owe(call.hit[0], -1);
  }

  #owe(key: string, change: 1 | -1): void {
    const owed = (this.#owed.get(key) ?? 0) + change;
    if (owed > 0) this.#owed.set(key, owed);
    else this.#owed.delete(key);
  }
}
