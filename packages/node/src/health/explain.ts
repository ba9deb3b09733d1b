/**
 * Summarises the evidence about a member in one sentence for users: its status, and the observations that led to it.
 * Observations that did not matter are left out.
 */

import type { Evidence } from "@hearsay/core";
import { formatEndpoint, lagsPerStep } from "@hearsay/core";
import type { Member, WallEvidence } from "../api/api.ts";

export interface Subject {
  readonly name: string;
  /** Undefined if the member was removed from the list. */
  readonly member: Pick<Member, "status" | "state" | "damped" | "since" | "address" | "port" | "stopping"> | undefined;
  /** Oldest first. */
  readonly evidence: readonly WallEvidence[];
  /** Name of the node that gives the explanation. */
  readonly speaker: string;
  /** The present wall-clock time. Times of other days are shown with their date. */
  readonly now: Date;
}

const revokedText = "the authority has revoked its key";

const waitReasons: Readonly<Record<Of<"waited">["cause"], string>> = {
  lag: "the member may be busy",
  stall: "its own event loop had stalled",
  unread: "it still had unread packets",
  newcomer: "it joined too recently to know the pool's lag",
  rush: "many members were joining at once",
};

/** Why this node has delayed a suspicion or a verdict. The clause follows "this node". */
export function waitText(cause: string, lagMs: number, duration: (ms: number) => string): string {
  const action = cause === "lag" ? `extended its timeout to ${duration(lagsPerStep * lagMs)}` : "waited longer";
  return `${action}, because ${waitReasons[cause as keyof typeof waitReasons]}`;
}

type Of<T extends WallEvidence["type"]> = WallEvidence & { readonly type: T };

const allOf = <T extends WallEvidence["type"]>(evidence: readonly WallEvidence[], type: T) =>
  evidence.filter((one): one is Of<T> => one.type === type);
const lastOf = <T extends WallEvidence["type"]>(evidence: readonly WallEvidence[], type: T) =>
  allOf(evidence, type).at(-1);

/** `failed at 12:00:05.120: direct ping 1841 had no ack within 500 ms; …`; no full stop. */
export function summarize(subject: Subject): string {
  const summary = aboutStatus(subject);
  if (!subject.member?.damped) return summary;
  return `${summary}; damped: it keeps failing and returning, and its return is not reported until it is stable`;
}

function aboutStatus(subject: Subject): string {
  const { member, name, speaker } = subject;
  const words = new Words(speaker, subject.now);
  if (name === speaker) return aboutSelf(subject, words);
  if (!member) return aboutForgotten(subject, words);
  // Serf's status can be ahead of memberlist's state: a leaving member is still alive there.
  if (member.status === "leaving")
    return `leaving since ${words.time(member.since)}; ${aboutGone(subject, words) || "announced by the member itself"}`;
  if (member.status === "left") return `left at ${words.time(member.since)}: ${leftBecause(subject, words)}`;
  if (member.status === "failed" || member.state === "dead" || member.state === "left") {
    const details = aboutGone(subject, words);
    return `failed at ${words.time(member.since)}${details === "" ? ": reported by other members before this node observed a failure" : `: ${details}`}`;
  }
  if (member.state === "suspect") return aboutSuspect(subject, words);
  return aboutAlive(subject, words);
}

function aboutSelf({ evidence, member }: Subject, words: Words): string {
  const parts = ["this node itself"];
  const stall = lastOf(evidence, "stalled");
  if (stall) {
    parts.push(`it was paused for ${words.duration(stall.lateMs)} until ${words.time(stall.time)}`);
  }
  const refutations = allOf(evidence, "refuted");
  const last = refutations.at(-1);
  if (last) {
    const by = last.from === "" ? "" : ` by ${words.who(last.from)}`;
    const often = refutations.length > 1 ? `, ${refutations.length} in all` : "";
    parts.push(`it refuted a suspicion${by} at ${words.time(last.time)} (incarnation ${last.incarnation}${often})`);
  }
  const conflict = lastOf(evidence, "conflict");
  if (conflict) {
    parts.push(`its name was also claimed by ${formatEndpoint(conflict)} (last at ${words.time(conflict.time)})`);
  }
  if (parts.length === 1)
    parts.push(member ? `running since ${words.time(member.since)}, never suspected` : "never suspected");
  return parts.join("; ");
}

function aboutForgotten(subject: Subject, words: Words): string {
  const last = subject.evidence.at(-1);
  const details = aboutGone(subject, words);
  const when = last ? ` (last heard of at ${words.time(last.time)})` : "";
  return `no longer a member${when}${details === "" ? "" : `: ${details}`}`;
}

function aboutSuspect(subject: Subject, words: Words): string {
  const episode = lastEpisode(subject.evidence);
  const suspicion = episode.findLast((one) => one.type === "suspected" || one.type === "confirmed");
  const parts = [...probeParts(episode, words), ...silenceParts(episode, words), ...suspicionParts(episode, words)];
  parts.push(...waitParts(episode, words));
  if (suspicion && "remainingMs" in suspicion) {
    const deadAt = new Date(suspicion.time.getTime() + suspicion.remainingMs);
    const when = episode.some(({ type }) => type === "waited") ? "after" : "at";
    parts.push(`dead ${when} ${words.time(deadAt)} unless it answers (incarnation ${suspicion.incarnation})`);
  }
  const since = subject.member ? ` since ${words.time(subject.member.since)}` : "";
  const first = suspicion ? allOf(episode, "suspected")[0] : undefined;
  return `suspected${first ? ` since ${words.time(first.time)}` : since}: ${parts.join("; ") || "reported by other members"}`;
}

function aboutAlive({ evidence, member }: Subject, words: Words): string {
  const parts: string[] = [];
  if (member?.stopping) parts.push("has announced that its process is stopping");
  // Failed probes before the latest sign of life had no consequences.
  const saved = lastEpisode(evidence).findLast((one) => one.type === "indirect-ack" || one.type === "stream-ping-ack");
  const refuted = lastOf(evidence, "refuted");
  if (refuted) {
    const suspected = evidence.findLast((one) => one.type === "suspected" && one.time <= refuted.time);
    const by = suspected?.type === "suspected" ? ` by ${words.who(suspected.from)}` : "";
    parts.push(`refuted the suspicion${by} at ${words.time(refuted.time)} (incarnation ${refuted.incarnation})`);
  }
  const back = lastOf(evidence, "alive");
  if (back) parts.push(`came back at ${words.time(back.time)} (incarnation ${back.incarnation})`);
  const moved = lastOf(evidence, "moved");
  if (moved) parts.push(`moved to ${formatEndpoint(moved)} at ${words.time(moved.time)}`);
  if (saved?.type === "indirect-ack") {
    const via = saved.via === "" ? "a relay" : words.who(saved.via);
    parts.push(`a direct ping had no ack, but an indirect ack arrived via ${via} at ${words.time(saved.time)}`);
  } else if (saved?.type === "stream-ping-ack") {
    parts.push(`UDP had no ack, but TCP did at ${words.time(saved.time)}: UDP to it may be blocked`);
  }
  parts.push(...waitParts(evidence.slice(-1), words));
  const rival = lastRival(evidence, member);
  if (rival) parts.push(`its name was also claimed by ${formatEndpoint(rival)} (last at ${words.time(rival.time)})`);
  const since = member ? ` since ${words.time(member.since)}` : "";
  if (parts.length > 0) return `alive${since}: ${parts.join("; ")}`;
  const spotless = evidence.every(({ type }) => type === "joined");
  return `alive${since}; ${spotless ? "no failure recorded" : "no sign of a failure"}`;
}

/**
 * The latest conflict with another process of the same name. A member that moved also claims its name from a new address, which
 * is no conflict.
 */
function lastRival(evidence: readonly WallEvidence[], member: Subject["member"]): Of<"conflict"> | undefined {
  const settled = evidence.findLastIndex(({ type }) => type === "moved" || type === "joined");
  const conflicts = allOf(evidence.slice(settled + 1), "conflict");
  return conflicts.findLast(({ address, port }) => address !== member?.address || port !== member.port);
}

function leftBecause(subject: Subject, words: Words): string {
  const left = subject.evidence.findLast((one) => one.type === "left" || one.type === "revoked");
  if (left?.type === "revoked") return revokedText;
  if (left?.type === "left" && left.from !== "" && left.from !== subject.name) {
    return `${words.who(left.from)} declared it left`;
  }
  if (left) return `it left the pool itself (incarnation ${left.incarnation})`;
  // The member failed, and was then declared left with `forceLeave`.
  const details = aboutGone(subject, words);
  return details === ""
    ? "it left the pool itself, or an operator declared it left"
    : `an operator declared it left; before that ${details}`;
}

/** Why the member was declared dead: failed probes, suspicions, and the member that declared it. Empty without evidence. */
function aboutGone({ evidence, name }: Subject, words: Words): string {
  const episode = lastEpisode(evidence);
  const observed = observedParts(episode, words);
  const parts = [...probeParts(episode, words), ...suspicionParts(episode, words), ...observed];
  parts.push(...waitParts(episode, words));
  const verdict = episode.findLast((one) => one.type === "dead" || one.type === "left" || one.type === "revoked");
  if (verdict?.type === "dead") {
    const by = words.isUs(verdict.from) ? "dead" : `${words.who(verdict.from)} declared it dead`;
    const after =
      verdict.suspectedForMs >= 0 ? ` ${words.duration(verdict.suspectedForMs)} after the first suspicion` : "";
    const unseen = after === "" && observed.length === 0 && !words.isUs(verdict.from) ? ", never suspected here" : "";
    parts.push(`${by}${after}${unseen} (incarnation ${verdict.incarnation})`);
  } else if (verdict?.type === "revoked") {
    parts.push(revokedText);
  } else if (verdict?.type === "left") {
    parts.push(
      verdict.from === "" || verdict.from === name
        ? `it left the pool itself at ${words.time(verdict.time)} (incarnation ${verdict.incarnation})`
        : `${words.who(verdict.from)} declared it left at ${words.time(verdict.time)}`,
    );
  }
  return parts.join("; ");
}

/** Longest time from refused connections to the death that they explain: ms. */
const crashMs = 5000;

/** Whether a member was declared dead because its host refused connections. */
export function hasCrashed(evidence: readonly Evidence[]): boolean {
  const dead = evidence.findLast(({ type }) => type === "dead");
  return (
    dead !== undefined && evidence.some(({ type, at }) => type === "refused" && at <= dead.at && dead.at - at < crashMs)
  );
}

/** The observations since the member was last known to be alive. */
function lastEpisode<E extends Evidence>(evidence: readonly E[]): readonly E[] {
  const alive = evidence.findLastIndex(
    ({ type }) => type === "alive" || type === "joined" || type === "moved" || type === "refuted",
  );
  return evidence.slice(alive + 1);
}

/** The first failed probe of this node with its indirect and TCP pings in order, and the number of further failed probes. */
function probeParts(episode: readonly WallEvidence[], words: Words): string[] {
  const failures = allOf(episode, "probe-failed");
  // The first failure led to the suspicion; later ones only repeat it.
  const failed = failures[0];
  const unanswered = allOf(episode, "ping-unanswered");
  const ping = failed ? unanswered.find((one) => one.seqNo === failed.seqNo) : unanswered.at(-1);
  const seqNo = failed?.seqNo ?? ping?.seqNo;
  if (seqNo === undefined) return [];
  const parts: string[] = [];
  if (ping?.sendError !== undefined) parts.push(`direct ping ${seqNo} could not be sent (${ping.sendError})`);
  else if (ping) parts.push(`direct ping ${seqNo} had no ack within ${words.duration(ping.elapsedMs)}`);
  else parts.push(`direct ping ${seqNo} could not be sent`);
  const relays = allOf(episode, "indirect-ping-sent").filter((one) => one.seqNo === seqNo);
  const nacks = episode.filter((one) => one.type === "indirect-nack" && one.seqNo === seqNo).length;
  if (relays.length > 0) {
    const asked = `${count(relays.length, "relay")} asked (${relays.map(({ via }) => words.who(via)).join(", ")})`;
    parts.push(`${asked}: ${nacks === 0 ? "no answer" : count(nacks, "nack")}`);
  } else if (failed) {
    parts.push("no other member to ask");
  }
  const start = ping ? ping.at - ping.elapsedMs : Number.NEGATIVE_INFINITY;
  const end = failed ? failed.at : Number.POSITIVE_INFINITY;
  const tcp = episode.findLast((one) => one.type === "stream-ping-failed" && one.at >= start && one.at <= end);
  if (tcp?.type === "stream-ping-failed") parts.push(`TCP ping ${tcpFailures[tcp.reason] ?? `failed (${tcp.reason})`}`);
  if (failed && failed.healthScore > 0) {
    parts.push(`this node may have been slow itself (health score ${failed.healthScore})`);
  }
  if (failures.length > 1) parts.push(`${count(failures.length - 1, "more probe")} unanswered`);
  return parts;
}

/** The missing heartbeats, if the phi accrual detector suspected the member. */
function silenceParts(episode: readonly WallEvidence[], words: Words): string[] {
  const silent = allOf(episode, "silent")[0];
  return silent ? [`no heartbeat for ${words.duration(silent.silentMs)} (phi ${silent.phi.toFixed(1)})`] : [];
}

/** What the observers of the faster failure detectors have seen. */
function observedParts(episode: readonly WallEvidence[], words: Words): string[] {
  const unreachable = lastOf(episode, "unreachable");
  const refused = lastOf(episode, "refused");
  const silent = lastOf(episode, "host-silent");
  return [
    unreachable && `${words.all(unreachable.observers)} could not reach it`,
    refused && `connection refused (observed by ${refused.observers}) and no answer to a ping`,
    silent && `its host did not answer for ${words.duration(silent.silentMs)} (observed by ${silent.observers})`,
  ].filter((part) => part !== undefined);
}

function suspicionParts(episode: readonly WallEvidence[], words: Words): string[] {
  const suspected = allOf(episode, "suspected")[0];
  if (!suspected) return [];
  const confirmers = episode.flatMap((one) => (one.type === "confirmed" ? [words.who(one.from)] : []));
  const first = `suspected by ${words.who(suspected.from)} at ${words.time(suspected.time)}`;
  if (confirmers.length > 0) return [`${first}, confirmed by ${list([...new Set(confirmers)])}`];
  return [suspected.confirmationsWanted > 0 ? `${first}, not confirmed` : first];
}

function waitParts(episode: readonly WallEvidence[], words: Words): string[] {
  const wait = lastOf(episode, "waited");
  if (!wait) return [];
  const { time, cause, lagMs, lateMembers } = wait;
  const source = lateMembers ? `, caused by ${words.all(lateMembers)}` : "";
  const text = waitText(cause, lagMs, (ms) => words.duration(ms));
  return [`at ${words.time(time)} this node ${text} (lag ${words.duration(lagMs)}${source})`];
}

const tcpFailures: Readonly<Record<string, string>> = {
  connect: "could not connect",
  refused: "refused",
  timeout: "had no answer in time",
  closed: "was closed without an answer",
};

function count(n: number, noun: string): string {
  return `${n} ${noun}${n === 1 ? "" : "s"}`;
}

/** `a`, `a and b`, `a, b and c`; long lists are cut. */
function list(words: readonly string[]): string {
  const shown = words.length > 6 ? [...words.slice(0, 5), `${words.length - 5} others`] : words;
  return shown.length <= 1 ? shown.join("") : `${shown.slice(0, -1).join(", ")} and ${shown.at(-1)}`;
}

class Words {
  readonly #speaker: string;
  readonly #today: string;

  constructor(speaker: string, now: Date) {
    this.#speaker = speaker;
    this.#today = day(now);
  }

  isUs(name: string): boolean {
    return name === this.#speaker;
  }

  who(name: string): string {
    if (name === "") return "an unknown member";
    return this.isUs(name) ? "this node" : name;
  }

  /** @param names separated by commas */
  all(names: string): string {
    return list(names.split(", ").map((name) => this.who(name)));
  }

  /** Local time to the millisecond, with the date if it is not today's. */
  time(at: Date): string {
    const clock = `${two(at.getHours())}:${two(at.getMinutes())}:${two(at.getSeconds())}.${String(at.getMilliseconds()).padStart(3, "0")}`;
    return day(at) === this.#today ? clock : `${day(at)} ${clock}`;
  }

  duration(ms: number): string {
    if (ms < 1000) return `${Math.round(ms)} ms`;
    if (ms < 120_000) return `${(ms / 1000).toFixed(1)} s`;
    if (ms < 7_200_000) return `${(ms / 60_000).toFixed(0)} min`;
    return `${(ms / 3_600_000).toFixed(1)} h`;
  }
}

function day(at: Date): string {
  return `${at.getFullYear()}-${two(at.getMonth() + 1)}-${two(at.getDate())}`;
}

const two = (n: number) => String(n).padStart(2, "0");
