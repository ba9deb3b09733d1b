/**
 * Logs the protocol machine's events, except those of which `Conditions` warns. Each line has the event's name in the field
 * `event`, so that a program that listens to the event itself can leave the line out.
 */

import { formatEndpoint, type MemberView } from "@hearsay/core";
import { refusalTexts } from "@hearsay/features/identity/node/admission-texts";
import type { UnprovenReason } from "@hearsay/features/identity/protocol/signed-claims";
import type { ExtendedEvent } from "@hearsay/mesh/types";
import type { Conflict, Logger } from "./api.ts";

/** The argument of `conflict` for a member that advertises this node's address. */
export function addressConflict({ name, endpoint }: Pick<MemberView, "name" | "endpoint">): Conflict {
  const address = formatEndpoint(endpoint);
  return { name, own: false, held: address, claimed: address, about: "address" };
}

export function addressConflictText({ name, held }: Conflict): string {
  return `${name} advertises ${held}, the address of this node: packets to it arrive here; set -advertise (advertise) on one of the two to an address of its own`;
}

/** Claims about a member that lack a proof, by reason: the problem, and the remedy if there is one. */
const unprovenTexts: Readonly<Record<UnprovenReason, string>> = {
  "no-key": "a claim about this member has no signature; set signedClaims there, or list the name in unsignedMembers",
  "other-key":
    "a process with another key uses this name; if the member has lost its identity file, release the name with hearsay identity forget",
  revoked: "its key is revoked; stop that process, or give it a new identity file and a new ticket",
  "not-listed": "its name is not listed, and listedMembersOnly is set; add its public key to memberKeys",
  "no-ticket": "it has no admission ticket; issue one with hearsay identity issue, and set admissionTicket there",
  "ticket-expired":
    "its admission ticket has expired by this node's clock; issue a new one with hearsay identity issue",
  "ticket-invalid": "its admission ticket is for another name or key, or from another authority; issue a new one",
  "no-answer": "it did not prove a claim about itself within 5 s; it is gone, cannot be reached, or the claim is false",
  denied: "it denies a claim about itself: another member has made a false one",
};

export function logEvent(logger: Logger | undefined, event: ExtendedEvent): void {
  if (!logger) return;
  switch (event.type) {
    case "member-join":
    case "member-leave":
    case "member-failed":
    case "member-update":
    case "member-reap":
    case "member-suspect":
    case "member-refuted": {
      if (event.damping !== undefined) break;
      const { type, member } = event;
      const address = formatEndpoint(member.endpoint);
      const level = type === "member-failed" ? "warn" : type === "member-update" ? "debug" : "info";
      logger[level]({ event: type, member: member.name, address }, `${type}: ${member.name} ${address}`);
      break;
    }
    case "member-stopping":
      logger.info({ event: "member-stopping", member: event.name }, `member-stopping: ${event.name}`);
      break;
    case "member-released": {
      const { name, endpoint, status } = event.member;
      const address = formatEndpoint(endpoint);
      if (status !== "failed")
        logger.info({ event: "member-join", member: name, address }, `member-join: ${name} ${address} is stable again`);
      break;
    }
    case "isolated":
      logger.warn({ event: "isolated" }, "isolated: no other member can be reached; going on trying");
      break;
    case "reconnected":
      logger.info({ event: "reconnected" }, "reconnected: other members can be reached again");
      break;
    case "user-event":
      logger.debug({ event: "user-event", name: event.name }, `user-event: ${event.name}`);
      break;
    case "query":
      logger.debug({ event: "query", name: event.name, from: event.from }, `query: ${event.name} from ${event.from}`);
      break;
    case "name-vote": {
      const { responses, matching, keep } = event;
      const verdict = keep ? "it keeps the name" : "most know it elsewhere";
      logger[keep ? "info" : "warn"](
        { event: "name-vote", responses, matching, keep },
        `vote about the name of this node: ${matching} of ${responses} members know it here; ${verdict}`,
      );
      break;
    }
    case "not-handed-off": {
      const why = event.hadPeer
        ? "no other member confirmed in time that it holds them"
        : "no other member that replicates them stays in the pool";
      logger.warn(
        { event: "not-handed-off" },
        `left; shared keys and counters of this node may be lost, unless its state file has them: ${why}`,
      );
      break;
    }
    case "events-unsent":
      logger.warn(
        { event: "events-unsent" },
        "left; user events of this node that still waited to be sent may be lost: send fewer before a leave, or raise broadcastTimeoutMs",
      );
      break;
    case "claim-unproven": {
      const { name, reason } = event;
      logger.warn({ event: "claim-unproven", member: name, reason }, `${name}: ${unprovenTexts[reason]}`);
      break;
    }
    case "acceptance": {
      const { cause } = event;
      if (cause) logger.error({ event: "acceptance", cause }, `no member accepts this node: ${refusalTexts[cause]}`);
      else logger.info({}, "this node is no longer refused");
      break;
    }
    case "key-revoked": {
      const { key, names, isOwn } = event;
      const users = names.length > 0 ? ` of ${names.join(", ")}` : "";
      const text = isOwn
        ? "the authority has revoked this node's key, and the other members refuse it; restart it with a new identity file and a new ticket"
        : `the authority has revoked the key ${key}${users}`;
      logger[isOwn ? "error" : "warn"]({ event: "key-revoked", key, members: names }, text);
      break;
    }
    case "phi-suspect": {
      const { name, phi, silentMs } = event;
      const silence = `no heartbeat for ${Math.round(silentMs)} ms, phi ${phi.toFixed(1)}`;
      logger.info({ event: "phi-suspect", member: name, phi, silentMs }, `phi-suspect: ${name} (${silence})`);
      break;
    }
    default:
  }
}
