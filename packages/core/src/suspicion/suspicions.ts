/**
 * The running suspicions of a node, from the first suspect message to the verdict (SWIM section 4.2; Lifeguard section IV-B).
 *
 *   begin ─▶ confirmations shorten the timeout ─▶ this node's last ping ── no answer ─▶ dead
 *     ▲                                                    │
 *     └────────────── an ack, but no refutation ───────────┘
 *
 * A refutation ends a suspicion at any point. `suspicion.ts` computes the timeout, and `adaptive-timeout.ts` extends it under load.
 */

import { type Shared, Urgency } from "../context/shared.ts";
import { TimerKind } from "../context/timers.ts";
import type { Accusation, ClaimOrigin } from "../model/claim.ts";
import { confirmationsWanted, suspicionMinMs } from "../model/formulas.ts";
import type { Member } from "../model/member.ts";
import { MessageType } from "../model/messages.ts";
import type { AdaptiveTimeout } from "./adaptive-timeout.ts";
import type { Checks } from "./checks.ts";
import { checksBeforeDeath, Suspicion } from "./suspicion.ts";

export class Suspicions {
  readonly #s: Shared;
  readonly #checks: Checks;
  readonly #timeout: AdaptiveTimeout;
  /** See `Exchanges.askToRefute`. */
  readonly #askToRefute: (suspect: Member) => void;
  /** Key: name of the suspect. */
  readonly #running = new Map<string, Suspicion>();

  constructor(shared: Shared, checks: Checks, timeout: AdaptiveTimeout, askToRefute: (suspect: Member) => void) {
    this.#askToRefute = askToRefute;
    this.#s = shared;
    this.#checks = checks;
    this.#timeout = timeout;
  }

  get size(): number {
    return this.#running.size;
  }

  get(name: string): Suspicion | undefined {
    return this.#running.get(name);
  }

  /** Begins a suspicion, and gossips it. */
  begin(claim: Accusation, origin: ClaimOrigin): Suspicion {
    const s = this.#s;
    const { suspicionMult, suspicionMaxTimeoutMult, probeIntervalMs } = s.config;
    const minMs = suspicionMinMs(suspicionMult, s.members.length, probeIntervalMs);
    // memberlist also counts dead and left members here. It can then wait the maximum time for confirmations by members that do
    // not exist. If confirmations cannot shorten the timeout, none are counted or gossiped.
    const wanted = suspicionMaxTimeoutMult > 1 ? confirmationsWanted(suspicionMult, s.members.aliveCount) : 0;
    const suspicion = new Suspicion(claim.node, claim.from, wanted, minMs, minMs * suspicionMaxTimeoutMult, s.now);
    if (s.options.hasLossyLinks || s.isProtected(claim.node)) suspicion.checksLeft += checksBeforeDeath;
    if (origin.kind === "local") this.#witness(suspicion, origin.hostAccepts);
    s.counters.suspicions++;
    this.#timeout.noteSuspect(claim.node);
    this.#running.set(claim.node, suspicion);
    this.#setTimer(claim.node, suspicion);
    this.#announce("suspected", claim, suspicion);
    return suspicion;
  }

  /** Counts a further suspector, and gossips its claim. Returns false if the claim does not shorten the timeout. */
  confirm(suspicion: Suspicion, claim: Accusation, origin: ClaimOrigin): boolean {
    const { config, now } = this.#s;
    if (origin.kind === "local") this.#witness(suspicion, origin.hostAccepts);
    const { deadline } = suspicion;
    if (!suspicion.confirm(claim.from)) return false;
    suspicion.waived = this.#dependsOnLateMember(suspicion) ? 1 : 0;
    // A late confirmation can shorten the timeout so much that it has passed, while a refutation is still on its way.
    suspicion.hold(Math.min(deadline, now + config.probeTimeoutMs));
    this.#setTimer(claim.node, suspicion);
    this.#announce("confirmed", claim, suspicion);
    return true;
  }

  /** Lets a suspicion end after the shortest timeout from now, also without confirmations. */
  waiveConfirmations(name: string): void {
    const suspicion = this.#running.get(name);
    if (!suspicion || Number.isFinite(suspicion.endsBy)) return;
    suspicion.endsBy = this.#s.now + suspicion.minMs;
    this.#setTimer(name, suspicion);
  }

  /** Takes the next step when the timer of a suspicion is due. Returns the member's state after that step. */
  onTimeout(name: string): "suspect" | "dead" {
    const suspicion = this.#running.get(name)!;
    if (this.#hasAnswered(name, suspicion)) this.#renew(name, suspicion);
    else if (this.#timeout.waits(suspicion.silence, TimerKind.suspicion, name)) this.#testHost(name, suspicion);
    else if (this.#owesPing(suspicion)) this.#sendLastPing(name, suspicion);
    else return "dead";
    return "suspect";
  }

  /**
   * Pings the members that only this node suspects, so that they can refute. To be called when a silence ends, because the gossip
   * of these suspicions may have been lost in it.
   */
  pingUnconfirmed(): void {
    if (!this.#s.config.buddy) return;
    for (const [name, { isOwn, confirmations }] of this.#running) {
      if (isOwn && confirmations === 0) this.#checks.ping(name);
    }
  }

  /** The member has answered over TCP. If it is a suspect, the packets with the suspicion may not reach it. */
  tellOverStream(name: string): void {
    const suspicion = this.#running.get(name);
    if (!suspicion || this.#s.now - suspicion.toldAt < suspicion.minMs / 2) return;
    suspicion.toldAt = this.#s.now;
    this.#askToRefute(this.#s.members.get(name)!);
  }

  end(name: string): void {
    if (!this.#running.delete(name)) return;
    this.#s.timers.clear(TimerKind.suspicion, name);
    this.#s.timers.clear(TimerKind.verification, name);
  }

  /** On reliable links, this node's own failed probe replaces the further pings. */
  #witness(suspicion: Suspicion, hostAccepts: boolean | undefined): void {
    suspicion.witness(hostAccepts);
    if (!this.#s.options.hasLossyLinks) suspicion.checksLeft = suspicion.isChecked ? 0 : 1;
  }

  /** A pool of four needs the confirmation of every member, and a late member must not hide a lost machine. */
  #dependsOnLateMember({ wanted, silence }: Suspicion): boolean {
    const { config, members } = this.#s;
    const needsAll = members.aliveCount - 2 <= wanted;
    return needsAll && silence.accepts === false && this.#timeout.lagMs > config.probeTimeoutMs;
  }

  #hasAnswered(name: string, { silence, isChecked, isOwn }: Suspicion): boolean {
    // A process that has taken over the member's address answers pings, too. Only a signed refutation outweighs a failed probe.
    if (isOwn && this.#s.isProtected(name)) return false;
    return silence.hasStreamAck || (isChecked && this.#checks.answeredAt(name) >= silence.askedAt);
  }

  #renew(name: string, suspicion: Suspicion): void {
    const { members, options, now } = this.#s;
    options.guard?.onDoubt?.(members.get(name)!);
    const renewed = suspicion.renewed(now);
    this.#running.set(name, renewed);
    this.#setTimer(name, renewed);
    // The member may have refuted in gossip that was lost, and does not refute the same suspicion twice.
    if (options.hasLossyLinks) this.tellOverStream(name);
  }

  /** Finds out whether the suspect's host accepts connections. A node that can get the verdict from a witness opens none. */
  #testHost(name: string, { silence, isOwn }: Suspicion): void {
    const decidesItself = isOwn || this.#s.isProtected(name);
    if (decidesItself && silence.accepts === undefined) this.#timeout.dial(silence, this.#s.config.probeIntervalMs);
  }

  /** A ping from before a pause of this process does not count, because its ack may have been dropped. */
  #owesPing({ checksLeft, silence }: Suspicion): boolean {
    return checksLeft > 0 || this.#timeout.pausedUntil > silence.askedAt;
  }

  #sendLastPing(name: string, suspicion: Suspicion): void {
    const { config, now } = this.#s;
    if (!suspicion.isChecked || suspicion.checksLeft <= 0) suspicion.silence.askedAt = now;
    suspicion.isChecked = true;
    suspicion.checksLeft--;
    suspicion.hold(now + config.probeTimeoutMs);
    // The ping carries the suspicion, which is Lifeguard's buddy system.
    if (config.buddy || this.#s.isProtected(name)) {
      this.#checks.ping(name);
      this.#pingOverStream(name, suspicion);
    }
    this.#setTimer(name, suspicion);
  }

  /** Only a node that has reached the suspect over TCP connects, so that a busy member does not get a connection from each node. */
  #pingOverStream(name: string, { silence }: Suspicion): void {
    const { blockedPackets, config } = this.#s;
    if (!silence.accepts && !blockedPackets.has(name)) return;
    this.#timeout.dial(silence, config.probeTimeoutMs, (failure, hasUnread) => {
      // A member with unread packets starts a push/pull itself (`stalls.ts`).
      if (failure === undefined && !hasUnread) this.tellOverStream(name);
    });
  }

  /** The last ping is part of the suspicion timeout, so the timer fires before the deadline. */
  #setTimer(name: string, { deadline, isChecked, minMs, silence }: Suspicion): void {
    const { config, timers, now } = this.#s;
    const stepMs = silence.accepts === false ? 0 : Math.min(this.#timeout.stepMs, minMs / 2);
    const leadMs = isChecked ? 0 : Math.max(config.probeTimeoutMs, stepMs);
    timers.set(TimerKind.suspicion, name, Math.max(now, deadline - leadMs));
  }

  #announce(type: "suspected" | "confirmed", { incarnation, node, from }: Accusation, suspicion: Suspicion): void {
    const s = this.#s;
    const { deadline, confirmations, wanted } = suspicion;
    const remainingMs = Math.max(0, deadline - s.now);
    s.evidence(node, { type, at: s.now, incarnation, from, remainingMs, confirmations, confirmationsWanted: wanted });
    s.broadcast({ type: MessageType.suspect, incarnation, node, from }, Urgency.failure);
  }
}
