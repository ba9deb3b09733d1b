/** Records of members, for tests of what reads or prints them. */
import { noticeEvent, noticeOf } from "@hearsay/node/events/member-notice";
import type { Coordinate, HearsayNode, Member, MemberEventType } from "hearsay";

export function memberRecord(name: string, fields: Partial<Member> = {}): Member {
  return {
    name,
    address: "127.0.0.1",
    port: 7946,
    tags: {},
    reservedTags: {},
    capabilities: "",
    status: "alive",
    state: "alive",
    incarnation: 1,
    since: new Date(0),
    protocolMin: 1,
    protocolMax: 5,
    protocolCur: 2,
    delegateMin: 2,
    delegateMax: 5,
    delegateCur: 5,
    ...fields,
  };
}

/** Lets a node emit a member event that has not happened in its pool. */
export function emitMember(node: HearsayNode, type: MemberEventType, member: Member): void {
  node.emit(noticeEvent as never, ...([noticeOf(type, member)] as never));
  node.emit(type, member);
}

/** Lets a node list these members, which a pool cannot hold: very many, very large ones, or ones in a passing state. */
export function showMembers(node: HearsayNode, members: readonly Member[]): void {
  node.members = () => [...members];
  node.member = (name) => members.find((member) => member.name === name);
}

/** Lets a node list its members with other values in some fields. */
export function changeMembers(node: HearsayNode, changes: Readonly<Record<string, Partial<Member>>>): void {
  const { members, member } = node;
  const changed = (found: Member): Member => ({ ...found, ...changes[found.name] });
  node.members = () => members.call(node).map(changed);
  node.member = (name) => {
    const found = member.call(node, name);
    return found && changed(found);
  };
}

/** Replaces the coordinates that a node has measured. */
export function showCoordinates(node: HearsayNode, coordinates: Readonly<Record<string, Coordinate>>): void {
  node.coordinate = (name = node.name) => coordinates[name];
}
