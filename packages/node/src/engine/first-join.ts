/** Decides a node's `JoinState` from its rounds at the seeds. */

import type { Lateness } from "@hearsay/core";
import type { HealthReason } from "../api/api.ts";
import type { JoinState } from "./join-state.ts";
import type { JoinTargets } from "./join-targets.ts";

/** Longest time that a start waits for the seeds: ms. A dead seed can take the whole stream timeout. */
export const FIRST_ROUND_MS = 3000;

/** With `readyAlone`, a node that is among its own seeds waits this long for the others: ms. */
const READY_ALONE_MS = 30_000;

export const readyAloneReason: HealthReason = {
  code: "ready-alone",
  severity: "warning",
  message:
    `this node is ready without a pool (readyAlone): no other seed has responded for ${READY_ALONE_MS / 1000} s; ` +
    "if other members are running, open the gossip port for TCP and UDP before they stop, or their shared data will be lost",
};

/** The remedy for a node that is among its own seeds, while all other seeds are down. */
function strandedRemedy(isReadyAlone: boolean): string {
  const remedy =
    "this node is a seed, and stays unready because the other seeds may have the pool's data: start one of them, or open its " +
    "port for TCP and UDP; to begin a new pool without them, remove them from the seeds";
  return isReadyAlone ? remedy : `${remedy}, or set readyAlone in createNode`;
}

interface JoinHost {
  readonly isLazy: boolean;
  readonly isReadyAlone: boolean;
  hasSeeds(): boolean;
  /** Whether the node has never been in a pool with other members during this run. */
  isNew(): boolean;
  /** See `SeedWait`. */
  isExpecting(): boolean;
}

export class FirstJoin {
  readonly #host: JoinHost;
  /** The state according to the latest round. */
  #latest: JoinState;
  /** The decision of `readyAlone`. It is final: otherwise each pod that starts or stops would take the only ready member out of service. */
  #decision: JoinState | undefined;
  #vacantSince: number | undefined;

  constructor(host: JoinHost) {
    this.#host = host;
    this.#latest = { is: host.isLazy ? "lazy" : "trying" };
  }

  get state(): JoinState {
    const state: JoinState = this.#host.isNew() ? (this.#decision ?? this.#latest) : { is: "joined" };
    if (!this.#host.hasSeeds() && state.is !== "gave-up") return { is: "no-seeds" };
    return state.is === "first" && this.#host.isExpecting() ? { is: "expecting" } : state;
  }

  /** Whether the latest round has ended without a failure that prevents readiness. */
  get hasFoundNoObstacle(): boolean {
    return this.#latest.is === "first";
  }

  /** Called when a join at a seed begins. Returns whether it is the first one of a node with `lazySeeds`. */
  onAttempt(): boolean {
    if (this.#latest.is !== "lazy") return false;
    this.#latest = { is: "trying" };
    return true;
  }

  /** @param leadsHere one of the seeds is this node */
  onRound(round: JoinTargets, leadsHere: boolean): void {
    // A name without an address belongs to a member that has never started. An address that does not let this node in belongs
    // to its pool. If the seeds lead only to this node, it is the first member.
    const error = round.refusal ?? (leadsHere ? undefined : round.failures[0]?.error);
    const isStranded = leadsHere && round.failures.every(({ cause }) => cause !== "rejected");
    const remedy = isStranded ? strandedRemedy(this.#host.isReadyAlone) : undefined;
    this.#latest = error === undefined ? { is: "first" } : { is: "failed", error, remedy };
  }

  /** Applies `readyAlone` after a round at all seeds. Returns whether the node gives up now. */
  decideAlone(round: JoinTargets, leadsHere: boolean, lateness: Lateness, now: number): boolean {
    if (this.#decision || !this.#host.isNew()) return false;
    this.#vacantSince = leadsHere && round.isVacant ? (this.#vacantSince ?? now) : undefined;
    if (this.#vacantSince === undefined) return false;
    if (round.failures.length === 0) this.#decision = { is: "first" };
    else if (now - this.#vacantSince >= READY_ALONE_MS + lateness.longestSince(this.#vacantSince))
      this.#decision = { is: "gave-up" };
    return this.#decision?.is === "gave-up";
  }
}
