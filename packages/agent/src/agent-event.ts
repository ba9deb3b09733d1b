/** The events that an agent passes to its event handlers and RPC streams: the same set as in Serf's agent. */

import type { Member } from "@hearsay/node/api/api";
import type { IncomingQuery, UserEvent } from "@hearsay/node/api/serf-api";

export const MEMBER_KINDS = ["member-join", "member-leave", "member-failed", "member-update", "member-reap"] as const;
export type MemberEventKind = (typeof MEMBER_KINDS)[number];

/** Events of several members may be coalesced into one. */
export interface MemberBatch {
  readonly kind: MemberEventKind;
  readonly members: readonly Member[];
}

export type AgentEvent =
  | MemberBatch
  | { readonly kind: "user"; readonly event: UserEvent }
  | { readonly kind: "query"; readonly query: IncomingQuery };
