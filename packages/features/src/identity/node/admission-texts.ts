/** What the log and the health of a node say about its own admission: why members refuse it, and when its ticket ends. */

import type { RefusalCause } from "@hearsay/mesh/model/types";

const renew = "issue a new one with hearsay identity issue, and restart the node with it";

/** The problem and its remedy, by cause. */
export const refusalTexts: Readonly<Record<RefusalCause, string>> = {
  "no-key":
    "its claims are not signed; set signedClaims on this node, or add its name to unsignedMembers on the other members",
  "other-key":
    "its name belongs to another key; choose another name, or, if its identity file was lost, run hearsay identity forget on the other members",
  revoked: "its key is revoked; restart it with a new identity file and a new ticket",
  "not-listed": "its name is not listed; add its public key to memberKeys on the other members",
  "no-ticket": "it has no admission ticket; issue one with hearsay identity issue, and set admissionTicket",
  "ticket-expired": `its admission ticket has expired; ${renew}`,
  "ticket-invalid": `its admission ticket is for another name or key, or from another authority; ${renew}`,
  "name-taken": "another process has its name; give each node a unique name",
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
  return `the admission ticket of this node ${when}: members that start or first see this node after the expiry will refuse it; ${renew}`;
}
