/** Member record, with its forms for events (`viewOf`) and for gossip (`aliveOf`). */

import type { Endpoint } from "./endpoint.ts";
import {
  type Alive,
  type Dead,
  MemberState,
  type MemberStateName,
  MessageType,
  memberStateNames,
  type PushPullNode,
} from "./messages.ts";
import { processIdIn } from "./process-id.ts";

/** A member as this node sees it. Immutable: a change replaces the record, so that lists and packets may keep it. */
export interface Member {
  readonly name: string;
  readonly incarnation: number;
  readonly state: MemberState;
  /** 4 or 16 bytes, stored and passed on as received. Compare with `sameAddress`. */
  readonly addr: Uint8Array;
  readonly port: number;
  /** Destination of packets to this member. */
  readonly endpoint: Endpoint;
  readonly meta: Uint8Array;
  /**
   * Six version bytes: lowest, highest and current version of memberlist's protocol, then of the layer above. Zeros if unknown.
   * The id of the member's process may follow (`process-id.ts`).
   */
  readonly vsn: Uint8Array;
  /** Time of the last state change: ms. */
  readonly since: number;
}

/** Snapshot of a member as this node sees it. The bytes are shared and must not be changed. */
export interface MemberView extends Omit<Member, "state"> {
  readonly state: MemberStateName;
}

export function isDeadOrLeft({ state }: Member): boolean {
  return state === MemberState.dead || state === MemberState.left;
}

export function viewOf(member: Member): MemberView {
  return { ...member, state: memberStateNames[member.state] };
}

/** The dead message about this member. If `from` is the member itself, it is the leave of its process. */
export function deadOf({ name, incarnation, vsn }: Member, from = name): Dead {
  const processId = from === name ? processIdIn(vsn) : undefined;
  return { type: MessageType.dead, incarnation, node: name, from, processId };
}

/** The alive message about this member. */
export function aliveOf({ name, incarnation, addr, port, meta, vsn }: Member | PushPullNode): Alive {
  return { type: MessageType.alive, incarnation, node: name, addr, port, meta, vsn };
}
