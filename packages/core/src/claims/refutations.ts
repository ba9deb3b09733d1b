/**
 * Refutation: a node answers a wrong claim about itself with an alive message of a higher incarnation (SWIM section 4.2;
 * memberlist state.go refute). An unhealthy node only stores the claim's incarnation, so that the pool declares it dead.
 */

import { type Shared, Urgency } from "../context/shared.ts";
import { type Accusation, type ClaimOutcome, noVersions, versionsOf } from "../model/claim.ts";
import { aliveOf, type Member } from "../model/member.ts";
import type { Alive } from "../model/messages.ts";
import { processIdIn, withProcessId } from "../model/process-id.ts";
import { emptyBytes, equalBytes } from "../util/bytes.ts";
import { nextIncarnation } from "./incarnations.ts";

/** Refutes an alive message with this node's name and address, unless the message is older or is this node's own. */
export function refuteAlive(s: Shared, claim: Alive): ClaimOutcome {
  if (claim.incarnation < s.self.incarnation || isEcho(claim, s.self)) return "ignored";
  return refute(s, claim.incarnation);
}

/** Refutes a suspect or dead message about this node, and reports the accusation. */
export function refuteAccusation(
  s: Shared,
  { incarnation, from }: Accusation,
  state: "suspect" | "dead",
): ClaimOutcome {
  const dead = state === "dead";
  const isOutdatedLeave = dead && from === s.name;
  if (s.healthy && from !== "" && !isOutdatedLeave) {
    // A push/pull does not say which member suspects this node; `merge.ts` then passes this node's own name.
    s.events.push({ type: "accused", at: s.now, from: from === s.name ? "" : from, dead });
  }
  return refute(s, incarnation, from);
}

/** Refutes the claims that this node has received while it was unhealthy. */
export function refutePostponed(s: Shared): void {
  const { unrefuted } = s;
  s.unrefuted = -1;
  if (unrefuted >= 0 && !s.leaving) refute(s, unrefuted);
}

/** Gossips that this node is alive, with an incarnation above the claimed one. */
export function refute(s: Shared, claimed: number, accuser = ""): ClaimOutcome {
  if (!s.healthy) {
    s.unrefuted = Math.max(s.unrefuted, claimed);
    return "ignored";
  }
  s.incarnation = nextIncarnation(Math.max(s.incarnation, claimed));
  const self = { ...s.self, incarnation: s.incarnation };
  s.members.replace(self);
  s.awareness.apply(1);
  s.counters.refutations++;
  s.evidence(s.name, { type: "refuted", at: s.now, incarnation: s.incarnation, from: accuser });
  s.broadcast(aliveOf(self), Urgency.failure);
  return "refuted";
}

/** Whether the claim repeats this node's latest alive message. An echo may have lost the process id. */
function isEcho(claim: Alive, self: Member): boolean {
  const ownVersions = processIdIn(claim.vsn) === undefined ? withProcessId(self.vsn, undefined) : self.vsn;
  return (
    claim.incarnation === self.incarnation &&
    equalBytes(claim.meta ?? emptyBytes, self.meta) &&
    equalBytes(versionsOf(claim) ?? noVersions, ownVersions)
  );
}
