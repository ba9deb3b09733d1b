/** The whole member list in name order. A read decodes only the members that have changed since the last one. */

import type { Member } from "../api/api.ts";
import type { MemberSource } from "../members/member-index.ts";
import { Selection } from "./selection.ts";

export class KnownMembers {
  readonly #source: MemberSource<Member>;
  readonly #self: string;
  /** Weak, so that a rare read costs no lasting memory. */
  #cache: WeakRef<Selection<Member>> | undefined;
  #ownSinceMs: number | undefined;

  constructor(self: string, source: MemberSource<Member>) {
    this.#source = source;
    this.#self = self;
  }

  /** Returns new objects. */
  read(): Member[] {
    // A step of the wall clock moves `since` of all members, and is no change in the log.
    const ownSinceMs = this.#source.member(this.#self)?.since.getTime();
    let selection = ownSinceMs === this.#ownSinceMs ? this.#cache?.deref() : undefined;
    if (!selection) {
      selection = new Selection(this.#source, () => true, ["alive", "leaving", "left", "failed"]);
      this.#cache = new WeakRef(selection);
      this.#ownSinceMs = ownSinceMs;
    }
    selection.update();
    return selection.members.map(copyOf);
  }
}

function copyOf(member: Member): Member {
  const { tags, reservedTags, since } = member;
  const parts = { tags: { ...tags }, reservedTags: { ...reservedTags }, since: new Date(since.getTime()) };
  // Features add properties, which is slow for the result of a spread.
  return Object.assign({}, member, parts);
}
