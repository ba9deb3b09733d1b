/** The service at a node's gossip port, in the main thread: answers greetings, holds the sessions of terminals, and greets other members. */

import { randomBytes } from "node:crypto";
import { jsonBytes, type Question, readQuestion, readWelcome, type Welcome } from "@hearsay/agent/health/greeting";
import type { Endpoint } from "@hearsay/core";
import type { Health, Logger, Member } from "@hearsay/node/api/api";
import { VERSION } from "@hearsay/node/api/version";
import type { ApiHost } from "@hearsay/node/port/feature";
import type { MemberReport } from "../operations.ts";
import { type ExchangeEvent, type Reply, type Request, SESSION_BYTES, Step } from "../protocol/extension.ts";
import { History } from "./history.ts";
import { poolStatus } from "./pool-status.ts";
import { Sessions, type TerminalSession } from "./sessions.ts";

/** Most failed members in a greeting. It bounds the size of the reply, and the work for the summaries. */
const MAX_FAILED = 1024;
/**
 * Time limits of a greeting, for connecting and again for the reply: ms. A suspected or failed member gets the shorter one. Higher
 * values make `hearsay status` wait longer for a frozen member.
 */
const GREETING_MS = 1500;
const ACCUSED_MS = 500;

export interface PortCalls {
  answer(id: number, reply: Reply): Promise<void>;
  /** Resolves to the reply, if there is one. */
  greet(to: Endpoint, request: Request, timeoutMs: number): Promise<Uint8Array | undefined>;
}

export type WithRemoteCommands = { readonly remoteCommands: boolean };

export class GossipPort {
  readonly history: History;
  readonly logger: Logger | undefined;
  /** Why a terminal gets only diagnosis. Undefined: it also gets the pool's data. */
  restriction: string | undefined;
  readonly isOn: boolean;
  readonly #isEncrypted: boolean;
  readonly #host: ApiHost;
  readonly #calls: PortCalls;
  readonly #startedAt: number;
  #readHealth: () => Health;
  #sessions: Sessions | undefined;
  #status: Promise<MemberReport[]> | undefined;

  constructor(host: ApiHost, calls: PortCalls) {
    const { keys, keyringFile, verifyIncoming, verifyOutgoing, isSigning, remoteCommands } =
      host.settings as ApiHost<WithRemoteCommands>["settings"];
    this.#host = host;
    this.#calls = calls;
    this.logger = host.logger;
    this.isOn = remoteCommands;
    this.#isEncrypted = (keys.length > 0 || keyringFile !== undefined) && verifyIncoming && verifyOutgoing;
    if (!this.#isEncrypted) this.restriction = "its pool is not encrypted";
    // Also in the mode `observe`: the node would sign a terminal's counts, and members that enforce claims would accept them.
    else if (isSigning) this.restriction = "it signs its claims";
    this.#startedAt = host.node.scheduler.time.now();
    this.#readHealth = () => host.publicNode.health();
    this.history = new History(host, this.#greet);
  }

  /**
   * Begins to offer sessions.
   * @param agentHealth set if the node belongs to an agent, whose token guards all but diagnosis
   */
  serve(onSession: (session: TerminalSession) => void, agentHealth: (() => Health) | undefined): void {
    this.#sessions = new Sessions(onSession);
    if (!agentHealth) return;
    this.#readHealth = agentHealth;
    this.history.isOfAgent = true;
    this.restriction = "it is an agent, whose RPC port serves all other commands";
  }

  /** Without encryption, the reasons have no messages, which can name files. */
  health(): Health {
    const health = this.#readHealth();
    return this.#isEncrypted ? health : { ...health, reasons: health.reasons.map((one) => ({ ...one, message: "" })) };
  }

  /** Callers share a running round. */
  status(): Promise<MemberReport[]> {
    this.#status ??= poolStatus(this.#host, this.history, this.#greet).finally(() => {
      this.#status = undefined;
    });
    return this.#status;
  }

  async onExchange(exchange: ExchangeEvent): Promise<void> {
    await this.#calls.answer(exchange.id, await this.#replyTo(exchange));
  }

  close(): void {
    this.#sessions?.close();
  }

  async #replyTo(exchange: ExchangeEvent): Promise<Reply> {
    if (exchange.step !== Step.greet) return this.#sessions ? this.#sessions.answer(exchange) : "terminal-session";
    const question = readQuestion(exchange.bytes);
    if (!question) return "extension-malformed";
    return jsonBytes(this.isOn ? { ...this.#welcome(), ...this.#answerTo(question) } : this.#introduction());
  }

  #introduction(): Welcome {
    const { node, settings } = this.#host;
    const ageMs = node.scheduler.time.now() - this.#startedAt;
    return { name: settings.name, version: VERSION, ageMs, now: node.date(), access: "none" };
  }

  #welcome(): Welcome {
    const health = this.health() as Welcome["health"];
    return { ...this.#introduction(), access: this.restriction ? "diagnosis" : "data", health };
  }

  #answerTo({ failed, why, session }: Question): object {
    const { node, publicNode } = this.#host;
    const failure = (member: Member) => ({ member, summary: publicNode.why(member.name)?.summary ?? "" });
    return {
      failed: failed ? node.members(["failed"]).slice(0, MAX_FAILED).map(failure) : undefined,
      why: why ? publicNode.why(why) : undefined,
      session: session ? this.#sessions?.offer() : undefined,
    };
  }

  readonly #greet = async (
    { name, address, port, state }: Member,
    question: Question,
  ): Promise<Welcome | undefined> => {
    if (name === this.#host.settings.name) return this.#welcome();
    const request = { step: Step.greet, session: randomBytes(SESSION_BYTES), count: 0, bytes: jsonBytes(question) };
    const timeoutMs = state === "alive" ? GREETING_MS : ACCUSED_MS;
    // The call fails when the node has closed.
    const reply = await this.#calls.greet({ address, port }, request, timeoutMs).catch(() => undefined);
    const welcome = reply && readWelcome(reply);
    return welcome?.name === name ? welcome : undefined;
  };
}
