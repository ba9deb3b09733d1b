/** Tests rare explanations of a member's status. */
import type { Evidence } from "@hearsay/core";
import { expect, test } from "vitest";
import type { WallEvidence } from "../api/api.ts";
import { hasCrashed, type Subject, summarize } from "./explain.ts";

const noon = new Date(2026, 10, 22, 12);
const at = (ms: number) => new Date(noon.getTime() + ms);

/** Evidence of one kind at the given time: ms after noon. */
const seen = (type: Evidence["type"], ms: number, details: object = {}) =>
  ({ type, at: ms, time: at(ms), incarnation: 3, ...details }) as unknown as WallEvidence;

const member = (status: string, state: string, details: object = {}) => ({
  status,
  state,
  since: at(5000),
  incarnation: 3,
  address: "10.0.0.7",
  port: 7946,
  ...details,
});
const alive = member("alive", "alive");
const failed = member("failed", "dead");
const suspect = member("alive", "suspect");
const left = member("left", "left");

const suspected = (ms: number, from: string, confirmationsWanted = 0) =>
  seen("suspected", ms, { from, remainingMs: 4000, confirmations: 0, confirmationsWanted });
const confirmed = (ms: number, from: string) =>
  seen("confirmed", ms, { from, remainingMs: 2000, confirmations: 1, confirmationsWanted: 2 });
const dead = (ms: number, from: string, suspectedForMs: number) => seen("dead", ms, { from, suspectedForMs });
const unanswered = (details: object = {}) => seen("ping-unanswered", 500, { seqNo: 7, elapsedMs: 500, ...details });
const probeFailed = (ms = 1000, details: object = {}) =>
  seen("probe-failed", ms, {
    seqNo: 7,
    elapsedMs: 1000,
    nacksExpected: 0,
    nacksReceived: 0,
    healthScore: 0,
    ...details,
  });
const relay = (via: string) => seen("indirect-ping-sent", 500, { seqNo: 7, via, elapsedMs: 500 });
const tcp = (reason: string) => seen("stream-ping-failed", 600, { reason, elapsedMs: 600 });
const refutation = (ms: number, from: string, incarnation = 4) => seen("refuted", ms, { from, incarnation });
const conflict = seen("conflict", 900, { address: "10.0.0.8", port: 1 });
const names = (count: number) => Array.from({ length: count }, (_, i) => `m${i + 1}`);

type Case = readonly [
  title: string,
  member: object | undefined,
  evidence: readonly WallEvidence[],
  name?: string | undefined,
];

const subjects: readonly Case[] = [
  ["leaving, as it said", member("leaving", "alive"), []],
  ["leaving and dead", member("leaving", "dead"), [dead(6000, "web-2", 500)]],
  ["left, as another member declared", left, [seen("left", 5000, { from: "web-3" })]],
  ["left, as this node declared", left, [seen("left", 5000, { from: "web-0" })]],
  ["left, as it declared", left, [seen("left", 5000, { from: "web-7" })]],
  ["left, without evidence", left, []],
  ["revoked", left, [seen("revoked", 5000)]],
  ["failed and revoked", failed, [seen("revoked", 5000)]],
  ["failed, then left by itself", failed, [seen("left", 5000, { from: "" })]],
  ["failed, then declared left", failed, [seen("left", 5000, { from: "web-2" })]],
  ["failed for Serf, suspected for memberlist", member("failed", "suspect"), []],
  ["alive for Serf, dead for memberlist", member("alive", "dead"), []],
  ["damped", member("failed", "dead", { damped: true }), []],
  ["stopping", member("alive", "alive", { stopping: true }), []],
  ["observers", failed, [seen("unreachable", 4000, { observers: "web-0, web-1, web-2" }), dead(5000, "web-1", -1)]],
  ["many observers", failed, [seen("unreachable", 4000, { observers: names(9).join(", ") }), dead(5000, "web-0", -1)]],
  ["six observers", failed, [seen("unreachable", 4000, { observers: names(6).join(", ") })]],
  ["refused connections", failed, [seen("refused", 4000, { observers: 3 }), dead(5000, "web-1", -1)]],
  [
    "confirmed suspicion",
    failed,
    [suspected(1000, "", 2), confirmed(2000, "a"), confirmed(2100, "b"), confirmed(2200, "a")],
  ],
  ["suspected without evidence", suspect, []],
  ["suspected and confirmed", suspect, [suspected(1000, "web-0", 2), confirmed(2000, "web-3")]],
  ["no heartbeat", suspect, [seen("silent", 900, { silentMs: 7_190_000, phi: 8.04 }), suspected(1000, "web-0")]],
  ["ping not sent", suspect, [probeFailed(), suspected(1000, "web-0")]],
  ["ping not sent, with an error", suspect, [unanswered({ sendError: "no route to host" }), probeFailed()]],
  ["one relay without an answer", suspect, [unanswered(), relay("web-3"), probeFailed()]],
  [
    "one nack",
    suspect,
    [unanswered(), relay("web-3"), seen("indirect-nack", 900, { seqNo: 7, via: "web-3" }), probeFailed()],
  ],
  ...["connect", "refused", "timeout", "closed", "EODD"].map(
    (reason) => [`TCP: ${reason}`, suspect, [unanswered(), relay("web-3"), tcp(reason), probeFailed()]] as const,
  ),
  [
    "three failed probes",
    suspect,
    [unanswered(), probeFailed(), probeFailed(2000, { seqNo: 8 }), probeFailed(3000, { seqNo: 9 })],
  ],
  ["a ping whose probe still runs", suspect, [unanswered({ seqNo: 6 }), unanswered()]],
  ["saved by an unknown relay", alive, [seen("indirect-ack", 700, { seqNo: 1, via: "", elapsedMs: 700 })]],
  ["refuted without a known suspicion", alive, [refutation(800, "")]],
  ["forgotten without evidence", undefined, []],
  ["this node", alive, [], "web-0"],
  ["this node, not in its list", undefined, [], "web-0"],
  ["this node, suspected often", alive, [refutation(1, "a"), refutation(2, "b"), refutation(3, "", 6)], "web-0"],
  ["this node, with a rival", alive, [conflict], "web-0"],
  ...[999.4, 1000, 119_999, 120_000, 7_199_999, 7_200_000].map(
    (lateMs) => [`this node, paused for ${lateMs} ms`, alive, [seen("stalled", 400, { lateMs })], "web-0"] as const,
  ),
];

test("explanations", async () => {
  const lines = subjects.map(([title, about, evidence, name = "web-7"]) => {
    const subject = { name, member: about, evidence, speaker: "web-0", now: at(60_000) } as Subject;
    return `${title}\n  ${summarize(subject)}`;
  });
  // After an intended change, `npm test -- explain-texts -u` writes the new texts.
  await expect(`${lines.join("\n")}\n`).toMatchFileSnapshot("explain-texts.txt");
});

test("a member has crashed if its host refused connections less than 5 s before its death", () => {
  const refused = (ms: number) => seen("refused", ms, { observers: 1 });
  expect([
    hasCrashed([refused(1), dead(5000, "a", -1)]),
    hasCrashed([refused(0), dead(5000, "a", -1)]),
    hasCrashed([dead(5000, "a", -1), refused(5001)]),
    hasCrashed([refused(5000), dead(5000, "a", -1)]),
    hasCrashed([refused(5000)]),
    hasCrashed([dead(1000, "a", -1), refused(2000), dead(3000, "a", -1)]),
    hasCrashed([dead(5000, "a", -1)]),
  ]).toEqual([true, false, false, true, false, true, false]);
});
