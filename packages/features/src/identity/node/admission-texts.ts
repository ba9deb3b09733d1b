/** What the log and the health of a node say about its own admission: why members refuse it, and when its ticket ends. */

import type { RefusalCause } from "@hearsay/mesh/model/types";

const renew = "issue a new one with hearsay identity issue, and restart the node with it";

/** The problem and its remedy, by cause. */
export const refusalTexts: Readonly<Record<RefusalCause, string>> = {
  "no-key": "it signs no claims; set signedClaims here, or list its name in unsignedMembers of the other members",
  "other-key":
    "its name belongs to another key; choose another name, or see hearsay identity forget if its identity file was lost",
  revoked: "its key is revoked; restart it with a new identity file and a new ticket",
  "not-listed": "its name is not listed; add its public key to memberKeys of the other members",
  "no-ticket": "it has no admission ticket; issue one with hearsay identity issue, and set admissionTicket",
  "ticket-expired": `its admission ticket has expired; ${renew}`,
  "ticket-invalid": `its admission ticket is for another name or key, or from another authority; ${renew}`,
  "name-taken": "another process has its name; give each node a name of its own",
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
  return `the admission ticket of this node ${when}: members that start or meet it after the end refuse it; ${renew}`;
}
