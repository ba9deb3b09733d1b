/**
 * Surveys: a node asks other members, its witnesses, whether they reach it by TCP. The witnesses that do not are asked again, and
 * then also test one of these witnesses, the partner. The result shows whether the fault is at this node or among the witnesses.
 *
 * A question travels both in a packet and on a stream. A node without TCP gets the answer in a packet, and a node with a wrong
 * advertised address gets it on its own stream.
 */
import { type Endpoint, minStallMs, pathMessageType, type Rng, TokenBucket } from "@hearsay/core";
import type { Extension, ExtensionEvent, ZoneScope } from "@hearsay/mesh/model/extension";
import type { CapablePeer } from "@hearsay/mesh/peers/capable-peers";
import { Echoes, type EchoResult, maxStallMs, paddingBytes } from "./echoes.ts";
import { type DialBackEvent, dialMs, replyMs } from "./extension.ts";
import { decodePath, encodePath, type Finding, PathKind } from "./path-messages.ts";

/** Numbers of witnesses. A silent witness is in none of them. */
export interface Survey {
  /** The witnesses that reach this node. */
  readonly reaching: number;
  /** The witnesses that do not. */
  readonly failing: number;
  /** The witnesses that have failed twice, and reach the partner. */
  readonly united: number;
}

export interface SurveyEvent {
  readonly type: "survey";
  readonly id: number;
  readonly survey: Survey;
}

/** The connections between this node and a member make no progress. */
export interface PathTroubleEvent {
  readonly type: "path-trouble";
}

/** Whether the event suggests that members do not reach this node by TCP. Dial-backs and notices repeat while their cause lasts. */
export function callsForSurvey(event: ExtensionEvent): boolean {
  if (event.type === "dial-back") return (event as DialBackEvent).fault?.protocols.includes("TCP") === true;
  return event.type === "path-trouble";
}

type Findings = ReadonlyMap<string, Finding>;

/** One question to each witness. A round takes its full time even after quick answers, so that one short fault cannot fail two rounds. */
interface Round {
  readonly beganAt: number;
  readonly acceptedBefore: number;
  readonly awaited: Set<string>;
  readonly findings: Map<string, Finding>;
  onEnd(findings: Findings, now: number): void;
}

const types = [pathMessageType];
/** Limit for the questions that this node answers: per second. */
const perSecond = 32;

const failingOf = (findings: Findings) => [...findings.keys()].filter((name) => findings.get(name) !== "reaches-asker");
const countOf = (findings: Findings, wanted: Finding) => [...findings.values()].filter((one) => one === wanted).length;

export class Witnesses implements Extension {
  readonly types = types;
  readonly streamTypes = types;
  /** An echo must not fail because gossip has not brought its sender yet. */
  readonly strangers = "streams";
  readonly echoes: Echoes;
  readonly #scope: ZoneScope;
  readonly #tokens = new TokenBucket(perSecond, perSecond);
  /** By id, the oldest first. */
  readonly #rounds = new Map<number, Round>();
  readonly #rng: Rng;
  /** The number of streams that this node has accepted. */
  #accepted = 0;

  constructor(scope: ZoneScope) {
    this.#scope = scope;
    this.#rng = scope.rng.fork("extension-witnesses");
    this.echoes = new Echoes(scope, paddingBytes.ethernet);
  }

  /** The result is a `SurveyEvent` with this id. */
  survey(id: number, witnesses: readonly string[], now: number): void {
    this.#ask(witnesses, undefined, now, (first, at) => {
      const failing = failingOf(first);
      const partners = failing.filter((name) => this.echoes.supports(name));
      const partner = partners.length > 0 ? partners[this.#rng.below(partners.length)] : undefined;
      this.#ask(failing, partner, at, (second) => {
        const latest = new Map([...first, ...second]);
        const reaching = countOf(latest, "reaches-asker");
        const survey = { reaching, failing: latest.size - reaching, united: countOf(second, "reaches-only-partner") };
        this.#scope.emit<SurveyEvent>({ type: "survey", id, survey });
      });
    });
  }

  /** Tells a member that this node's connections to it make no progress. */
  notify(member: string): void {
    if (this.echoes.supports(member)) this.#scope.send(member, encodePath({ kind: PathKind.notice }));
  }

  onInput(_now: number, source: Endpoint | undefined, isPacket: boolean): void {
    if (source && !isPacket) this.#accepted++;
  }

  onMessage({ name }: CapablePeer, body: Uint8Array, now: number): boolean {
    const message = decodePath(body);
    switch (message?.kind) {
      case PathKind.question:
        if (this.#admits(name, now)) this.#testify(name, message, (answer) => answer && this.#scope.send(name, answer));
        return true;
      case PathKind.answer:
        this.#onFinding(message.id, name, message.finding);
        return true;
      case PathKind.notice:
        this.#scope.emit<PathTroubleEvent>({ type: "path-trouble" });
        return true;
      default:
        return false;
    }
  }

  onRequest(from: CapablePeer, body: Uint8Array, now: number, id: number): Uint8Array | "later" | undefined {
    const message = decodePath(body);
    switch (message?.kind) {
      case PathKind.echo:
        return message.to === this.#scope.name ? encodePath(message) : undefined;
      case PathKind.question:
        if (!this.#admits(from.name, now)) return undefined;
        this.#testify(from.name, message, (answer) => this.#scope.answer(id, answer));
        return "later";
      default:
        this.#scope.drop("extension-malformed", from.endpoint);
        return undefined;
    }
  }

  nextDeadline(): number {
    if (this.#rounds.size === 0) return Number.POSITIVE_INFINITY;
    const [oldest] = this.#rounds.values();
    return oldest!.beganAt + replyMs;
  }

  handleTimeout(now: number): void {
    for (const [id, { beganAt }] of this.#rounds) if (now >= beganAt + replyMs) this.#end(id, now);
  }

  // As a witness

  #admits(asker: string, now: number): boolean {
    return asker !== this.#scope.name && this.echoes.supports(asker) && this.#tokens.takeFor(asker, now);
  }

  #testify(asker: string, { id, partner }: { id: number; partner: string }, reply: (answer?: Uint8Array) => void) {
    const results: { asker?: EchoResult; partner?: EchoResult } = {};
    const listenerFor = (target: keyof typeof results) => (result: EchoResult) => {
      results[target] = result;
      if (!results.asker || !results.partner) return;
      const finding = findingOf(results.asker, results.partner);
      reply(finding && encodePath({ kind: PathKind.answer, id, finding }));
    };
    this.echoes.send(asker, listenerFor("asker"));
    this.echoes.send(partner, listenerFor("partner"));
  }

  // As the asker

  /** @param partner undefined: each witness is its own partner */
  #ask(names: readonly string[], partner: string | undefined, now: number, onEnd: Round["onEnd"]): void {
    const id = this.#rng.uint32();
    const round: Round = {
      beganAt: now,
      acceptedBefore: this.#accepted,
      awaited: new Set(),
      findings: new Map(),
      onEnd,
    };
    this.#rounds.set(id, round);
    for (const name of names) {
      const witness = this.#scope.peers.find(name);
      if (!witness) continue;
      this.#sendQuestion(id, witness, partner ?? name);
      round.awaited.add(name);
    }
    if (round.awaited.size === 0) this.#end(id, now);
  }

  #sendQuestion(id: number, { name, endpoint }: CapablePeer, partner: string): void {
    const question = encodePath({ kind: PathKind.question, id, partner });
    this.#scope.send(endpoint, question);
    this.#scope.open({
      to: endpoint,
      timeoutMs: replyMs,
      payload: () => question,
      onEnd: (reply) => {
        const answer = reply && decodePath(reply);
        if (answer?.kind === PathKind.answer) this.#onFinding(id, name, answer.finding);
      },
    });
  }

  #onFinding(id: number, witness: string, finding: Finding): void {
    const round = this.#rounds.get(id);
    if (round?.awaited.delete(witness)) round.findings.set(witness, finding);
  }

  /** A round in which most witnesses have failed is void if this node was busy. */
  #end(id: number, now: number): void {
    const round = this.#rounds.get(id)!;
    const { findings } = round;
    const isVoid = failingOf(findings).length > findings.size / 2 && this.#wasBusy(round);
    this.#rounds.delete(id);
    round.onEnd(isVoid ? new Map() : findings, now);
  }

  /** Node.js may accept only one connection in a turn, so an echo can time out in the listen queue without any long stall. */
  #wasBusy({ beganAt, acceptedBefore }: Round): boolean {
    const turnMs = Math.max(minStallMs, this.#scope.lateness.longestSince(beganAt));
    return turnMs > maxStallMs || (this.#accepted - acceptedBefore) * turnMs >= dialMs;
  }
}

function findingOf(asker: EchoResult, partner: EchoResult): Finding | undefined {
  if (asker === "unknown") return undefined;
  if (asker === "passed") return "reaches-asker";
  return partner === "passed" ? "reaches-only-partner" : "reaches-neither";
}
