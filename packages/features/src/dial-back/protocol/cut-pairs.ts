/**
 * Finds cut pairs: members that this node needs and cannot talk to, although both reach a third member. SWIM keeps such a member alive
 * by indirect probes. Silence alone also fits a slow, paused or failed member, so the evidence is a series of probes that only relays
 * answer. All times are monotonic ms.
 */
import type { Endpoint } from "@hearsay/core";
import type { Disconnection } from "@hearsay/mesh/connections/contract";
import type { Extension, ZoneScope } from "@hearsay/mesh/extension";
import type { SerfEvent } from "@hearsay/serf";

/** A member is probed out of turn after the first time, and reported after the second. */
const probedAfterMs = 15_000;
const reportedAfterMs = 30_000;
const neededAcks = 3;
/** A doubt without new evidence ends after this time. */
const lapseMs = 60_000;
/** At most one in this many probes is out of turn. */
const probeShare = 3;
const maxDoubts = 8;

export interface CutPair {
  readonly own: string;
  readonly peer: string;
  readonly endpoint: Endpoint;
  /** A member that reaches both. */
  readonly via: string;
}

export interface CutPairsEvent {
  readonly type: "cut-pairs";
  readonly pairs: readonly CutPair[];
}

interface Doubt {
  readonly since: number;
  lapsesAt: number;
  indirectAcks: number;
  pair?: CutPair;
}

export class CutPairs implements Extension {
  readonly #scope: ZoneScope;
  readonly #doubts = new Map<string, Doubt>();
  #reviewAt = 0;
  #turn = 0;
  /** The number of probes from which the next one may be out of turn. A busy node's probes take longer than their interval. */
  #nextProbe = 0;

  constructor(scope: ZoneScope) {
    this.#scope = scope;
  }

  /** If only one direction is cut, the member's packets may still arrive. */
  onDisconnect(name: string, cause: Disconnection, now: number): void {
    if (cause === "unreachable") this.#doubt(name, now);
  }

  onPeer(name: string): void {
    if (!this.#scope.peers.find(name)?.alive) this.#end(name);
  }

  onSerfEvent(event: SerfEvent, now: number): undefined {
    if (event.type === "ping-complete") this.#end(event.member.name);
    if (event.type !== "evidence") return;
    const { name, evidence } = event;
    if (evidence.type === "ack" || evidence.type === "stream-ping-ack") this.#end(name);
    // A full socket buffer may have dropped the direct ack.
    else if (evidence.type === "indirect-ack" && !this.#scope.lateness.hadUnreadSince(now - evidence.elapsedMs))
      this.#onIndirectAck(name, evidence.via, now);
  }

  /** The timer of the probes is often enough. */
  handleTimeout(now: number): void {
    if (now < this.#reviewAt) return;
    const scope = this.#scope;
    const { silences } = scope;
    this.#reviewAt = now + probeShare * scope.config.probeIntervalMs;
    const due: string[] = [];
    for (const name of silences.names()) if (silences.silentMs(name, now) >= probedAfterMs) this.#doubt(name, now);
    for (const [name, { since, lapsesAt }] of this.#doubts) {
      const isTalking = scope.connections.isOpen(name) && silences.silentMs(name, now) === 0;
      if (isTalking || now >= lapsesAt) this.#end(name);
      else if (now - since >= probedAfterMs) due.push(name);
    }
    const { swim } = scope.serf;
    if (due.length === 0 || swim.counters.probes < this.#nextProbe) return;
    this.#nextProbe = swim.counters.probes + probeShare;
    swim.probeNext(due[this.#turn++ % due.length]!);
  }

  #doubt(name: string, now: number): void {
    if (this.#doubts.has(name) || this.#doubts.size >= maxDoubts) return;
    const since = now - this.#scope.silences.silentMs(name, now);
    this.#doubts.set(name, { since, lapsesAt: now + lapseMs, indirectAcks: 0 });
  }

  #onIndirectAck(peer: string, via: string, now: number): void {
    const doubt = this.#doubts.get(peer);
    if (!doubt || via === "") return;
    doubt.lapsesAt = now + lapseMs;
    if (++doubt.indirectAcks < neededAcks || now - doubt.since < reportedAfterMs) return;
    doubt.pair ??= { own: this.#scope.name, peer, endpoint: this.#scope.serf.member(peer)!.endpoint, via };
    this.#report();
  }

  #end(name: string): void {
    const doubt = this.#doubts.get(name);
    this.#doubts.delete(name);
    if (doubt?.pair) this.#report();
  }

  #report(): void {
    const pairs = [...this.#doubts.values()].flatMap(({ pair }) => pair ?? []);
    this.#scope.emit<CutPairsEvent>({ type: "cut-pairs", pairs });
  }
}
