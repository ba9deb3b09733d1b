/** The events that an agent passes to its event handlers and RPC streams: the same set as in Serf's agent. */
import type { IncomingQuery, Member, UserEvent } from "@hearsay/node";

export type MemberEventKind = "member-join" | "member-leave" | "member-failed" | "member-update" | "member-reap";

export type AgentEvent =
  /** Events of several members may be coalesced into one. */
  | { readonly kind: MemberEventKind; readonly members: readonly Member[] }
  | { readonly kind: "user"; readonly event: UserEvent }
  | { readonly kind: "query"; readonly query: IncomingQuery };
