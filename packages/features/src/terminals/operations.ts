/** The operation behind `hearsay status`. */

import { type Context, type OperationTable, operation } from "@hearsay/agent/operations/operation";
import * as s from "@hearsay/agent/operations/shape";
import { keyOfCopies } from "@hearsay/node/api/version";

/** The node's method that returns its `GossipPort`. */
export const gossipPortMethod = keyOfCopies("gossipPort");

const report = s.struct({
  name: s.text(),
  address: s.text(),
  /** `replaced`: failed, but another member has joined in its place. */
  status: s.choice(["alive", "starting", "leaving", "suspect", "failed", "replaced"]),
  /** Why the member is silent, is suspected or has failed. */
  cause: s.optional(s.text()),
  /** The evidence for a suspicion or failure, as in `why`. */
  summary: s.optional(s.text()),
  version: s.optional(s.text()),
  /** The member's own verdict, or why there is none. Another release can have further words for a member that it does not ask. */
  health: s.choice(
    ["ready", "not ready", "not live", "no answer", "not asked", "commands off", "serf"],
    undefined,
    () => "not asked",
  ),
  reasons: s.list(s.struct({ code: s.text(), severity: s.text(), message: s.text() })),
});
export type MemberReport = s.ReadOf<typeof report>;

export const TERMINAL_OPERATIONS = {
  operations: {
    status: operation({
      output: s.list(report),
      // Each 64 silent members can take 3 s.
      rpc: { command: "status", field: "Members", limitMs: 120_000 },
      run: ({ node }: Context<object>): Promise<MemberReport[]> => Reflect.get(node, gossipPortMethod)().status(),
    }),
  },
} satisfies OperationTable;
