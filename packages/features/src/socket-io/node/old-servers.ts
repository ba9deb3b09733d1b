/**
 * Connects one Socket.IO server with the servers of 0.3.0, which have no links. Their messages and questions (scatter-gather) travel on
 * one channel, and answers travel as requests.
 */

import { connectionRevision } from "@hearsay/mesh/model/contract";
import type { BaseNode } from "@hearsay/node/api/api";
import { withoutContext } from "@hearsay/node/api/async-context";
import { NodeError } from "@hearsay/node/api/errors";
import { awaitsJoin } from "@hearsay/node/port/join-wait";
import type { ChannelApi } from "../../channels/node/channel-api.ts";
import type { RequestApi } from "../../requests/node/request-api.ts";
import { decodeValue, encodeValue } from "../../requests/node/value-codec.ts";
import { linkRevision } from "../protocol/frames.ts";
import { KEEP_MS } from "./call-log.ts";
import type { Exchange, ExchangeHost } from "./exchange.ts";
import {
  type Call,
  CallType,
  checkCall,
  type Delivery,
  encode,
  MiB,
  malformed,
  type Reply,
  type Report,
} from "./messages.ts";
import type { Listing } from "./peer.ts";
import { type Question, TIMEOUT_MS } from "./question.ts";

/** Most bytes of the messages that no other server has yet. */
const MAX_BACKLOG_BYTES = 64 * MiB;
/** Bytes that each waiting message adds to the backlog, for its promises. */
const MESSAGE_OVERHEAD_BYTES = 1024;

export type ServerNode = Pick<BaseNode, "name" | "health" | "member"> & ChannelApi & RequestApi;

/** A range of question ids, with both ends included. */
type IdRange = readonly [oldest: number, newest: number];

/** A call, or a reminder of open questions. */
type Message = {
  /** The name of the namespace. */
  nsp: string;
  /** In a question: its own id twice. In a reminder: the range of the open questions. */
  ids?: IdRange | undefined;
  type?: number;
  /** A reminder has no data. */
  data?: { opts: Pick<Call, "rooms" | "except" | "flags">; packet?: unknown; rooms?: unknown; close?: unknown };
  /** Set by a sender with links, whose calls reach this server on a link. */
  hasLinks?: true;
};

interface OldServersHost {
  readonly exchange: Exchange;
  readonly namespaces: ReadonlyMap<string, unknown>;
  readonly report: Report;
  now(): number;
  deliver(delivery: Delivery): void;
  onMissed: ExchangeHost["onMissed"];
}

/** A part of the answer to one question, or the questions of a namespace that a server will not answer. */
type Answer = { id: number; items: unknown[]; total?: number | undefined } | { nsp: string; skipped: IdRange };

/** By the type of a call: the field of `data` with its argument. The default is "packet". */
const argumentFields: Record<number, "rooms" | "close"> = {
  [CallType.join]: "rooms",
  [CallType.leave]: "rooms",
  [CallType.disconnect]: "close",
};

export class OldServers {
  readonly #subscription;
  readonly #host: OldServersHost;
  readonly #node: ServerNode;
  readonly #channel;
  readonly #answerHandler;
  /** The id of a question is this plus the number of its call, so that an answer to an earlier process matches no question. */
  readonly #idBase = Math.floor(Math.random() * 2 ** 47);
  /** By member: the id of its first question that was published after this server began. */
  readonly #firstIds = new Map<string, number>();
  /** The members of 0.3.0 that have not left, and the time until which the channel is used for them. */
  readonly #members = new Set<string>();
  /** The `#members` that have not failed. */
  readonly #living = new Set<string>();
  #usedUntil = Number.NEGATIVE_INFINITY;
  #backlogBytes = 0;

  constructor(node: ServerNode, name: string, host: OldServersHost) {
    this.#node = node;
    this.#host = host;
    this.#channel = node.channel<Uint8Array>(name);
    try {
      this.#answerHandler = node.handle<Answer>(name, (answer, { from }) => this.#onAnswer(from, answer));
    } catch (error) {
      if ((error as NodeError).code !== "ALREADY_OPEN") throw error;
      throw new NodeError(
        "ALREADY_OPEN",
        "another Socket.IO server on this node already uses this key; pass a different key to createAdapter",
      );
    }
    this.#subscription = this.#channel.subscribe({ self: false });
    const reading = withoutContext(() => this.#readMessages());
    reading.catch((error) => host.report("messages from other servers are no longer arriving", error));
  }

  /** Whether the pool has a member of 0.3.0, has lost one that may return, or is still unknown. */
  get mayExist(): boolean {
    return awaitsJoin(this.#node) || (this.#members.size > 0 && this.#host.now() < this.#usedUntil);
  }

  /** Resolves when the known members of 0.3.0 know of this server. */
  async ready(): Promise<void> {
    if (this.#members.size > 0) await this.#subscription.ready;
  }

  onMember(name: string, listing: Listing | undefined): void {
    this.#members.delete(name);
    this.#living.delete(name);
    if (listing && listing.revision >= connectionRevision && listing.revision < linkRevision) {
      this.#members.add(name);
      if (!listing.hasFailed) this.#living.add(name);
    }
    const isOneAlive = this.#living.size > 0;
    this.#usedUntil = isOneAlive ? Number.POSITIVE_INFINITY : Math.min(this.#usedUntil, this.#host.now() + KEEP_MS);
  }

  /** The living servers of 0.3.0. Undefined while calls wait for the join: after that time, a node without a pool serves alone. */
  async others(): Promise<string[] | undefined> {
    if (awaitsJoin(this.#node)) return undefined;
    if (this.#members.size === 0) return [];
    const subscribers = await this.#channel.subscribers();
    return subscribers.filter((name) => this.#members.has(name));
  }

  /** @param id set in a question */
  send({ type, nsp, rooms, except, flags, argument }: Call, id?: number): Promise<void> {
    const data = { opts: { rooms, except, flags }, [argumentFields[type] ?? "packet"]: argument };
    return this.#publish({ type, nsp, data, ids: id === undefined ? undefined : [id, id] });
  }

  /** @param seq the number of the call */
  ask(call: Call, seq: number, question: Question): void {
    question.oldServers = undefined;
    this.send(call, this.#idBase + seq).catch(question.end);
    void this.#listServers([question]);
  }

  /**
   * Ends the wait for servers that are gone. Publishes each namespace's range of open questions, for servers that have restarted or
   * closed the namespace. Called at intervals.
   */
  review(): void {
    const open = [...this.#host.exchange.questions].filter(([, { oldServers }]) => oldServers?.length !== 0);
    if (open.length === 0) return;
    void this.#listServers(open.map(([, question]) => question));
    const ranges = new Map<string, IdRange>();
    for (const [seq, { nsp }] of open) {
      const id = this.#idBase + seq;
      ranges.set(nsp, [ranges.get(nsp)?.[0] ?? id, id]);
    }
    // The next review repeats a reminder that fails.
    for (const [nsp, ids] of ranges) this.#publish({ nsp, ids }).catch(() => {});
  }

  /** Stops receiving calls, and waits up to `ms` for the published ones. */
  drain(ms: number): Promise<void> {
    this.#subscription.close();
    return this.#host.exchange.peers.until(() => this.#backlogBytes === 0, ms);
  }

  close(): void {
    this.#answerHandler.close();
  }

  async #listServers(questions: readonly Question[]): Promise<void> {
    try {
      const living = await this.others();
      if (living) for (const question of questions) question.onOldServers(living);
    } catch (error) {
      for (const question of questions) question.end(error as Error);
    }
  }

  async #publish(message: Message): Promise<void> {
    const bytes = encodeValue({ ...message, hasLinks: true });
    const cost = bytes.length + MESSAGE_OVERHEAD_BYTES;
    if (this.#backlogBytes + cost > MAX_BACKLOG_BYTES) {
      throw new NodeError(
        "CHANNEL_FULL",
        "64 MiB of messages are already queued for the other servers; reduce the emit rate",
      );
    }
    this.#backlogBytes += cost;
    try {
      await this.#channel.publish(bytes);
    } finally {
      this.#backlogBytes -= cost;
      this.#host.exchange.peers.checkWaits();
    }
  }

  /**
   * Sends an answer to the server `to`. That server reports a missing answer, so this server reports only the causes that its own
   * program can remove.
   */
  async #answer(to: string, answer: Answer): Promise<void> {
    try {
      await this.#node.request(to, this.#channel.name, answer);
    } catch (cause) {
      const error = cause as NodeError;
      if (error.code === "OVERLOADED") this.#host.report(`failed to send a reply to ${to}`, error);
    }
  }

  async #readMessages(): Promise<void> {
    for await (const { from, value, missed } of this.#subscription) {
      if (missed > 0 && this.#members.has(from)) {
        // A lost question must end in a timeout, and not count as one from before this server began.
        this.#firstIds.set(from, 0);
        this.#host.onMissed(from, missed, "not-kept", `${missed} had already been discarded`);
      }
      try {
        const message = decodeValue(value) as Message;
        if (message.hasLinks) continue;
        if (message.ids) this.#skipUnanswerable(from, message, message.ids);
        if (message.data) this.#deliver(from, message);
      } catch (error) {
        this.#host.report(`failed to process a message from ${from}`, error);
      }
    }
  }

  /** The age of such a call is unknown. */
  #deliver(from: string, { type, nsp, data, ids }: Message): void {
    if (!data?.opts) throw malformed();
    const { rooms, except, flags = {} } = data.opts;
    const call = checkCall({
      type: type!,
      nsp,
      rooms,
      except,
      flags,
      argument: data[argumentFields[type!] ?? "packet"],
    });
    const at = this.#host.now();
    const reply: Reply = (items, total) => {
      const answer = { id: ids![0], items, total };
      // Throws if the request would be refused for its value.
      encode(answer);
      void this.#answer(from, answer);
    };
    const deadline = at + (Number(flags.timeout) || TIMEOUT_MS);
    this.#host.deliver({ call, at, question: ids && { deadline, reply } });
  }

  /** Tells the asking server which of its questions get no answer: this server began after them, or lacks their namespace. */
  #skipUnanswerable(from: string, { nsp, data }: Message, [oldest, newest]: IdRange): void {
    if (!Number.isSafeInteger(oldest + newest)) throw malformed();
    const firstIds = this.#firstIds;
    if (!firstIds.has(from)) for (const name of firstIds.keys()) if (!this.#node.member(name)) firstIds.delete(name);
    // A question is itself received. A reminder shows only that the questions after its range will be received.
    const firstId = Math.min(firstIds.get(from) ?? Number.POSITIVE_INFINITY, data ? newest : newest + 1);
    firstIds.set(from, firstId);
    const lastSkipped = this.#host.namespaces.has(nsp) ? firstId - 1 : newest;
    if (lastSkipped >= oldest) void this.#answer(from, { nsp, skipped: [oldest, lastSkipped] });
  }

  /** A skipped question counts as answered with no items. */
  #onAnswer(from: string, answer: Answer): void {
    const { questions } = this.#host.exchange;
    if ("skipped" in answer) {
      const [oldest, newest] = answer.skipped;
      for (const [seq, question] of questions) {
        const id = this.#idBase + seq;
        if (question.nsp === answer.nsp && id >= oldest && id <= newest) question.onAnswer(from, [], 0);
      }
    } else if (Array.isArray(answer.items)) {
      questions.get(answer.id - this.#idBase)?.onAnswer(from, answer.items, answer.total);
    }
  }
}
