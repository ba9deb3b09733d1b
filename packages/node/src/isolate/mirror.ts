/**
 * Collects the changes that the worker has not sent to the main thread yet. Its size is bounded: of members and evidence only
 * the latest version is kept, and of events and log lines the oldest are dropped. Member events, messages of features and other
 * events have separate limits, so that many of one group do not displace another group's. If the main thread is blocked for an
 * hour, it then receives a single batch.
 */

import type { Member, WallEvidence } from "../api/api.ts";
import { EVENT_BUFFER } from "../events/event-stream.ts";
import type { NodePort, PortEvent } from "../port/node-port.ts";
import type { Batch, LogLine } from "./protocol.ts";

/** The source of the present data when a batch is created. */
type MirrorSource = Pick<
  NodePort,
  "member" | "evidence" | "coordinate" | "stats" | "joinState" | "unmetPool" | "isSyncing" | "refusal" | "reasons"
>;

const MAX_LINES = 256;

type Group = "member" | "message" | "other";
/** Largest size of the messages that wait, together: bytes. */
const MAX_MESSAGE_BYTES = 32 * 1024 * 1024;
/** Most events of each group that wait. */
const limits: Readonly<Record<Group, number>> = { member: EVENT_BUFFER, message: 16_384, other: EVENT_BUFFER };

function groupOf({ kind }: PortEvent): Group {
  return kind === "member" || kind === "message" ? kind : "other";
}

function bytesOf(event: PortEvent): number {
  return event.kind === "message" ? event.bytes : 0;
}

export class Mirror {
  /** Names of changed members, in the order of their latest change. */
  readonly #changed = new Set<string>();
  readonly #coordinates = new Set<string>();
  #events: PortEvent[] = [];
  /** Number of events in `#events`, by group. */
  #counts = { member: 0, message: 0, other: 0 };
  #messageBytes = 0;
  #droppedEvents = 0;
  #droppedOthers = 0;
  #lines: LogLine[] = [];
  /** The sum of the node's counts of dropped input, and whether it has changed since the last batch. */
  #dropCount = 0;
  #hasNewDrops = false;

  get empty(): boolean {
    if (this.#hasNewDrops) return false;
    return this.#changed.size + this.#coordinates.size + this.#events.length + this.#lines.length === 0;
  }

  /** Marks a member as changed. */
  change(name: string): void {
    this.#changed.delete(name);
    this.#changed.add(name);
  }

  /** Returns whether the counts of dropped input have changed. Normal drops have no event that would bring the counts along. */
  noteDrops(drops: Readonly<Record<string, number>>): boolean {
    const count = Object.values(drops).reduce((sum, one) => sum + one, 0);
    this.#hasNewDrops ||= count !== this.#dropCount;
    this.#dropCount = count;
    return this.#hasNewDrops;
  }

  /** Marks the coordinate of a member as changed. */
  coordinate(name: string): void {
    this.#coordinates.add(name);
  }

  event(event: PortEvent): void {
    const group = groupOf(event);
    this.#events.push(event);
    this.#counts[group]++;
    this.#messageBytes += bytesOf(event);
    while (this.#counts[group] > limits[group] || this.#messageBytes > MAX_MESSAGE_BYTES) this.#dropOldest(group);
  }

  #dropOldest(group: Group): void {
    const [dropped] = this.#events.splice(
      this.#events.findIndex((event) => groupOf(event) === group),
      1,
    );
    this.#counts[group]--;
    this.#messageBytes -= bytesOf(dropped!);
    if (group === "member") this.#droppedEvents++;
    else if (group === "other") this.#droppedOthers++;
  }

  line(line: LogLine): void {
    this.#lines.push(line);
    if (this.#lines.length > MAX_LINES) this.#lines.shift();
  }

  /** Returns all changes since the last call. */
  take(source: MirrorSource, mirrors: Batch["mirrors"] = []): Batch {
    const members: Member[] = [];
    const forgotten: string[] = [];
    const evidence: [string, readonly WallEvidence[]][] = [];
    for (const name of this.#changed) {
      const member = source.member(name);
      if (member) members.push(member);
      else forgotten.push(name);
      evidence.push([name, source.evidence(name)]);
    }
    const batch: Batch = {
      members,
      forgotten,
      evidence,
      events: this.#events,
      coordinates: Array.from(this.#coordinates, (name) => [name, source.coordinate(name)] as const),
      droppedEvents: this.#droppedEvents,
      droppedOthers: this.#droppedOthers,
      lines: this.#lines,
      mirrors,
      drops: source.stats().drops,
      joinState: source.joinState,
      isSyncing: source.isSyncing,
      refusal: source.refusal,
      unmetPool: source.unmetPool,
      reasons: source.reasons,
    };
    this.#hasNewDrops = false;
    this.#changed.clear();
    this.#coordinates.clear();
    this.#events = [];
    this.#counts = { member: 0, message: 0, other: 0 };
    this.#messageBytes = 0;
    this.#droppedEvents = 0;
    this.#droppedOthers = 0;
    this.#lines = [];
    return batch;
  }
}
