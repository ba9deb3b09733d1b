/** Builds the public view of a member from Serf's member table and the failure detector's. */
import type { MemberView, Swim } from "@hearsay/core";
import { type SerfMembers, statusNames } from "../model/members.ts";
import type { MemberRecordMessage } from "../model/messages.ts";
import { tagsOf } from "../model/tags.ts";
import type { SerfMember } from "../model/types.ts";

export class MemberViews {
  readonly #members: SerfMembers;
  readonly #swim: Pick<Swim, "member">;

  constructor(members: SerfMembers, swim: Pick<Swim, "member">) {
    this.#members = members;
    this.#swim = swim;
  }

  /** @param current the detector's view, if the caller has it */
  of(id: number, current: MemberView | undefined): SerfMember {
    const members = this.#members;
    const name = members.names.nameOf(id);
    const view = current ?? members.gone(id)?.last ?? this.#swim.member(name) ?? placeholder(name);
    return {
      name,
      addr: view.addr,
      port: view.port,
      endpoint: view.endpoint,
      tags: tagsOf(view),
      status: statusNames[members.status(id)],
      state: view.state,
      incarnation: view.incarnation,
      since: members.since(id),
      statusLTime: members.statusLTime(id),
      vsn: view.vsn,
    };
  }

  /** The answer to a `_serf_conflict` query: the member as this node knows it, or null. */
  record(name: string): MemberRecordMessage | null {
    const id = this.#members.find(name);
    if (id < 0) return null;
    const { addr, port, tags, vsn } = this.of(id, undefined);
    return {
      name,
      addr,
      port,
      tags,
      status: this.#members.status(id),
      protocolMin: vsn[0]!,
      protocolMax: vsn[1]!,
      protocolCur: vsn[2]!,
      delegateMin: vsn[3]!,
      delegateMax: vsn[4]!,
      delegateCur: vsn[5]!,
    };
  }
}

/** Placeholder for a live member that the detector does not know, which should not happen. */
function placeholder(name: string): MemberView {
  return {
    name,
    addr: new Uint8Array(4),
    port: 0,
    endpoint: { address: "0.0.0.0", port: 0 },
    meta: Uint8Array.of(0xff, 0x80),
    vsn: new Uint8Array(6),
    incarnation: 0,
    state: "dead",
    since: 0,
  };
}
