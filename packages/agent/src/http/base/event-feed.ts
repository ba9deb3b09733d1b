/**
 * The latest events of the node, for clients of `GET /v1/events`. All clients read the same list at their own speed. A client
 * that returns with the id of its last event receives what it has missed, as long as the list still has it.
 */

import { setImmediate as nextTurn } from "node:timers/promises";
import type { BaseNode, Member } from "@hearsay/node/api/api";
import { onAbort } from "@hearsay/node/api/on-abort";
import type { IncomingQuery, UserEvent } from "@hearsay/node/api/serf-api";
import { PendingQueries } from "../../rpc/streams/pending-queries.ts";
import { eventText } from "./event-stream.ts";
import { memberJson, payloadJson } from "./json.ts";

const MAX_EVENTS = 4096;
/** Largest size of all events in the list, in UTF-16 code units. */
const MAX_LENGTH = 4 * 1024 * 1024;
/** Shortest time between two wake-ups of the clients: ms. In a burst, each client then receives many events at once. */
const WAKE_INTERVAL_MS = 50;
/** Clients that write at once. Then other tasks get a turn: writing to hundreds of clients can take longer than a probe may wait. */
const WAKE_GROUP = 16;

export const MEMBER_EVENTS = [
  ...(["member-join", "member-leave", "member-failed", "member-update"] as const),
  ...(["member-reap", "member-suspect", "member-refuted"] as const),
] as const;

interface FeedEvent {
  readonly number: number;
  readonly type: string;
  /** The event as `GET /v1/events` sends it. */
  readonly text: string;
}

export class EventFeed {
  /** Part of all ids, so that the agent recognises the ids of its earlier runs. */
  readonly #run = Date.now().toString(36);
  readonly #queries = new PendingQueries();
  #events: FeedEvent[] = [];
  #length = 0;
  #next = 1;
  /** For each client, the function that ends its latest wait. */
  readonly #waiting = new Map<AbortSignal, () => void>();
  #lastWake = Number.NEGATIVE_INFINITY;
  #timer: NodeJS.Timeout | undefined;
  readonly #stops: (() => void)[] = [];

  /** @param featureEvents names of further events of the node, whose argument is plain data. `members`: no user events or queries either */
  constructor(node: BaseNode, featureEvents: readonly string[] | "members" = []) {
    for (const type of MEMBER_EVENTS) {
      const listener = (member: Member) => {
        const from = type === "member-suspect" ? suspectorOf(node, member) : undefined;
        this.#add(type, { member: memberJson(member), ...(from && { from }) });
      };
      node.on(type, listener);
      this.#stops.push(() => node.off(type, listener));
    }
    if (featureEvents === "members") return;
    const onUser = ({ name, payload, lTime, zone }: UserEvent) =>
      this.#add("user-event", { name, ...payloadJson(payload), lTime, ...(zone !== undefined && { zone }) });
    for (const type of featureEvents as readonly "user-event"[]) {
      const listener = (about: object) => this.#add(type, { ...about });
      node.on(type, listener);
      this.#stops.push(() => node.off(type, listener));
    }
    const onQuery = (query: IncomingQuery) => this.#addQuery(query);
    node.on("user-event", onUser).on("query", onQuery);
    this.#stops.push(() => node.off("user-event", onUser).off("query", onQuery));
  }

  #addQuery(query: IncomingQuery): void {
    const { name, payload, from, deadline } = query;
    const id = `${this.#run}-q${this.#queries.nextId}`;
    this.#queries.add(query);
    this.#add("query", { id, name, ...payloadJson(payload), from, deadline: deadline.toISOString() });
  }

  #add(type: string, fields: Readonly<Record<string, unknown>>): void {
    const data = JSON.stringify({ time: new Date().toISOString(), ...fields });
    const number = this.#next++;
    const text = eventText(type, data, this.idOf(number));
    this.#events.push({ number, type, text });
    this.#length += text.length;
    if (this.#events.length > MAX_EVENTS || this.#length > MAX_LENGTH) this.#evict();
    this.#scheduleWake();
  }

  #scheduleWake(): void {
    if (this.#timer !== undefined || this.#waiting.size === 0) return;
    const wait = this.#lastWake + WAKE_INTERVAL_MS - performance.now();
    this.#timer = setTimeout(() => void this.#wake(), Math.max(0, wait)).unref();
  }

  async #wake(): Promise<void> {
    this.#lastWake = performance.now();
    const { latest } = this;
    const waiting = [...this.#waiting.values()];
    for (let i = 0; i < waiting.length; i += WAKE_GROUP) {
      for (const wake of waiting.slice(i, i + WAKE_GROUP)) wake();
      await nextTurn();
    }
    this.#timer = undefined;
    if (this.latest > latest) this.#scheduleWake();
  }

  /** Evicts a quarter of the events at once, so that a burst costs no more than its events. */
  #evict(): void {
    const kept = this.#events.slice(Math.ceil(this.#events.length / 4));
    this.#length = kept.reduce((sum, { text }) => sum + text.length, 0);
    this.#events = kept;
  }

  /** The query of an event `query`, by the id in its data. Undefined if it is unknown or its deadline has passed. */
  query(id: string): IncomingQuery | undefined {
    const [, run, number = ""] = /^(\w+)-q(\d{1,15})$/.exec(id) ?? [];
    return run === this.#run ? this.#queries.find(BigInt(number)) : undefined;
  }

  idOf(number: number): string {
    return `${this.#run}-${number}`;
  }

  /** The number of the newest event. */
  get latest(): number {
    return this.#next - 1;
  }

  /** The number in the id of an event. Undefined if the id is from an earlier run of the agent, or from nowhere. */
  numberOf(id: string): number | undefined {
    const [, run, number] = /^(\w+)-(\d{1,15})$/.exec(id) ?? [];
    return run === this.#run && Number(number) <= this.latest ? Number(number) : undefined;
  }

  /** The first event after this number that is still in the list. */
  after(number: number): FeedEvent | undefined {
    const first = this.#events[0];
    return first && this.#events[Math.max(0, number + 1 - first.number)];
  }

  /**
   * Resolves when there are new events, or when the signal aborts.
   * @param signal belongs to one client. It keeps one listener, because a listener for each wait costs much memory with many clients
   */
  changed(signal: AbortSignal): Promise<void> {
    if (signal.aborted) return Promise.resolve();
    if (!this.#waiting.has(signal)) {
      onAbort(signal, () => {
        this.#waiting.get(signal)?.();
        this.#waiting.delete(signal);
      });
    }
    return new Promise((resolve) => this.#waiting.set(signal, resolve));
  }

  close(): void {
    for (const stop of this.#stops) stop();
    clearTimeout(this.#timer);
    this.#queries.clear();
  }
}

/** The member that reported the latest suspicion. */
function suspectorOf(node: BaseNode, { name }: Member): string | undefined {
  const suspicion = node.why(name)?.evidence.findLast(({ type }) => type === "suspected" || type === "confirmed");
  return suspicion && "from" in suspicion ? suspicion.from : undefined;
}
