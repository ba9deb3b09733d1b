/**
 * The option `readyAlone`: decides when a node that is among its own seeds stops waiting for the others. The decision is final.
 * Otherwise each pod that starts or stops would take the only ready member out of service.
 */

import type { Lateness } from "@hearsay/core";
import type { HealthReason } from "../api/api.ts";
import type { JoinTargets } from "./join-targets.ts";

const WAIT_MS = 30_000;

export const readyAloneReason: HealthReason = {
  code: "ready-alone",
  severity: "warning",
  message:
    `this node is ready without a pool (readyAlone): no other seed has responded for ${WAIT_MS / 1000} s; ` +
    "if other members are running, open the gossip port for TCP and UDP before they stop, or their shared data will be lost",
};

export class ReadyAlone {
  /** `first`: the seeds have led only to this node. `gave-up`: the wait has ended. */
  state: "waiting" | "first" | "gave-up" = "waiting";
  #vacantSince: number | undefined;

  /** Called after each round at the seeds that has found no member. Returns whether the node gives up now. */
  onRound(round: JoinTargets, leadsHere: boolean, lateness: Lateness, now: number): boolean {
    if (this.state !== "waiting") return false;
    this.#vacantSince = leadsHere && round.isVacant ? (this.#vacantSince ?? now) : undefined;
    if (this.#vacantSince === undefined) return false;
    if (round.failures.length === 0) this.state = "first";
    else if (now - this.#vacantSince >= WAIT_MS + lateness.longestSince(this.#vacantSince)) this.state = "gave-up";
    return this.state === "gave-up";
  }
}
