/**
 * Takes an unreachable node out of its rings, and back in. The node steps out of a ring if a group of owners reach each other but not
 * this node, and outnumber the owners on the node's side. The node returns when half of the owners that answer reach it, or when no
 * other owner is left.
 */

import { capabilitiesOf } from "@hearsay/mesh/peers/capabilities";
import type { HealthReason } from "@hearsay/node/api/api";
import { pause } from "@hearsay/node/time/pause";
import type { Survey } from "../../dial-back/protocol/witnesses.ts";
import type { HandOverHost, RingView } from "./hand-over-contract.ts";
import type { RingCalls } from "./hand-over-host.ts";

/** In a larger ring, the witnesses are a sample of the owners. */
const MAX_WITNESSES = 32;
/** This number of witnesses in a sample proves a majority. An even split yields it in one of 100,000 samples. */
const ENOUGH_WITNESSES = 28;
/** Time between two surveys: ms. */
const PAUSE_MS = 5000;

export class StepOut {
  readonly #host: HandOverHost;
  readonly #calls: RingCalls;
  readonly #rings: () => Iterable<RingView>;
  /** The rings that this node has stepped out of. */
  readonly #out = new Set<RingView>();
  /** Also the rings to which this node has returned only because they were empty. */
  readonly #unreached = new Set<RingView>();
  #samples = 0;
  #isSurveying = false;
  #hasLackedSpace = false;

  constructor(host: HandOverHost, calls: RingCalls, rings: () => Iterable<RingView>) {
    this.#host = host;
    this.#calls = calls;
    this.#rings = rings;
  }

  get reasons(): HealthReason[] {
    return this.#out.size === 0 ? [] : [{ code: "stepped-out", severity: "warning", message: this.#message }];
  }

  /** Called on a sign that members do not reach this node. After a step out, surveys go on until the node is reached. */
  async onTrouble(): Promise<void> {
    if (this.#isSurveying) return;
    this.#isSurveying = true;
    do {
      await this.#surveyAll();
      await pause(this.#host.node.scheduler.time, PAUSE_MS, this.#host.ended);
    } while (this.#unreached.size > 0 && !this.#isStopping);
    this.#isSurveying = false;
  }

  /** An empty ring does not wait for the next survey. */
  onMemberChange(): void {
    for (const ring of this.#out) {
      ring.refresh();
      if (ring.names.length === 0) this.#return(ring);
    }
  }

  /** Rings with the same owners share one survey. */
  async #surveyAll(): Promise<void> {
    const rings = new Set(this.#rings());
    const surveys = new Map<string, Promise<Survey>>();
    this.#samples++;
    for (const ring of this.#unreached) if (!rings.has(ring)) this.#forget(ring);
    const review = async (ring: RingView) => {
      const witnesses = this.#witnessesOf(ring);
      if (witnesses.length === 0) return this.#return(ring);
      if (!ring.has(this.#host.name) && !this.#out.has(ring)) return this.#forget(ring);
      const key = JSON.stringify(witnesses);
      if (!surveys.has(key)) surveys.set(key, this.#calls.survey(witnesses));
      this.#judge(ring, witnesses, await surveys.get(key)!);
    };
    // A survey rejects if the node stops.
    await Promise.allSettled(Array.from(rings, review));
  }

  #witnessesOf(ring: RingView): string[] {
    const { name: own, node } = this.#host;
    const canServe = (name: string) => capabilitiesOf(node.member(name)?.reservedTags ?? {}) !== "";
    ring.refresh();
    const others = ring.candidates.rank(`${own} ${this.#samples}`, MAX_WITNESSES + 1).filter((name) => name !== own);
    return others.slice(0, MAX_WITNESSES).filter(canServe);
  }

  #judge(ring: RingView, witnesses: readonly string[], { reaching, failing, united }: Survey): void {
    ring.refresh();
    // A witness that has left the ring meanwhile takes no keys.
    const departed = witnesses.filter((name) => !ring.has(name)).length;
    const group = united - departed;
    // A silent owner may be on this node's side.
    const ownSide = ring.names.length - (failing - departed);
    if (group > ownSide || group >= ENOUGH_WITNESSES) this.#stepOut(ring);
    else if (reaching > 0 && reaching >= failing) this.#forget(ring);
  }

  #stepOut(ring: RingView): void {
    if (this.#isStopping || this.#out.has(ring) || !ring.has(this.#host.name)) return;
    try {
      ring.setSteppedOut(true);
    } catch (error) {
      const problem = `the other owners of ${ring.label} cannot reach this node, and this node failed to release its keys`;
      if (!this.#hasLackedSpace) this.#warn(`${problem}: ${(error as Error).message}`);
      this.#hasLackedSpace = true;
      return;
    }
    this.#out.add(ring);
    this.#unreached.add(ring);
    if (this.#out.size === 1) this.#warn(this.#message);
  }

  #return(ring: RingView): void {
    if (!this.#isStopping && this.#out.delete(ring)) ring.setSteppedOut(false);
  }

  #forget(ring: RingView): void {
    this.#unreached.delete(ring);
    this.#return(ring);
  }

  #warn(message: string): void {
    this.#host.warn("stepped-out", "HEARSAY_STEPPED_OUT", message);
  }

  get #message(): string {
    const { name, node } = this.#host;
    const problem = `${name} has released its keys and jobs until the other owners can reach it over TCP`;
    return `${problem}; check its advertised address, its file descriptor limit, and the firewalls, sidecars and MTU for port ${node.member(name)?.port}`;
  }

  /** A leave drains the rings, which a return must not undo. */
  get #isStopping(): boolean {
    return this.#host.ended.aborted || this.#host.stop.phases.finish.signal.aborted;
  }
}
