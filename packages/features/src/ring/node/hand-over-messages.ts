/** Sends the questions of a hand-over as requests, and validates the questions and answers of peers. */

import { NodeError } from "@hearsay/node/api/errors";
import { type Answer, MAX_CHANGES, MAX_ENDED, type Question, states } from "../protocol/messages.ts";
import type { HandOverHost } from "./hand-over-contract.ts";

export const handOverHandler = "hearsay:hand-over";

/** Resolves to undefined after any failure. */
export function ask(host: HandOverHost, question: Question, timeoutMs: number, via = question.to) {
  const reply = host.requests.request(via, handOverHandler, question, { timeoutMs });
  return reply.then((value) => host.decode(() => checkAnswer(value))).catch(() => undefined);
}

const isText = (value: unknown) => typeof value === "string" && value.length <= 1024;

function isAccount(value: unknown): boolean {
  const { wrote = 0, wroteBeforeTerm = 0, tookOver = 0, wroteInstead = 0, ended, forgotten = 0 } = Object(value);
  const isEnd = (one: unknown) =>
    Array.isArray(one) && isText(one[0]) && isText(one[1]) && Number.isSafeInteger(one[2]);
  const hasEnds = Array.isArray(ended) && ended.length <= MAX_ENDED && ended.every(isEnd);
  return hasEnds && [wrote, wroteBeforeTerm, tookOver, wroteInstead, forgotten].every(Number.isSafeInteger);
}

function areChanges(value: unknown): boolean {
  const { keys, others } = Object(value);
  const isAge = (ms: number) => Number.isSafeInteger(ms) && ms >= 0;
  const isChange = (one: unknown) => Array.isArray(one) && Number.isSafeInteger(one[0]) && isAge(one[1]);
  return Array.isArray(keys) && keys.length <= MAX_CHANGES && keys.every(isChange) && isAge(others);
}

function isStanding(value: unknown): boolean {
  const { term, state, failed, late = "", note = 0, account, changes } = Object(value);
  if ((account !== undefined && !isAccount(account)) || (changes !== undefined && !areChanges(changes))) return false;
  const hasTexts = Array.isArray(failed) && [term, late].concat(failed).every(isText);
  return hasTexts && states.includes(state) && Number.isSafeInteger(note);
}

/** @throws NodeError BAD_VALUE */
export function checkQuestion(value: unknown): Question {
  const { ring, from, to, digest, standing } = Object(value);
  if ([ring, from, to, digest].every(isText) && isStanding(standing)) return { ring, from, to, digest, standing };
  throw new NodeError("BAD_VALUE", "received a malformed hand-over request");
}

/** @throws NodeError BAD_VALUE */
function checkAnswer(value: unknown): Answer {
  const { isSeen, incarnation, holders, standing } = Object(value);
  const isList =
    Array.isArray(holders) && holders.every((one) => Array.isArray(one) && isText(one[0]) && isText(one[1]));
  const hasView = typeof isSeen === "boolean" && Number.isSafeInteger(incarnation);
  if (hasView && isList && (standing === undefined || isStanding(standing))) return value as Answer;
  throw new NodeError("BAD_VALUE", "received a malformed hand-over reply");
}
