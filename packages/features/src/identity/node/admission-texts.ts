/** What the log and the health of a node say about its own admission: why members refuse it, and when its ticket ends. */

import type { RefusalCause } from "@hearsay/mesh/model/types";

const renew = "issue a new ticket with hearsay identity issue, then restart the node with that ticket";

/** The problem and its remedy, by cause. */
export const refusalTexts: Readonly<Record<RefusalCause, string>> = {
  "no-key":
    "this node's claims are not signed; set signedClaims on this node, or add its name to unsignedMembers on the other members",
  "other-key":
    "the node name is registered to a different key; choose another name or, if this node's identity file was lost, run hearsay identity forget on the other members",
  revoked: "the identity key has been revoked; restart this node with a new identity file and a new ticket",
  "not-listed":
    "the node name is not listed; add this node's public key to memberKeys on the other members and restart them (agents: SIGHUP)",
  "no-ticket": "no admission ticket is configured; issue one with hearsay identity issue, and set admissionTicket",
  "ticket-expired": `the admission ticket has expired; ${renew}`,
  "ticket-invalid": `the admission ticket was issued for a different name or key, or by a different authority; ${renew}`,
  "name-taken": "another process is using the same name; give each node a unique name",
};

const DAY_MS = 86_400_000;

/**
 * The warning about a ticket that ends within a week, or has ended.
 * @param leftMs time until its end; Infinity without a ticket
 */
export function ticketWarning(leftMs: number): string | undefined {
  if (leftMs > 7 * DAY_MS) return undefined;
  const hours = Math.floor(leftMs / 3_600_000);
  const when = leftMs < 0 ? "has expired" : hours < 1 ? "expires within an hour" : `expires in ${hours} h`;
  return `this node's admission ticket ${when}: after expiry, the node will be rejected by members that restart or have not seen it before; ${renew}`;
}
