/** Member events for the agent, which logs each of them, and seldom needs the whole `Member`. Not part of the public API. */

import type { BaseNode, Member, MemberEventType } from "../api/api.ts";
import { keyOfCopies } from "../api/version.ts";

export interface MemberNotice extends Pick<Member, "name" | "address" | "port" | "state"> {
  readonly type: MemberEventType;
  /** Returns the member as it was at the event. The first call builds it. */
  member(): Member;
}

/** A node emits this event before each member event. */
export const noticeEvent = keyOfCopies("member notice");

export function noticeOf(type: MemberEventType, member: Member): MemberNotice {
  const { name, address, port, state } = member;
  return { type, name, address, port, state, member: () => member };
}

/** Calls `listener` for each member event, until the returned function is called. */
export function followMembers(node: BaseNode, listener: (notice: MemberNotice) => void): () => void {
  node.on(noticeEvent as never, listener as never);
  return () => node.off(noticeEvent as never, listener as never);
}
