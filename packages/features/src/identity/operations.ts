/** The operations for the keys of signed claims. */

import { type Context, type OperationTable, operation } from "@hearsay/agent/operations/operation";
import { Refusal } from "@hearsay/agent/operations/refusal";
import * as s from "@hearsay/agent/operations/shape";
import type { IdentityApi } from "./node/identity-api.ts";

const ticketUntil = s.optional(s.time("End of the validity of the admission ticket, in ISO 8601."), 0);

const memberKey = s.struct({
  name: s.text(),
  publicKey: s.text(),
  source: s.choice(
    ["listed", "ticket", "first-use"],
    "Why the name has this key: it is in `member_keys`, the member has shown a ticket, or this key was the first to use it.",
    () => "first-use",
  ),
  ticketUntil,
});

export const IDENTITY_OPERATIONS = {
  statuses: { TOO_MANY_KEYS: 507 },
  operations: {
    show: operation({
      output: s.struct({
        name: s.text(),
        publicKey: s.text(),
        start: s.whole("Number of this start. Each start with the same key has a higher number."),
        signedClaims: s.choice(["observe", "enforce"], undefined, () => "observe"),
        ticketUntil,
        authorityKey: s.optional(s.text("Public key of the authority that admits members."), ""),
        revokedKeys: s.list(s.text(), "Keys that the authority has revoked, and those in `revoked_keys`."),
        members: s.list(memberKey, "The keys of the other members, in name order."),
      }),
      rpc: { command: "identity-show" },
      http: { route: "GET /v1/identity", summary: "The public keys that the agent knows for verifying signed claims." },
      run: ({ node, signal }: Context<IdentityApi>) => node.identity.show({ signal }),
    }),
    revoke: operation({
      input: { revocation: s.text("The text that `hearsay identity revoke -print` prints.") },
      rpc: { command: "identity-revoke" },
      http: { route: "POST /v1/identity/revocations", summary: "Permanently revokes a signing key on all members." },
      run: ({ node, log }: Context<IdentityApi>, { revocation }) =>
        node.identity.revoke(revocation).catch((error: NodeJS.ErrnoException) => {
          if (error.code !== "IDENTITY_FILE") throw error;
          // The message has a path of the agent's disk, which HTTP does not show.
          log.warn({}, `a revocation could not be saved: ${error.message}`);
          throw new Refusal(
            500,
            "IDENTITY_FILE",
            "the agent could not save the revocation; see its log for details",
            error.message,
          );
        }),
    }),
    forget: operation({
      input: { name: s.text() },
      rpc: { command: "identity-forget" },
      http: {
        route: "DELETE /v1/identity/members/{name}",
        summary: "Lets a departed member's name be used with a new key. Affects only this agent.",
      },
      run: ({ node }: Context<IdentityApi>, { name }) => node.identity.forget(name),
    }),
  },
} satisfies OperationTable;
