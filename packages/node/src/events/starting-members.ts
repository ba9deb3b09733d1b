/**
 * Delays the event `member-join` of a starting member until that member serves. A list that reads `alive()` at each join, leave and
 * failure would otherwise miss the newcomer.
 */

import { isStarting } from "@hearsay/mesh/peers/capabilities";
import type { SerfMember } from "@hearsay/serf";
import type { MemberEventType } from "../api/api.ts";

type Report = (type: MemberEventType, member: SerfMember) => void;

export class StartingMembers {
  readonly #report: Report;
  /** The members whose join the program has not received yet, each as it joined or was last updated. */
  readonly #newcomers = new Map<string, SerfMember>();
  /** The members that have begun a new start while the program knew them as alive. */
  readonly #restarting = new Set<string>();

  constructor(report: Report) {
    this.#report = report;
  }

  get hasAny(): boolean {
    return this.#newcomers.size + this.#restarting.size > 0;
  }

  /** Reports an event of another member now, later or never. */
  onEvent(type: MemberEventType, member: SerfMember): void {
    const { name } = member;
    const newcomer = this.#newcomers.get(name);
    if (type === "member-suspect" || type === "member-refuted") {
      if (!newcomer) this.#report(type, member);
    } else if (type !== "member-join" && type !== "member-update") {
      this.#forget(name);
      // Programs pair each departure with a join.
      if (newcomer) this.#report("member-join", newcomer);
      this.#report(type, member);
    } else if (!isStarting(member.tags)) this.#onServing(type, member);
    else if (type === "member-join" || newcomer) this.#newcomers.set(name, member);
    else {
      this.#restarting.add(name);
      this.#report(type, member);
    }
  }

  #onServing(type: "member-join" | "member-update", member: SerfMember): void {
    const isNew = this.#newcomers.has(member.name);
    const hasRestarted = this.#restarting.has(member.name);
    this.#forget(member.name);
    if (type === "member-update" && !isNew) this.#report("member-update", member);
    if (type === "member-join" || isNew || hasRestarted) this.#report("member-join", member);
  }

  #forget(name: string): void {
    this.#newcomers.delete(name);
    this.#restarting.delete(name);
  }
}
