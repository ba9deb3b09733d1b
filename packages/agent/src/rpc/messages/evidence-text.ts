/** Describes each piece of evidence in one line, for `hearsay why`. */
import type { EvidenceType } from "@hearsay/core";
import { waitText } from "@hearsay/node/health/explain";
import type { EvidenceRecord } from "./why.ts";

type Details = EvidenceRecord["details"];
type Wording = (d: Details) => string;

const ms = (value: string | number | undefined): string => {
  const number = Number(value ?? 0);
  return number >= 10_000 ? `${(number / 1000).toFixed(1)} s` : `${Math.round(number)} ms`;
};
const reportedBy = ({ from }: Details): string => (from ? ` (reported by ${from})` : "");
const causedBy = ({ lateMembers }: Details): string => (lateMembers ? `, caused by ${lateMembers}` : "");
const by = ({ from }: Details): string => (from ? String(from) : "another member");
const via = ({ via: relay }: Details): string => (relay ? ` through ${relay}` : "");

const WORDS: Readonly<Record<EvidenceType, Wording>> = {
  "ping-sent": (d) => `ping sent (#${d.seqNo})`,
  "ping-unanswered": (d) =>
    d.sendError === undefined
      ? `ping #${d.seqNo} got no response within ${ms(d.elapsedMs)}`
      : `ping #${d.seqNo} could not be sent: ${d.sendError}`,
  ack: (d) => `it answered ping #${d.seqNo} after ${ms(d.elapsedMs)}`,
  "indirect-ping-sent": (d) => `asked ${d.via || "another member"} to ping it (#${d.seqNo})`,
  "indirect-nack": (d) =>
    `${d.via || "a relay"} got no response from it either (#${d.seqNo}, after ${ms(d.elapsedMs)})`,
  "indirect-ack": (d) => `it answered${via(d)} (#${d.seqNo}, after ${ms(d.elapsedMs)})`,
  "stream-ping-failed": (d) => `ping over TCP failed after ${ms(d.elapsedMs)}: ${streamFailure(d.reason)}`,
  "stream-ping-ack": (d) => `it answered the ping over TCP after ${ms(d.elapsedMs)}: UDP may be blocked`,
  "probe-failed": (d) => {
    const nacks = Number(d.nacksExpected) > 0 ? `; ${d.nacksReceived} of ${d.nacksExpected} relays reported back` : "";
    const slow = Number(d.healthScore) > 0 ? `; this agent may be slow itself (health score ${d.healthScore})` : "";
    return `probe #${d.seqNo} failed on every path after ${ms(d.elapsedMs)}${nacks}${slow}`;
  },
  silent: (d) => `no heartbeat from it for ${ms(d.silentMs)}: phi ${Number(d.phi).toFixed(1)}`,
  refused: (d) => `its host refused connections from ${d.observers}`,
  "host-silent": (d) => `its host did not answer ${d.observers} for ${ms(d.silentMs)}`,
  unreachable: (d) => `it did not answer ${d.observers}`,
  suspected: (d) => `${by(d)} suspects it; ${ms(d.remainingMs)} to refute`,
  confirmed: (d) =>
    `${by(d)} suspects it too (${d.confirmations} of ${d.confirmationsWanted}); ${ms(d.remainingMs)} left to refute`,
  dead: (d) => {
    const waited = Number(d.suspectedForMs) >= 0 ? `, ${ms(d.suspectedForMs)} after the first suspicion` : "";
    return `${by(d)} declared it dead${waited}`;
  },
  left: (d) => `it left${reportedBy(d)}`,
  revoked: () => "the authority revoked its key, so this agent declared it left",
  alive: (d) => `it is alive${reportedBy(d)}`,
  joined: (d) => `it joined${reportedBy(d)}`,
  refuted: (d) => `it refuted the suspicion${reportedBy(d)}`,
  conflict: (d) => `another process claims its name from ${d.address}:${d.port}`,
  moved: (d) => `it moved to ${d.address}:${d.port}`,
  waited: (d) => `this agent ${waitText(String(d.cause), Number(d.lagMs), ms)} (lag ${ms(d.lagMs)}${causedBy(d)})`,
  stalled: (d) => `this agent was paused for ${ms(d.lateMs)}, so it ignores silence during that time`,
};

/** Descriptions of `StreamFailure` in `@hearsay/core`. Drop reasons are shown unchanged. */
const STREAM_FAILURES: Readonly<Record<string, string>> = {
  refused: "the connection was refused",
  connect: "no connection",
  timeout: "timed out",
  closed: "the connection was closed",
  aborted: "given up",
};

function streamFailure(reason: string | number | undefined): string {
  const key = String(reason);
  return Object.hasOwn(STREAM_FAILURES, key) ? STREAM_FAILURES[key]! : key;
}

export function evidenceText({ type, details }: EvidenceRecord): string {
  const witness = details.witness === undefined ? "" : `${details.witness} saw: `;
  if (Object.hasOwn(WORDS, type)) return witness + WORDS[type as EvidenceType](details);
  // Evidence of a type that only newer agents know.
  return [type, ...Object.entries(details).map(([key, value]) => `${key}=${value}`)].join(" ");
}
