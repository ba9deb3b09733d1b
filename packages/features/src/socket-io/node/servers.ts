/** Connects one Socket.IO server with the others: messages and questions (scatter-gather) on one channel, answers as requests. */

import type { BaseNode } from "@hearsay/node/api/api";
import { NodeError } from "@hearsay/node/api/errors";
import type { ChannelApi } from "../../channels/node/channel-api.ts";
import type { RequestApi } from "../../requests/node/request-api.ts";
import { decodeValue, encodeValue } from "../../requests/node/value-codec.ts";

/** Most bytes of the messages that no other server has yet. Each message counts 1 KiB more, for its promises. */
const MAX_BACKLOG_BYTES = 64 * 1024 * 1024;
/** Interval at which the servers are listed again while a question is open: ms. */
const WATCH_MS = 200;
/** Longest time for which `close` waits for messages and questions: ms. PM2 kills a process after 1.6 s. */
const CLOSE_MS = 500;

export type ServerNode = Pick<BaseNode, "name" | "health" | "member"> & ChannelApi & RequestApi;
type Ids = readonly [oldest: number, newest: number];
/** A message of `ClusterAdapter`. A question has `ids` with its own id twice. A reminder has only the `ids` of the open questions. */
export type Message = { nsp: string; ids?: Ids; type?: number; data?: Record<string, unknown> };
/** A part of an answer, with the number of items in all parts if it is known. Or the questions that get no answer. */
type Answer = { id: number; items: unknown[]; total?: number | undefined } | { nsp: string; skipped: Ids };

interface Question {
  readonly nsp: string;
  /** By server: the number of its items that have arrived, and that it has announced. */
  readonly counts: Map<string, readonly [arrived: number, total: number]>;
  /** The servers that have not answered in full. Undefined until the servers are known. */
  awaited?: Set<string>;
  onItem(item: unknown): void;
  end(error?: Error): void;
}

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
/** Begins at random, so that an answer to an earlier process matches no question. */
let lastId = Math.floor(Math.random() * 2 ** 47);

export class Servers {
  /** The receivers of the open namespaces, by name. */
  readonly namespaces = new Map<string, (from: string, message: Message) => void>();
  readonly subscription;
  readonly report: (what: string, cause: unknown) => void;
  readonly #node: ServerNode;
  readonly #channel;
  readonly #handler;
  readonly #questions = new Map<number, Question>();
  /** By member: the first of its questions that was published after this server began. */
  readonly #firstIds = new Map<string, number>();
  readonly #isJoining = () => this.#node.health().reasons.some(({ code }) => code === "joining");
  #backlogBytes = 0;
  #isWatching = false;
  #closed: NodeError | undefined;

  constructor(node: ServerNode, name: string, report: Servers["report"]) {
    this.#node = node;
    this.report = report;
    this.#channel = node.channel<Uint8Array>(name);
    try {
      this.#handler = node.handle<Answer>(name, (answer, { from }) => this.#onAnswer(from, answer));
    } catch (error) {
      if ((error as NodeError).code !== "ALREADY_OPEN") throw error;
      throw new NodeError(
        "ALREADY_OPEN",
        "a Socket.IO server of this node has this key; give createAdapter another key",
      );
    }
    this.subscription = this.#channel.subscribe({ self: false });
    this.#read().catch((error) => report("messages of other servers no longer arrive", error));
  }

  /** The other living servers. Undefined while the node has not joined its pool. */
  async others(): Promise<string[] | undefined> {
    return this.#isJoining() ? undefined : (await this.#channel.subscribers()).filter((n) => n !== this.#node.name);
  }

  async publish(message: Message): Promise<void> {
    const bytes = encodeValue(message);
    const cost = bytes.length + 1024;
    if (this.#backlogBytes + cost > MAX_BACKLOG_BYTES)
      throw new NodeError("CHANNEL_FULL", "64 MiB of messages wait for the other servers; emit fewer a second");
    this.#backlogBytes += cost;
    try {
      await this.#channel.publish(bytes);
    } finally {
      this.#backlogBytes -= cost;
    }
  }

  /** Publishes the question during the call, so that it keeps its place among the broadcasts. */
  ask(message: Message, timeoutMs: number, onItem: Question["onItem"]): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#closed) throw this.#closed;
      const id = ++lastId;
      const timer = setTimeout(() => {
        const silent = question.awaited ? [...question.awaited].join(", ") : "a member";
        const problem = this.#isJoining() ? "the node has not joined its pool" : `${silent} did not answer`;
        end(new NodeError("TIMED_OUT", `Socket.IO namespace ${message.nsp}: ${problem} within ${timeoutMs} ms`));
      }, timeoutMs);
      const end = (error?: Error) => {
        clearTimeout(timer);
        this.#questions.delete(id);
        return error ? reject(error) : resolve();
      };
      const question: Question = { nsp: message.nsp, counts: new Map(), onItem, end };
      this.#questions.set(id, question);
      this.publish({ ...message, ids: [id, id] }).catch(end);
      this.others().then((living) => living && review(question, living), end);
      if (!this.#isWatching) void this.#watch();
    });
  }

  /** The asking server reports a missing answer. This server reports only the causes that its program can remove. */
  async answer(to: string, answer: Answer, onBadValue?: (error: NodeError) => Promise<void>): Promise<void> {
    await this.#node.request(to, this.#channel.name, answer).catch((error: NodeError) => {
      if (onBadValue && error.code.includes("VALUE")) return onBadValue(error);
      return /VALUE|OVERLOADED/.test(error.code) && this.report(`an answer to ${to} failed`, error);
    });
  }

  async close(): Promise<void> {
    this.subscription.close();
    for (let ms = 0; ms < CLOSE_MS && this.#backlogBytes + this.#questions.size > 0; ms += 10) await sleep(10);
    this.#handler.close();
    this.#closed = new NodeError("CLOSED", "the Socket.IO server is closed");
    for (const { end } of this.#questions.values()) end(this.#closed);
  }

  async #read(): Promise<void> {
    for await (const { from, value, missed } of this.subscription) {
      if (missed > 0) {
        // A lost question must end in a timeout, and not count as one from before this server began.
        this.#firstIds.set(from, 0);
        this.report(`messages of ${from} are lost`, new NodeError("MESSAGES_MISSED", `${missed} were no longer kept`));
      }
      try {
        const message = decodeValue(value) as Message;
        if (message.ids) this.#skip(from, message, message.ids);
        if (message.data) this.namespaces.get(message.nsp)?.(from, message);
      } catch (error) {
        this.report(`a message of ${from} failed`, error);
      }
    }
  }

  /** Names the questions that get no answer: this server began after them, or lacks their namespace. */
  #skip(from: string, { nsp, data }: Message, [oldest, newest]: Ids): void {
    const firstIds = this.#firstIds;
    if (!Number.isSafeInteger(oldest + newest)) throw new NodeError("BAD_VALUE", "the message is malformed");
    if (!firstIds.has(from)) for (const name of firstIds.keys()) if (!this.#node.member(name)) firstIds.delete(name);
    const first = Math.min(firstIds.get(from) ?? Number.POSITIVE_INFINITY, data ? newest : newest + 1);
    firstIds.set(from, first);
    const last = this.namespaces.has(nsp) ? first - 1 : newest;
    if (last >= oldest) void this.answer(from, { nsp, skipped: [oldest, last] });
  }

  #onAnswer(from: string, answer: Answer): void {
    if ("skipped" in answer) {
      for (const [id, { nsp }] of this.#questions)
        if (nsp === answer.nsp && id >= answer.skipped[0] && id <= answer.skipped[1])
          this.#onAnswer(from, { id, items: [], total: 0 });
      return;
    }
    const question = this.#questions.get(answer.id);
    if (!question || !Array.isArray(answer.items)) return;
    const [arrived, total] = question.counts.get(from) ?? [0, Number.POSITIVE_INFINITY];
    question.counts.set(from, [arrived + answer.items.length, answer.total ?? total]);
    for (const item of answer.items) question.onItem(item);
    if (owes(question, from)) question.awaited?.add(from);
    else if (question.awaited?.delete(from) && question.awaited.size === 0) question.end();
  }

  /** Ends the wait for servers that are gone, and publishes a reminder for servers that have restarted or closed the namespace. */
  async #watch(): Promise<void> {
    for (this.#isWatching = true; this.#questions.size > 0; ) {
      const watched = [...this.#questions];
      await sleep(WATCH_MS);
      const living = await this.others().catch((error) => void watched.map(([, { end }]) => end(error)));
      const open = new Map<string, Ids>();
      for (const [id, question] of watched) {
        if (living) review(question, living);
        if (this.#questions.has(id)) open.set(question.nsp, [open.get(question.nsp)?.[0] ?? id, id]);
      }
      for (const [nsp, ids] of open) this.publish({ nsp, ids }).catch(() => {});
    }
    this.#isWatching = false;
  }
}

function owes({ counts }: Question, name: string): boolean {
  const [arrived, total] = counts.get(name) ?? [0, 1];
  return !(arrived >= total);
}

function review(question: Question, living: readonly string[]): void {
  question.awaited = new Set(living.filter((name) => question.awaited?.has(name) ?? owes(question, name)));
  if (question.awaited.size === 0) question.end();
}
