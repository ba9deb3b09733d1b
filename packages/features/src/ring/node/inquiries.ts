/** Sends the questions of a hand-over, and repeats them. After a failure a third member relays them, which gets around a cut pair. */

import crypto from "node:crypto";
import { revisionOf } from "@hearsay/mesh/capabilities";
import { Candidates } from "@hearsay/node/rendezvous";
import { pause } from "@hearsay/node/time/pause";
import { markOf, Stage } from "../protocol/drain-tag.ts";
import { type HandOverHost, LIMIT_MS } from "./hand-over-contract.ts";
import { type Answer, checkAnswer, handOverHandler, handOverRevision, type Question } from "./hand-over-messages.ts";

/** First and longest time limit of a question: ms. */
const FIRST_TIMEOUT_MS = 1000;
const LONGEST_TIMEOUT_MS = 4000;
/** The pause before the next question is a tenth of the wait so far, within these bounds: ms. */
const SHORTEST_PAUSE_MS = 20;
const LONGEST_PAUSE_MS = 500;
/** The limit for a member that answers, but whose member list differs. It allows for two push/pulls: ms. */
const DISAGREEMENT_MS = 60_000;

/** The living members that may hold keys of a ring, with their terms, and a hash of both. */
export function holdersOf(host: HandOverHost, ring: string) {
  const terms = new Map<string, string>();
  for (const { name, reservedTags } of host.members()) {
    const mark = markOf(reservedTags, ring);
    if (mark && mark.stage !== Stage.out) terms.set(name, mark.term);
  }
  let digest: string | undefined;
  const text = () =>
    Array.from(terms, ([name, term]) => name + term)
      .sort()
      .join();
  return { terms, digest: () => (digest ??= crypto.hash("sha256", text(), "base64url").slice(0, 12)) };
}

/** The three members of the pool that rank first for a text, among those that answer questions. */
export function arbitersOf(host: HandOverHost, text: string): string[] {
  const able = host
    .members()
    .filter((one) => one.status === "alive" && revisionOf(one.reservedTags) >= handOverRevision);
  return new Candidates(able.map(({ name }) => name)).rank(text, 3);
}

/** Resolves to undefined after any failure. */
export function ask(host: HandOverHost, question: Question, timeoutMs: number, via = question.to) {
  const reply = host.requests.request(via, handOverHandler, question, { timeoutMs });
  return reply.then((value) => host.decode(() => checkAnswer(value))).catch(() => undefined);
}

/** Asks until `question` returns undefined. Resolves to false if the member is silent for `LIMIT_MS`, or disagrees for too long. */
export async function inquire(
  host: HandOverHost,
  question: () => Question | undefined,
  onAnswer: (answer: Answer) => void,
): Promise<boolean> {
  const { time } = host.node.scheduler;
  const beganAt = time.now();
  let endsAt = beganAt + LIMIT_MS;
  let agreedAt = beganAt;
  let failures = 0;
  let relay: string | undefined;
  for (let next = question(); next && !host.ended.aborted; next = question()) {
    const { from, to } = next;
    const timeoutMs = Math.min(FIRST_TIMEOUT_MS * (1 + (failures >> 1)), LONGEST_TIMEOUT_MS, endsAt - time.now());
    if (timeoutMs < 1) return false;
    const answer = await ask(host, next, timeoutMs, relay);
    if (answer) onAnswer(answer);
    else if (++failures % 2 === 0) relay = undefined;
    else relay = arbitersOf(host, `${from} ${failures}`).find((name) => name !== from && name !== to);
    if (answer?.standing?.state === "releasing") agreedAt = time.now();
    if (answer) endsAt = Math.min(time.now() + LIMIT_MS, agreedAt + DISAGREEMENT_MS);
    const pauseMs = Math.min(Math.max(SHORTEST_PAUSE_MS, (time.now() - beganAt) / 10), LONGEST_PAUSE_MS);
    if (question()) await pause(time, Math.ceil(pauseMs), host.ended);
  }
  return true;
}
