/**
 * Finds cut pairs: living members that this node needs and cannot talk to. Silence alone also fits a slow, paused or failed member, so
 * each piece of evidence includes an answered probe. Either only a relay has answered the probe, or the member has answered it
 * promptly, and then fails an echo over TCP. All times are monotonic ms.
 */
import type { Endpoint } from "@hearsay/core";
import type { Disconnection } from "@hearsay/mesh/connections/contract";
import type { Extension, ZoneScope } from "@hearsay/mesh/extension";
import type { SerfEvent } from "@hearsay/serf";
import { maxStallMs } from "./echoes.ts";
import { Witnesses } from "./witnesses.ts";

/** A member is probed out of turn after the first time, and reported after the second. */
const probedAfterMs = 15_000;
const reportedAfterMs = 30_000;
const neededFailures = 3;
/** A doubt without new evidence ends after this time. */
const lapseMs = 60_000;
/** At most one in this many probes is out of turn. */
const probeShare = 3;
const maxDoubts = 8;

export interface CutPair {
  readonly own: string;
  readonly peer: string;
  readonly endpoint: Endpoint;
  /** A member that reaches both. Undefined: the member answers probes directly, and only its connections fail. */
  readonly via: string | undefined;
}

export interface CutPairsEvent {
  readonly type: "cut-pairs";
  readonly pairs: readonly CutPair[];
}

interface Doubt {
  readonly since: number;
  lapsesAt: number;
  failures: number;
  /** When a connection last failed. If set, a direct ack does not end the doubt. */
  disconnectedAt?: number;
  /** When the path was last tested. */
  testedAt: number;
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
  onDisconnect(name: string, cause: Disconnection, now: number, stalledMs: number): void {
    if (cause !== "unreachable" && cause !== "lost") return;
    this.#doubt(name, now, stalledMs);
    const doubt = this.#doubts.get(name);
    if (doubt) doubt.disconnectedAt = now;
  }

  onPeer(name: string): void {
    if (!this.#scope.peers.find(name)?.alive) this.#end(name);
  }

  onSerfEvent(event: SerfEvent, now: number): undefined {
    if (event.type === "ping-complete") this.#onDirectAck(event.member.name, event.rttMs, now);
    if (event.type !== "evidence") return;
    const { name, evidence } = event;
    if (evidence.type === "ack" || evidence.type === "stream-ping-ack")
      this.#onDirectAck(name, evidence.elapsedMs, now);
    else if (evidence.type === "indirect-ack") this.#onIndirectAck(name, evidence.via, evidence.elapsedMs, now);
  }

  /** The timer of the probes is often enough. */
  handleTimeout(now: number): void {
    if (now < this.#reviewAt) return;
    const scope = this.#scope;
    const { silences } = scope;
    this.#reviewAt = now + probeShare * scope.config.probeIntervalMs;
    const due: string[] = [];
    for (const name of silences.names()) if (silences.silentMs(name, now) >= probedAfterMs) this.#doubt(name, now);
    for (const [name, { since, lapsesAt, disconnectedAt }] of this.#doubts) {
      // On a path that loses large packets, each new connection works for a while.
      const needsEcho = disconnectedAt !== undefined && scope.get(Witnesses).echoes.supports(name);
      const isTalking = scope.connections.isOpen(name) && silences.silentMs(name, now) === 0;
      if ((isTalking && !needsEcho) || now >= lapsesAt) this.#end(name);
      else if (now - since >= probedAfterMs) due.push(name);
    }
    const { swim } = scope.serf;
    if (due.length === 0 || swim.counters.probes < this.#nextProbe) return;
    this.#nextProbe = swim.counters.probes + probeShare;
    swim.probeNext(due[this.#turn++ % due.length]!);
  }

  #doubt(name: string, now: number, stalledMs = 0): void {
    if (this.#doubts.has(name) || this.#doubts.size >= maxDoubts) return;
    const since = now - Math.max(stalledMs, this.#scope.silences.silentMs(name, now));
    this.#doubts.set(name, { since, lapsesAt: now + lapseMs, failures: 0, testedAt: since });
  }

  #onIndirectAck(peer: string, via: string, elapsedMs: number, now: number): void {
    // A full socket buffer may have dropped the direct ack.
    if (via !== "" && !this.#scope.lateness.hadUnreadSince(now - elapsedMs)) this.#onFailure(peer, via, now);
  }

  #onDirectAck(peer: string, elapsedMs: number, now: number): void {
    const doubt = this.#doubts.get(peer);
    if (doubt?.disconnectedAt === undefined || doubt.pair?.via !== undefined) this.#end(peer);
    // The member's lateness may explain the earlier failures, too.
    else if (elapsedMs > maxStallMs) doubt.failures = 0;
    else this.#test(peer, doubt, doubt.disconnectedAt >= doubt.testedAt, now);
  }

  /** For an older member, the failures of the program's own connections replace the echo. */
  #test(peer: string, doubt: Doubt, hasDisconnected: boolean, now: number): void {
    const { echoes } = this.#scope.get(Witnesses);
    doubt.testedAt = now;
    if (!echoes.supports(peer)) {
      if (hasDisconnected) this.#onFailure(peer, undefined, now);
    } else if (!echoes.isRunning(peer)) {
      echoes.send(peer, (result, at) => {
        if (result === "passed") this.#end(peer);
        else if (result === "failed") this.#onFailure(peer, undefined, at);
      });
    }
  }

  #onFailure(peer: string, via: string | undefined, now: number): void {
    const doubt = this.#doubts.get(peer);
    if (!doubt) return;
    doubt.lapsesAt = now + lapseMs;
    if (++doubt.failures < neededFailures || now - doubt.since < reportedAfterMs) return;
    doubt.pair ??= { own: this.#scope.name, peer, endpoint: this.#scope.serf.member(peer)!.endpoint, via };
    if (via === undefined) this.#scope.get(Witnesses).reportTrouble(peer);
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
