import type { EvidenceType } from "@hearsay/core";
import { expect, test } from "vitest";
import { evidenceText } from "./evidence-text.ts";
import type { EvidenceRecord } from "./why.ts";

const record = (type: string, details: EvidenceRecord["details"]): EvidenceRecord => ({
  type,
  details,
  time: new Date(0),
  incarnation: 1,
});

test.each([
  ["joined", "web-1", "it joined (reported by web-1)"],
  ["joined", "", "it joined"],
  ["alive", "", "it is alive"],
  ["refuted", "", "it refuted the suspicion"],
  ["left", "", "it left"],
])("%s, reported by %j", (type, from, text) => {
  expect(evidenceText(record(type, { from }))).toBe(text);
});

/** All fields, each with a value of its own, so that a text with a wrong field differs. */
const details: EvidenceRecord["details"] = {
  from: "web-1",
  via: "web-2",
  address: "10.0.0.9",
  port: 7946,
  seqNo: 7,
  reason: "refused",
  observers: "web-3, web-4",
  elapsedMs: 11,
  remainingMs: 4000,
  suspectedForMs: 5000,
  lateMs: 600,
  cause: "unread",
  lagMs: 700,
  silentMs: 12_000,
  phi: 9.2,
  nacksExpected: 3,
  nacksReceived: 2,
  healthScore: 1,
  confirmations: 4,
  confirmationsWanted: 5,
};

const texts: Readonly<Record<EvidenceType, string>> = {
  "ping-sent": "ping sent (#7)",
  "ping-unanswered": "ping #7 got no response within 11 ms",
  ack: "it answered ping #7 after 11 ms",
  "indirect-ping-sent": "asked web-2 to ping it (#7)",
  "indirect-nack": "web-2 got no response from it either (#7, after 11 ms)",
  "indirect-ack": "it answered through web-2 (#7, after 11 ms)",
  "stream-ping-failed": "ping over TCP failed after 11 ms: the connection was refused",
  "stream-ping-ack": "it answered the ping over TCP after 11 ms: UDP may be blocked",
  "probe-failed":
    "probe #7 failed on every path after 11 ms; 2 of 3 relays reported back; this agent may be slow itself (health score 1)",
  silent: "no heartbeat from it for 12.0 s: phi 9.2",
  refused: "its host refused connections from web-3, web-4",
  "host-silent": "its host did not answer web-3, web-4 for 12.0 s",
  unreachable: "it did not answer web-3, web-4",
  suspected: "web-1 suspects it; 4000 ms to refute",
  confirmed: "web-1 suspects it too (4 of 5); 4000 ms left to refute",
  dead: "web-1 declared it dead, 5000 ms after the first suspicion",
  left: "it left (reported by web-1)",
  revoked: "the authority revoked its key, so this agent declared it left",
  alive: "it is alive (reported by web-1)",
  joined: "it joined (reported by web-1)",
  refuted: "it refuted the suspicion (reported by web-1)",
  conflict: "another process claims its name from 10.0.0.9:7946",
  moved: "it moved to 10.0.0.9:7946",
  waited: "this agent waited longer, because it still had unread packets (lag 700 ms)",
  stalled: "this agent was paused for 600 ms, so it ignores silence during that time",
};

test.each(Object.entries(texts))("%s", (type, text) => {
  expect(evidenceText(record(type, details))).toBe(text);
});

test.each([
  ["ping-unanswered", { sendError: "no route" }, "ping #7 could not be sent: no route"],
  ["ack", { elapsedMs: 9999 }, "it answered ping #7 after 9999 ms"],
  ["ack", { elapsedMs: 10_000 }, "it answered ping #7 after 10.0 s"],
  ["indirect-ping-sent", { via: "" }, "asked another member to ping it (#7)"],
  ["indirect-nack", { via: "" }, "a relay got no response from it either (#7, after 11 ms)"],
  ["indirect-ack", { via: "" }, "it answered (#7, after 11 ms)"],
  ["stream-ping-failed", { reason: "timeout" }, "ping over TCP failed after 11 ms: timed out"],
  ["stream-ping-failed", { reason: "label-mismatch" }, "ping over TCP failed after 11 ms: label-mismatch"],
  ["probe-failed", { nacksExpected: 0, healthScore: 0 }, "probe #7 failed on every path after 11 ms"],
  ["suspected", { from: "" }, "another member suspects it; 4000 ms to refute"],
  ["dead", { suspectedForMs: 0 }, "web-1 declared it dead, 0 ms after the first suspicion"],
  ["dead", { suspectedForMs: -1 }, "web-1 declared it dead"],
])("%s with %j", (type, changed, text) => {
  expect(evidenceText(record(type, { ...details, ...changed } as typeof details))).toBe(text);
});

test("evidence of a newer agent is shown as it is", () => {
  expect(evidenceText(record("sneezed", { times: 2 }))).toBe("sneezed times=2");
});
