/** The living members that may hold keys of a ring, with their terms. All reads are as of the last `update`. */

import crypto from "node:crypto";
import type { Member } from "@hearsay/node/api/api";
import { MemberIndex, type MemberSource } from "@hearsay/node/members/member-index";
import { markOf, Stage } from "../protocol/drain-tag.ts";

/** The term in which a member may hold keys of a ring. Undefined: the member holds none. */
export function holdingTerm(member: Member | undefined, ring: string): string | undefined {
  const mark = member && markOf(member.reservedTags, ring);
  return mark?.stage === Stage.out ? undefined : mark?.term;
}

export class Holders {
  readonly #index: MemberIndex<Member, string>;
  #digest: string | undefined;

  constructor(living: MemberSource<Member>, ring: string) {
    this.#index = new MemberIndex(living, (member) => holdingTerm(member, ring));
  }

  /** By name. */
  get terms(): ReadonlyMap<string, string> {
    return this.#index.values;
  }

  /** A hash of all names and terms. */
  digest(): string {
    if (this.#digest === undefined) {
      const entries = Array.from(this.terms, ([name, term]) => name + term).sort();
      this.#digest = crypto.hash("sha256", entries.join(), "base64url").slice(0, 12);
    }
    return this.#digest;
  }

  /** Catches up with the member list. */
  update(): void {
    if (this.#index.update().length > 0) this.#digest = undefined;
  }
}
