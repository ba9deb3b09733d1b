/**
 * Checks that no member sends a broadcast more often than the retransmit limit allows (`transmitLimit` in `Gossip`),
 * counted on the wire. The count restarts when the member has a reason to make the claim again, for example to suspect a
 * member that it had forgotten and has met again. The buddy system's suspect message, which follows the ping to the
 * suspect, does not count as a broadcast, nor does the leave in an ack to a member that seems to have left, nor do the direct messages after a
 * refused connection. In small pools, copies in pings and acks need not count.
 */
import {
  type Endpoint,
  firstExtensionType,
  fnvBytes,
  MessageType,
  type PacketMessage,
  type SwimEvent,
  setNewest,
} from "@hearsay/core";
import { readLeave, SerfType } from "@hearsay/serf";
import { Reader } from "@hearsay/wire";
import { transmitLimit } from "./bounds.ts";
import type { Checker, CheckerContext, Watched } from "./checker.ts";

interface Count {
  sent: number;
  /** The highest limit at any of its transmissions: the pool may grow and shrink meanwhile. */
  limit: number;
  /**
   * How often the limit may be used up: twice for user messages of a leaving member, as Serf repeats its leave intent.
   */
  runs: number;
  /** Message type of the claim. */
  readonly type: number;
}

interface Excess {
  readonly node: Watched;
  readonly count: Count;
  readonly at: number;
  readonly subject: string;
  readonly what: string;
}

export class Transmissions implements Checker {
  readonly name = "transmissions";
  readonly kind = "safety";
  /** By process, subject and claim. A user message is its own subject. */
  readonly #counts = new Map<Watched, Map<string, Map<string, Count>>>();
  /**
   * Counts above the limit. They are violations unless an event at the same time shows that a new broadcast has begun.
   */
  #excess: Excess[] = [];

  onProcess(node: Watched): void {
    for (const earlier of this.#counts.keys()) if (earlier.place === node.place) this.#counts.delete(earlier);
    this.#counts.set(node, new Map());
  }

  onPacket(
    from: Watched,
    to: Endpoint,
    messages: readonly PacketMessage[],
    _bytes: number,
    context: CheckerContext,
  ): void {
    this.#confirm(context);
    const { config } = context;
    const isSmall = from.swim.aliveCount - 1 <= 2 * config.gossipNodes;
    const [first] = messages;
    if (isSmall && config.gossipIntervalMs > 0 && first !== undefined && subjectOf(first) === undefined) return;
    if (isIntentToRefute(messages, from, to) || isIntroduction(messages, from, to)) return;
    for (const [i, message] of messages.entries()) {
      if (i === 1 && (isBuddy(messages, from.name) || isLeaveToRefute(messages, from, to))) continue;
      const subject = subjectOf(message);
      if (subject !== undefined) this.#count(from, subject, message, context);
    }
  }

  onEvent(node: Watched, event: SwimEvent, context: CheckerContext): void {
    this.#confirm(context);
    if (event.type === "member-join") this.#anew(node, event.member.name, MessageType.alive);
    if (event.type !== "evidence") return;
    const { type } = event.evidence;
    if (type === "left" && event.name === node.name) this.#leaves(node);
    // A node may gossip its own verdict as a suspicion (`Swim.keepDeathPrivate`).
    if (type === "dead" && event.evidence.from === node.name) this.#anew(node, event.name, MessageType.suspect);
    if (type === "suspected" || type === "confirmed") this.#anew(node, event.name, MessageType.suspect);
    else if (type === "dead" || type === "left") this.#anew(node, event.name, MessageType.dead);
    else if (type === "refuted" || type === "alive" || type === "moved")
      this.#anew(node, event.name, MessageType.alive);
  }

  onRound(context: CheckerContext): void {
    this.#confirm(context);
  }

  #count(from: Watched, subject: string, message: PacketMessage, context: CheckerContext): void {
    const subjects = this.#counts.get(from);
    if (subjects === undefined) return;
    let claims = subjects.get(subject);
    if (claims === undefined) {
      claims = new Map();
      subjects.set(subject, claims);
    }
    const claim = claimOf(message);
    let count = claims.get(claim);
    if (count === undefined) {
      // Newer claims about a member replace older ones, so that only a few are ever needed.
      count = { sent: 0, limit: 0, runs: 1, type: message.type };
      setNewest(claims, claim, count, 8);
    }
    count.sent++;
    count.limit = Math.max(count.limit, transmitLimit(context.config, from.swim.memberCount));
    if (count.sent > count.limit * count.runs) {
      this.#excess.push({ node: from, count, at: context.now, subject, what: claim });
    }
  }

  /** These events begin a new broadcast. They are reported after the packets that carried it. */
  #anew(node: Watched, subject: string, type: number): void {
    for (const count of this.#counts.get(node)?.get(subject)?.values() ?? []) {
      if (count.type !== type) continue;
      count.sent = 0;
      count.limit = 0;
    }
  }

  #leaves(node: Watched): void {
    for (const claims of this.#counts.get(node)?.values() ?? []) {
      for (const count of claims.values()) if (count.type === MessageType.user) count.runs = 2;
    }
  }

  #confirm(context: CheckerContext): void {
    if (this.#excess.length === 0) return;
    const waiting: Excess[] = [];
    for (const excess of this.#excess) {
      const { node, count, at, subject, what } = excess;
      if (at === context.now) waiting.push(excess);
      else if (count.sent > count.limit * count.runs) {
        const about = subject.startsWith("user ") ? node.name : subject;
        context.report(
          this,
          node.name,
          `sent "${what}" ${count.sent} times, ${count.limit * count.runs} allowed`,
          about,
        );
      }
    }
    this.#excess = waiting;
  }
}

/** Whether a packet is a ping followed only by the sender's suspicion of the pinged member. */
function isBuddy(messages: readonly PacketMessage[], sender: string): boolean {
  const [ping, suspect] = messages;
  if (messages.length !== 2 || ping?.type !== MessageType.ping || suspect?.type !== MessageType.suspect) return false;
  return suspect.node === ping.node && suspect.from === sender;
}

/** Whether an ack is followed by the leave of the member that gets it: it is still alive, and may refute that. */
function isLeaveToRefute([ack, leave]: readonly PacketMessage[], { swim }: Watched, to: Endpoint): boolean {
  if (ack?.type !== MessageType.ack || leave?.type !== MessageType.dead || leave.node !== leave.from) return false;
  const subject = swim.member(leave.node)?.endpoint;
  return subject?.address === to.address && subject.port === to.port;
}

/** Whether a packet holds only Serf's leave intent about the member that gets it, as `Serf` repeats it to a member that stays leaving. */
function isIntentToRefute([intent, other]: readonly PacketMessage[], { swim }: Watched, to: Endpoint): boolean {
  if (other || intent?.type !== MessageType.user || intent.payload[0] !== SerfType.leave) return false;
  const subject = swim.member(readLeave(new Reader(intent.payload, 1)).node)?.endpoint;
  return subject?.address === to.address && subject.port === to.port;
}

/** Whether a packet holds only the message of `Swim.sendAlive` or `Swim.sendDead`: its sender is alive, or its receiver is dead. */
function isIntroduction([claim, other]: readonly PacketMessage[], sender: Watched, to: Endpoint): boolean {
  const { name, swim, statuses } = sender;
  // A detector without a layer above it has no connections.
  if (other || statuses === undefined) return false;
  if (claim?.type === MessageType.alive) return claim.node === name;
  const subject = claim?.type === MessageType.dead ? swim.member(claim.node)?.endpoint : undefined;
  return subject?.address === to.address && subject.port === to.port;
}

function subjectOf(message: PacketMessage): string | undefined {
  switch (message.type) {
    case MessageType.alive:
    case MessageType.suspect:
    case MessageType.dead:
      return message.node;
    case MessageType.user:
      // Hearsay's extensions send their messages to single members.
      return message.payload[0]! >= firstExtensionType ? undefined : `user ${fingerprint(message.payload)}`;
    default:
      return undefined;
  }
}

function claimOf(message: PacketMessage): string {
  switch (message.type) {
    case MessageType.alive:
      return `alive ${message.node} ${message.incarnation} ${message.addr?.join(".")}:${message.port}`;
    case MessageType.suspect:
      return `suspect ${message.node} ${message.incarnation} by ${message.from}`;
    case MessageType.dead:
      return `dead ${message.node} ${message.incarnation} by ${message.from}`;
    case MessageType.user:
      return `user ${fingerprint(message.payload)}`;
    default:
      return "";
  }
}

/** Identifies a message without storing it. */
function fingerprint(bytes: Uint8Array): string {
  return `${(fnvBytes(bytes) >>> 0).toString(16)}/${bytes.length}`;
}
