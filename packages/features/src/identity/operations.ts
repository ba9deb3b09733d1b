/** The operations for the keys of signed claims. */
import { type Context, type OperationTable, operation } from "@hearsay/agent/operations/operation";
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
        start: s.whole("Number of this start. It is higher than those of all earlier starts with the same key."),
        signedClaims: s.choice(["observe", "enforce"], undefined, () => "observe"),
        ticketUntil,
        authorityKey: s.optional(s.text("Public key of the authority that admits members."), ""),
        revokedKeys: s.list(s.text(), "Keys that the authority has revoked, and those in `revoked_keys`."),
        members: s.list(memberKey, "The keys of the other members, in name order."),
      }),
      rpc: { command: "identity-show" },
      run: ({ node, signal }: Context<IdentityApi>) => node.identity.show({ signal }),
    }),
    revoke: operation({
      input: { revocation: s.text("The text that `hearsay identity revoke -print` prints.") },
      rpc: { command: "identity-revoke" },
      run: ({ node }: Context<IdentityApi>, { revocation }) => node.identity.revoke(revocation),
    }),
    forget: operation({
      input: { name: s.text() },
      rpc: { command: "identity-forget" },
      run: ({ node }: Context<IdentityApi>, { name }) => node.identity.forget(name),
    }),
  },
} satisfies OperationTable;
