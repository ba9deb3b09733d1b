/**
 * Connects one Socket.IO server with the servers of 0.3.0, which have no links. Their messages and questions (scatter-gather) travel on
 * one channel, and answers travel as requests.
 */

import { revisionOf } from "@hearsay/mesh/capabilities";
import { connectionRevision } from "@hearsay/mesh/connections/contract";
import type { BaseNode, Member } from "@hearsay/node/api/api";
import { NodeError } from "@hearsay/node/api/errors";
import { awaitsJoin } from "@hearsay/node/join-wait";
import type { ChannelApi } from "../../channels/node/channel-api.ts";
import type { RequestApi } from "../../requests/node/request-api.ts";
import { decodeValue, encodeValue } from "../../requests/node/value-codec.ts";
import { linkRevision } from "../protocol/frames.ts";
import { KEEP_MS } from "./call-log.ts";
import { type Call, checkCall, type Delivery, encode, malformed, type Reply, type Report } from "./messages.ts";
import { type Asking, TIMEOUT_MS, timeoutError } from "./questions.ts";

/** Most bytes of the messages that no other server has yet. */
const MAX_BACKLOG_BYTES = 64 * 1024 * 1024;
/** Bytes that each waiting message adds to the backlog, for its promises. */
const MESSAGE_OVERHEAD_BYTES = 1024;
/** Interval at which the servers are listed again while a question is open: ms. */
const WATCH_MS = 200;
/** Interval at which `close` checks whether messages or questions remain: ms. */
const CLOSE_POLL_MS = 10;

export type ServerNode = Pick<BaseNode, "name" | "health" | "member"> & ChannelApi & RequestApi;

/** A range of question ids, with both ends included. */
type IdRange = readonly [oldest: number, newest: number];

/** A call, or a reminder of open questions. */
type Message = {
  /** The name of the namespace. */
  nsp: string;
  /** In a question: its own id twice. In a reminder: the range of the open questions. */
  ids?: IdRange;
  type?: number;
  /** A reminder has no data. */
  data?: Call["data"];
  /** Set by a sender with links, whose calls reach this server on a link. */
  hasLinks?: true;
};

interface OldServersHost {
  readonly namespaces: ReadonlyMap<string, unknown>;
  readonly report: Report;
  now(): number;
  deliver(delivery: Delivery): void;
}

/** A part of the answer to one question. */
interface AnswerPart {
  id: number;
  items: unknown[];
  /** The number of items in all parts, if the answering server knows it yet. */
  total?: number | undefined;
}

/** The questions of a namespace that a server will not answer. */
interface Skipped {
  nsp: string;
  skipped: IdRange;
}

type Answer = AnswerPart | Skipped;

/** How much of one server's answer has arrived, in items. */
interface Progress {
  readonly arrived: number;
  /** Infinity until the server announces the number. */
  readonly total: number;
}

/** A question of this server that waits for answers. */
interface Question {
  readonly nsp: string;
  /** By server name. A server has no entry until a part of its answer arrives. */
  readonly progress: Map<string, Progress>;
  /** The servers that have not answered in full. Undefined until the servers are known. */
  awaited?: Set<string>;
  onItem(item: unknown): void;
  /** Settles the promise of `ask`. Only the first call has an effect. */
  end(error?: Error): void;
}

/** The id of this process's latest question. Ids begin at random, so that an answer to an earlier process matches no question. */
let lastId = Math.floor(Math.random() * 2 ** 47);

export class OldServers {
  readonly #subscription;
  readonly #host: OldServersHost;
  readonly #node: ServerNode;
  readonly #channel;
  readonly #answerHandler;
  /** The open questions of this server by id, oldest first. */
  readonly #questions = new Map<number, Question>();
  /** By member: the id of its first question that was published after this server began. */
  readonly #firstIds = new Map<string, number>();
  /** The members of 0.3.0 that have not left, and the time until which the channel is used for them. */
  #members = new Set<string>();
  #usedUntil = Number.NEGATIVE_INFINITY;
  #backlogBytes = 0;
  #isWatching = false;
  #closedError: NodeError | undefined;

  constructor(node: ServerNode, name: string, host: OldServersHost) {
    this.#node = node;
    this.#host = host;
    this.#channel = node.channel<Uint8Array>(name);
    try {
      this.#answerHandler = node.handle<Answer>(name, (answer, { from }) => {
        if ("skipped" in answer) this.#onSkipped(from, answer);
        else this.#onAnswerPart(from, answer);
      });
    } catch (error) {
      if ((error as NodeError).code !== "ALREADY_OPEN") throw error;
      throw new NodeError(
        "ALREADY_OPEN",
        "a Socket.IO server of this node has this key; give createAdapter another key",
      );
    }
    this.#subscription = this.#channel.subscribe({ self: false });
    this.#readMessages().catch((error) => host.report("messages of other servers no longer arrive", error));
  }

  /** Whether the pool has a member of 0.3.0, has lost one that may return, or is still unknown. */
  get mayExist(): boolean {
    return awaitsJoin(this.#node) || (this.#members.size > 0 && this.#host.now() < this.#usedUntil);
  }

  /** Resolves when the known members of 0.3.0 know of this server. The channel's own `ready` also waits for the node's join. */
  async ready(): Promise<void> {
    if (this.#members.size > 0) await this.#subscription.ready;
  }

  onMembers(members: readonly Member[]): void {
    const old = members.filter(({ status, reservedTags }) => {
      const revision = revisionOf(reservedTags);
      return status !== "left" && revision >= connectionRevision && revision < linkRevision;
    });
    const isOneAlive = old.some(({ status }) => status !== "failed");
    this.#members = new Set(old.map(({ name }) => name));
    this.#usedUntil = isOneAlive ? Number.POSITIVE_INFINITY : Math.min(this.#usedUntil, this.#host.now() + KEEP_MS);
  }

  /** The living servers of 0.3.0. Undefined while calls wait for the join: after that time, a node without a pool serves alone. */
  async others(): Promise<string[] | undefined> {
    if (awaitsJoin(this.#node)) return undefined;
    if (this.#members.size === 0) return [];
    const subscribers = await this.#channel.subscribers();
    return subscribers.filter((name) => this.#members.has(name));
  }

  async publish(message: Message): Promise<void> {
    const bytes = encodeValue({ ...message, hasLinks: true });
    const cost = bytes.length + MESSAGE_OVERHEAD_BYTES;
    if (this.#backlogBytes + cost > MAX_BACKLOG_BYTES) {
      throw new NodeError("CHANNEL_FULL", "64 MiB of messages wait for the other servers; emit fewer a second");
    }
    this.#backlogBytes += cost;
    try {
      await this.#channel.publish(bytes);
    } finally {
      this.#backlogBytes -= cost;
    }
  }

  /**
   * Asks the servers, and resolves when each living one has answered in full. The question is published during the call,
   * so that it keeps its place among the broadcasts.
   */
  ask(message: Message, { timeoutMs, onItem }: Asking): Promise<void> {
    if (this.#closedError) return Promise.reject(this.#closedError);
    return new Promise((resolve, reject) => {
      const id = ++lastId;
      const timer = setTimeout(() => question.end(this.#timeoutError(question, timeoutMs)), timeoutMs);
      const question: Question = {
        nsp: message.nsp,
        progress: new Map(),
        onItem,
        end: (error) => {
          clearTimeout(timer);
          this.#questions.delete(id);
          if (error) reject(error);
          else resolve();
        },
      };
      this.#questions.set(id, question);
      this.publish({ ...message, ids: [id, id] }).catch(question.end);
      this.others().then((living) => {
        if (living) awaitOnly(question, living);
      }, question.end);
      if (!this.#isWatching) void this.#watchQuestions();
    });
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
      if (error.code === "OVERLOADED") this.#host.report(`an answer to ${to} failed`, error);
    }
  }

  /** Waits up to `ms` for messages and questions. */
  async close(ms: number): Promise<void> {
    this.#subscription.close();
    for (let waitedMs = 0; waitedMs < ms && this.#isBusy(); waitedMs += CLOSE_POLL_MS) {
      await sleep(CLOSE_POLL_MS);
    }
    this.#answerHandler.close();
    this.#closedError = new NodeError("CLOSED", "the Socket.IO server is closed");
    for (const question of this.#questions.values()) question.end(this.#closedError);
  }

  #isBusy(): boolean {
    return this.#backlogBytes > 0 || this.#questions.size > 0;
  }

  #timeoutError({ nsp, awaited }: Question, timeoutMs: number): NodeError {
    return timeoutError(nsp, awaitsJoin(this.#node) ? undefined : (awaited ?? ["a member"]), timeoutMs);
  }

  async #readMessages(): Promise<void> {
    for await (const { from, value, missed } of this.#subscription) {
      if (missed > 0 && this.#members.has(from)) {
        // A lost question must end in a timeout, and not count as one from before this server began.
        this.#firstIds.set(from, 0);
        this.#host.report(
          `messages of ${from} are lost`,
          new NodeError("MESSAGES_MISSED", `${missed} were no longer kept`),
        );
      }
      try {
        const message = decodeValue(value) as Message;
        if (message.hasLinks) continue;
        if (message.ids) this.#skipUnanswerable(from, message, message.ids);
        if (message.data) this.#deliver(from, message as Call, message.ids?.[0]);
      } catch (error) {
        this.#host.report(`a message of ${from} failed`, error);
      }
    }
  }

  /** The age of such a call is unknown. */
  #deliver(from: string, call: Call, id: number | undefined): void {
    checkCall(call);
    const at = this.#host.now();
    const reply: Reply = (items, total) => {
      const answer = { id: id!, items, total };
      // Throws if the request would be refused for its value.
      encode(answer);
      void this.#answer(from, answer);
    };
    const deadline = at + (Number(call.data.opts.flags?.timeout) || TIMEOUT_MS);
    this.#host.deliver({ call, at, question: id === undefined ? undefined : { deadline, reply } });
  }

  /** Tells the asking server which of its questions get no answer: this server began after them, or lacks their namespace. */
  #skipUnanswerable(from: string, { nsp, data }: Message, [oldest, newest]: IdRange): void {
    if (!Number.isSafeInteger(oldest + newest)) throw malformed();
    // A question is itself received. A reminder shows only that the questions after its range will be received.
    const firstId = this.#lowerFirstId(from, data ? newest : newest + 1);
    const lastSkipped = this.#host.namespaces.has(nsp) ? firstId - 1 : newest;
    if (lastSkipped >= oldest) void this.#answer(from, { nsp, skipped: [oldest, lastSkipped] });
  }

  /** Notes that this server receives the member's questions from `id` on. Returns the lowest such id. */
  #lowerFirstId(member: string, id: number): number {
    const known = this.#firstIds.get(member);
    if (known === undefined) this.#forgetFormerMembers();
    const firstId = Math.min(known ?? id, id);
    this.#firstIds.set(member, firstId);
    return firstId;
  }

  #forgetFormerMembers(): void {
    for (const name of this.#firstIds.keys()) {
      if (!this.#node.member(name)) this.#firstIds.delete(name);
    }
  }

  /** A skipped question counts as answered with no items. */
  #onSkipped(from: string, { nsp, skipped }: Skipped): void {
    for (const [id, question] of this.#questions) {
      const isSkipped = question.nsp === nsp && id >= skipped[0] && id <= skipped[1];
      if (isSkipped) this.#onAnswerPart(from, { id, items: [], total: 0 });
    }
  }

  #onAnswerPart(from: string, { id, items, total }: AnswerPart): void {
    const question = this.#questions.get(id);
    if (!question || !Array.isArray(items)) return;
    const before = question.progress.get(from) ?? { arrived: 0, total: Number.POSITIVE_INFINITY };
    question.progress.set(from, { arrived: before.arrived + items.length, total: total ?? before.total });
    for (const item of items) question.onItem(item);

    const { awaited } = question;
    if (!awaited) return;
    if (!hasAnswered(question, from)) {
      awaited.add(from);
    } else if (awaited.has(from)) {
      awaited.delete(from);
      if (awaited.size === 0) question.end();
    }
  }

  /** Runs while questions are open. Ends their wait for servers that are gone, and reminds the other servers of them. */
  async #watchQuestions(): Promise<void> {
    this.#isWatching = true;
    while (this.#questions.size > 0) {
      // Questions that are asked during the sleep wait for the next round.
      const watched = new Map(this.#questions);
      await sleep(WATCH_MS);
      await this.#dropGoneServers([...watched.values()]);
      this.#publishReminders(watched);
    }
    this.#isWatching = false;
  }

  async #dropGoneServers(questions: readonly Question[]): Promise<void> {
    try {
      const living = await this.others();
      if (!living) return;
      for (const question of questions) awaitOnly(question, living);
    } catch (error) {
      for (const question of questions) question.end(error as Error);
    }
  }

  /** Publishes each namespace's range of open questions, for servers that have restarted or closed the namespace. */
  #publishReminders(questions: ReadonlyMap<number, Question>): void {
    const ranges = new Map<string, IdRange>();
    for (const [id, { nsp }] of questions) {
      if (!this.#questions.has(id)) continue;
      const oldest = ranges.get(nsp)?.[0] ?? id;
      ranges.set(nsp, [oldest, id]);
    }
    // The next round repeats a reminder that fails.
    for (const [nsp, ids] of ranges) this.publish({ nsp, ids }).catch(() => {});
  }
}

function hasAnswered(question: Question, server: string): boolean {
  const progress = question.progress.get(server);
  return progress !== undefined && progress.arrived >= progress.total;
}

/** Limits the wait to the living servers, and ends the question if none of them is awaited. The first call sets the awaited servers. */
function awaitOnly(question: Question, living: readonly string[]): void {
  const { awaited } = question;
  const isAwaited = (server: string) => (awaited ? awaited.has(server) : !hasAnswered(question, server));
  question.awaited = new Set(living.filter(isAwaited));
  if (question.awaited.size === 0) question.end();
}

function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
