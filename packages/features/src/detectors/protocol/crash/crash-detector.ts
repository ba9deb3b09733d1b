/**
 * Finds members whose process has ended, within half a second: by streams that end (`watch-streams.ts`), reports about that
 * (`rapid-gossip.ts`) and the judgement of refused connections (`refusals.ts`). SWIM finds all others: hosts without power or
 * network, and members that do not support this.
 */
import type { Endpoint, Rng, StreamFailure } from "@hearsay/core";
import { Capability } from "@hearsay/mesh/capabilities";
import type { CapablePeers } from "@hearsay/mesh/capable-peers";
import type { OwnZone } from "@hearsay/mesh/own-zone";
import { pickSome, RapidGossip } from "@hearsay/mesh/rapid-gossip";
import { Ring, type RingShape } from "@hearsay/mesh/ring";
import {
  type CrashReport,
  decodeReports,
  encodeReports,
  type RefusalReport,
  reportLength,
  type StopReport,
  statementOf,
} from "./messages.ts";
import { type Judge, Refusals, type Subject } from "./refusals.ts";
import { type WatchDial, WatchStreams } from "./watch-streams.ts";

/** A node watches the next three members on one ring, so each member is watched by three others. */
export const watchRing: RingShape = { seeds: [undefined], count: 3, sides: 1 };

/** The functions of the failure detector that concern ended processes. */
export interface FailureDetector extends Judge {
  /** A member has announced that it stops. */
  onStopping(name: string): void;
  /**
   * Whether other members cannot decide about this member (`ClaimGuard` in `@hearsay/core`). Only signed reports about it count.
   */
  isProtected(name: string): boolean;
  /** Signs a statement of this node. Undefined if it has no key. */
  sign(statement: Uint8Array): Uint8Array | undefined;
  /** Whether the member has signed the statement. */
  hasSigned(name: string, statement: Uint8Array, signature: Uint8Array): boolean;
  /** The pool knows a stop of this node with this incarnation: the node must announce a higher one. */
  refuteStop(incarnation: number): void;
}

export interface CrashContext {
  readonly name: string;
  readonly detector: FailureDetector;
  readonly rng: Rng;
  readonly peers: CapablePeers;
  readonly zone: OwnZone;
  /** Largest message without its envelope: bytes. */
  readonly maxBytes: number;
  send(to: Endpoint, message: Uint8Array): void;
}

export class CrashDetector {
  readonly #context: CrashContext;
  readonly #ring: Ring;
  readonly #streams: WatchStreams;
  readonly #refusals: Refusals;
  readonly #gossip: RapidGossip<CrashReport>;
  /** Members that have announced a stop, with the incarnation that stops. */
  readonly #stopping = new Map<string, number>();

  constructor(context: CrashContext) {
    this.#context = context;
    this.#ring = new Ring(
      context.name,
      watchRing,
      (name) => context.zone.of(name),
      () => this.#living,
    );
    this.#streams = new WatchStreams(context.rng, (name, endpoint, now) => this.#onRefused(name, endpoint, now));
    this.#refusals = new Refusals(context.name, context.detector);
    this.#gossip = new RapidGossip<CrashReport>(
      { headBytes: 1, length: reportLength, encode: encodeReports },
      context.maxBytes,
      (count) => pickSome(this.#living, count, context.rng, context.zone),
      (to, message) => {
        const peer = context.peers.find(to);
        if (peer) context.send(peer.endpoint, message);
      },
    );
  }

  /** Number of open streams to other members. */
  get openStreams(): number {
    return this.#streams.open;
  }

  /** Whether the member has announced that it stops. */
  isStopping(name: string): boolean {
    const incarnation = this.#stopping.get(name);
    return incarnation !== undefined && incarnation >= (this.#context.detector.subject(name)?.incarnation ?? 0);
  }

  /** The table of peers has changed at this name. */
  onPeer(name: string, now: number): void {
    const peer = this.#context.peers.find(name);
    const isWatchable = peer?.alive === true && peer.can.includes(Capability.crashes);
    if (!peer?.alive) {
      this.#refusals.drop(name);
      this.#gossip.remove(name);
      this.#stopping.delete(name);
    }
    const before = this.#ring.nearest;
    const hasChanged = isWatchable ? this.#ring.add(name) : this.#ring.remove(name);
    // A watched member may have a new address.
    if (hasChanged || before.includes(name)) this.#setTargets(now);
  }

  /** A live member has another place on the ring, because its zone or that of this node has changed. */
  onZoneChanged(moved: string, now: number): void {
    // If this node has moved, any other member has another distance, and causes a comparison of all of them.
    const name = moved === this.#context.name ? (this.#living[0] ?? "") : moved;
    const peer = this.#context.peers.find(name);
    if (peer?.alive !== true || !peer.can.includes(Capability.crashes)) return;
    this.#ring.remove(name);
    this.#ring.add(name);
    this.#setTargets(now);
  }

  /** A restarted process is watched at once, and watches at once: in a small pool, a crash needs every observer. */
  onRestart(name: string, now: number): void {
    this.#streams.hurry(name === this.#context.name ? undefined : name, now);
  }

  /** Handles a report in a packet. Returns false if it is malformed. */
  handleMessage(body: Uint8Array, now: number): boolean {
    const reports = decodeReports(body);
    for (const report of reports ?? []) {
      if (report.kind === "refusal") this.#onReport(report, now);
      else if (this.#isCredible(report, report.name, report.signature)) this.#onStop(report, now);
    }
    return reports !== undefined;
  }

  // Streams

  pollDial(): WatchDial | undefined {
    return this.#streams.pollDial();
  }

  pollClose(): number | undefined {
    return this.#streams.pollClose();
  }

  /**
   * The first message on a watch stream. Undefined if the stream is no longer needed. After a restart, a member learns from it
   * that the pool still knows its stop.
   */
  onConnected(id: number, now: number): Uint8Array | undefined {
    const name = this.#streams.onConnected(id, now);
    if (name === undefined) return undefined;
    const incarnation = this.#stopping.get(name);
    return encodeReports(incarnation === undefined ? [] : [{ kind: "stop", name, incarnation }]);
  }

  /** Another member watches this one. `body` is the first message on its stream. */
  onWatched(body: Uint8Array): void {
    const { name } = this.#context;
    for (const report of decodeReports(body) ?? []) {
      if (report.kind === "stop" && report.name === name) this.#context.detector.refuteStop(report.incarnation);
    }
  }

  /** The watched member has written on the stream: it stops. */
  onStreamMessage(id: number, body: Uint8Array | undefined, now: number): void {
    const name = this.#streams.onStopped(id, now);
    const [report] = (body && decodeReports(body)) ?? [];
    if (report?.kind === "stop" && report.name === name) this.#onStop(report, now);
  }

  onStreamEnd(id: number, reason: StreamFailure | undefined, now: number): void {
    this.#streams.onEnd(id, reason, now);
  }

  /** The message with which this node announces its own stop. */
  stopNotice(incarnation: number): Uint8Array {
    const { name, detector } = this.#context;
    const report = { kind: "stop", name, incarnation } as const;
    const signature = detector.sign(statementOf(report, name));
    return encodeReports([signature ? { ...report, signature } : report]);
  }

  // Timers

  nextDeadline(): number {
    return Math.min(this.#streams.nextDeadline(), this.#refusals.nextDeadline(), this.#gossip.nextDeadline());
  }

  handleTimeout(now: number): void {
    this.#streams.handleTimeout(now);
    this.#refusals.handleTimeout(now);
    this.#gossip.handleTimeout(now);
  }

  #onRefused(name: string, endpoint: Endpoint, now: number): void {
    const subject = this.#context.detector.subject(name);
    if (!subject) return;
    const { incarnation } = subject;
    const { name: self, detector } = this.#context;
    const report = { kind: "refusal", name, incarnation, ageMs: 0, endpoint, observers: [self] } as const;
    const signature = detector.sign(statementOf(report, self));
    this.#onReport(signature ? { ...report, signatures: new Map([[self, signature]]) } : report, now);
  }

  /** Whether the member itself has made its part of a report. Reports about members that are not protected need no signature. */
  #isCredible(report: CrashReport, by: string, signature: Uint8Array | undefined): boolean {
    const { detector } = this.#context;
    if (!detector.isProtected(report.name)) return true;
    return signature !== undefined && detector.hasSigned(by, statementOf(report, by), signature);
  }

  /** The report without observers that it only claims to have. */
  #credible(report: RefusalReport, now: number): RefusalReport {
    if (!this.#context.detector.isProtected(report.name)) return report;
    const known = this.#refusals.reportAt(report.name, now);
    const checked = known?.incarnation === report.incarnation ? known.observers : [];
    const observers = report.observers.filter(
      (name) => checked.includes(name) || this.#isCredible(report, name, report.signatures?.get(name)),
    );
    return { ...report, observers };
  }

  #onReport(received: RefusalReport, now: number): void {
    const { name } = received;
    if (name === this.#context.name || (this.#stopping.get(name) ?? -1) >= received.incarnation) return;
    const report = this.#credible(received, now);
    if (report.observers.length === 0 || !this.#refusals.add(report, now)) return;
    this.#gossip.add(name, (at) => this.#refusals.reportAt(name, at) ?? report, now);
  }

  #onStop(report: StopReport, now: number): void {
    const { name, incarnation } = report;
    const subject: Subject | undefined = this.#context.detector.subject(name);
    if (!subject || name === this.#context.name || incarnation < subject.incarnation) return;
    // The incarnation of this node's list: a higher one in a forged report could not be refuted.
    if ((this.#stopping.get(name) ?? -1) >= subject.incarnation) return;
    this.#stopping.set(name, subject.incarnation);
    this.#refusals.drop(name);
    if (incarnation === subject.incarnation) this.#gossip.add(name, () => report, now);
    this.#context.detector.onStopping(name);
  }

  get #living(): readonly string[] {
    return this.#context.peers.living(Capability.crashes);
  }

  #setTargets(now: number): void {
    const targets = new Map(this.#ring.nearest.map((name) => [name, this.#context.peers.find(name)!.endpoint]));
    this.#streams.setTargets(targets, now);
  }
}
