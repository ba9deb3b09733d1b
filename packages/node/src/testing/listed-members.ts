/** A member list for tests of its readers. It counts the members that they read. */

import type { Member } from "../api/api.ts";
import { ChangeLog } from "../members/change-log.ts";
import type { Listed, MemberSource } from "../members/member-index.ts";
import { ZoneCounts } from "../metrics/zone-counts.ts";

export class ListedMembers<M extends Listed> implements MemberSource<M> {
  readonly changes = new ChangeLog();
  reads = 0;
  readonly #byName = new Map<string, M>();

  constructor(members: readonly M[] = []) {
    for (const member of members) this.set(member);
  }

  set(member: M): void {
    this.#byName.set(member.name, member);
    this.changes.add(member.name);
  }

  delete(name: string): void {
    this.#byName.delete(name);
    this.changes.add(name);
  }

  members(): M[] {
    return Array.from(this.#byName.keys(), (name) => this.member(name)!);
  }

  member(name: string): M | undefined {
    this.reads++;
    const member = this.#byName.get(name);
    return member && { ...member };
  }
}

export function zoneCounts(members: readonly Pick<Member, "status" | "tags">[]) {
  return new ZoneCounts(new ListedMembers(members.map((member, i) => ({ ...member, name: `m${i}` })))).read();
}
