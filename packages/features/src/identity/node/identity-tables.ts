/** What signed claims add to the tables of a node. */

import type { MeshEvent } from "@hearsay/mesh/model/types";
import { Capability, signingLetters } from "@hearsay/mesh/peers/capabilities";
import type { NodeSettings } from "@hearsay/node/api/settings";
import { normal } from "@hearsay/node/log/drop-text";
import type { NodeNumbers } from "@hearsay/node/metrics/measures";
import type { MetricSpec } from "@hearsay/node/metrics/metric-table";
import type { FeatureTables } from "@hearsay/node/options/feature-tables";
import type { KeysOptions } from "../../state/node/state-api.ts";
import { stateSettings } from "../../state/node/state-options.ts";
import type { IdentityEvent, UnprovenReason } from "../protocol/types.ts";
import { refusalTexts, ticketWarning } from "./admission-texts.ts";
import type { IdentityOptions } from "./identity-api.ts";
import { checkIdentity } from "./identity-file.ts";
import {
  identityOptionNames,
  identitySettings,
  refuseUnusedOptions,
  ticketLeftMs,
  type WithIdentity,
  warnOfReusedName,
} from "./identity-options.ts";

/** The warning about the end of the ticket is repeated at this interval: ms. */
const TICKET_REPEAT_MS = 3_600_000;

/** `ticketLeftMs`: time until the end of the admission ticket; Infinity without one. */
export type IdentityMeasures = { readonly ticketLeftMs: number };

/** Claims about a member that lack a proof, by reason: the problem, and the remedy if there is one. */
const unprovenTexts: Readonly<Record<UnprovenReason, string>> = {
  "no-key":
    "a claim about this member has no signature; set signedClaims on that member, or add its name to unsignedMembers",
  "other-key":
    "a process with a different key is using this name; if the member has lost its identity file, release the name with hearsay identity forget",
  revoked: "the member's key has been revoked; stop that process, or give it a new identity file and a new ticket",
  "not-listed": "the member's name is not listed, and listedMembersOnly is set; add its public key to memberKeys",
  "no-ticket":
    "the member has no admission ticket; issue one with hearsay identity issue, and set admissionTicket on that member",
  "ticket-expired":
    "the member's admission ticket has expired according to this node's clock; issue a new one with hearsay identity issue",
  "ticket-invalid":
    "the member's admission ticket was issued for a different name or key, or by a different authority; issue a new one",
  "no-answer":
    'the member did not confirm a claim about itself within 5 s; either it is down or unreachable, or the claim is false. signedClaims: "enforce" needs UDP between all members',
  denied: "the member denied a false claim that another member made about it",
};

export const identityTables: FeatureTables = {
  options: identityOptionNames,
  settings(options: IdentityOptions & KeysOptions, { protocol }) {
    // The state comes later in the list, because it needs this feature's signatures.
    const signedClaims = identitySettings(options, stateSettings(options, protocol) !== undefined);
    return { signedClaims, isSigning: signedClaims !== undefined, isForceLeaveLocal: signedClaims?.mode === "enforce" };
  },
  letters({ signedClaims }: NodeSettings & WithIdentity) {
    if (signedClaims === undefined) return "";
    return signingLetters + (signedClaims.trust.authority === undefined ? "" : Capability.revocations);
  },
  checkTogether: refuseUnusedOptions,
  warnOfReusedName,
  files: ({ signedClaims }: NodeSettings & WithIdentity) => [
    { option: "identityFile", path: signedClaims?.file, check: (path) => checkIdentity(path) },
  ],
  review({ signedClaims }: NodeSettings & WithIdentity, wallMs, conditions) {
    const leftMs = ticketLeftMs(signedClaims, wallMs);
    const warning = ticketWarning(leftMs);
    if (warning) conditions.warn("ticket", leftMs < 0 ? "expired" : "", { leftMs }, warning);
    // Also just after the end.
    return Math.min(TICKET_REPEAT_MS, leftMs < 0 ? TICKET_REPEAT_MS : leftMs + 1);
  },
  measures: { ticketLeftMs: Number.POSITIVE_INFINITY },
  metrics: (): MetricSpec<NodeNumbers<IdentityMeasures>>[] => [
    {
      name: "hearsay_ticket_remaining_seconds",
      type: "gauge",
      help: "Time until this node's admission ticket expires; negative afterwards. Absent if it has no ticket.",
      read: ({ measures: { ticketLeftMs } }) => (Number.isFinite(ticketLeftMs) ? ticketLeftMs / 1000 : undefined),
    },
  ],
  metricsAfter: "hearsay_members",
  health(measures: IdentityMeasures) {
    const message = ticketWarning(measures.ticketLeftMs);
    return message ? [{ code: "ticket", severity: "warning", message }] : [];
  },
  dropTexts: {
    // The log has a line of its own for each of the first nine.
    "claims: no-key": normal("the claim is about a member that has no key"),
    "claims: other-key": normal("a process is using a member's name with a different key"),
    "claims: revoked": normal("a process is using a revoked key"),
    "claims: not-listed": normal("a process is using a name that is not listed"),
    "claims: no-ticket": normal("a process has no admission ticket"),
    "claims: ticket-expired": normal("a process has an expired admission ticket"),
    "claims: ticket-invalid": normal(
      "a process presented a ticket issued for a different name or key, or by a different authority",
    ),
    "claims: no-answer": normal("a member did not confirm a claim about itself"),
    "claims: denied": normal("a member denied a claim about itself"),
    "claims: invalid": { cause: "a claim has an invalid signature and may be forged" },
    "claims: surplus": { cause: "incoming signed claims exceed this node's verification rate limit" },
    "claims: data-unsigned": normal("a member's keys or counts arrived unsigned; signed copies will follow"),
    "claims: data-invalid": { cause: "a member's keys or counts have an invalid signature and may be forged" },
    "claims: data-surplus": { cause: "incoming signed keys and counts exceed this node's verification rate limit" },
  },
  log(event: MeshEvent | IdentityEvent, { logger, conditions }) {
    switch (event.type) {
      case "refused": {
        const { by, reason } = event;
        conditions.warn(
          "refused",
          reason,
          { member: by, reason },
          `${JSON.stringify(by)} is rejecting this node: ${refusalTexts[reason]}`,
        );
        break;
      }
      case "members-missing":
        conditions.warn(
          "members-missing",
          "",
          {},
          "timed out waiting for the member list or members' identity proofs, so this node may route keys to the wrong owners; check UDP and TCP connectivity to the other members",
        );
        break;
      case "claim-unproven": {
        const { name, reason } = event;
        logger?.warn({ event: "claim-unproven", member: name, reason }, `${name}: ${unprovenTexts[reason]}`);
        break;
      }
      case "acceptance": {
        const { cause } = event;
        if (cause)
          logger?.error({ event: "acceptance", cause }, `no member has accepted this node: ${refusalTexts[cause]}`);
        else logger?.info({}, "this node is no longer refused");
        break;
      }
      case "key-revoked": {
        const { key, names, isOwn } = event;
        const users = names.length > 0 ? ` of ${names.join(", ")}` : "";
        const text = isOwn
          ? "the authority has revoked this node's key, so the other members are rejecting this node; restart it with a new identity file and a new ticket"
          : `the authority has revoked the key ${key}${users}`;
        logger?.[isOwn ? "error" : "warn"]({ event: "key-revoked", key, members: names }, text);
        break;
      }
      default:
    }
  },
};
