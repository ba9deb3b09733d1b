/** Follows the members that leave during one stage, for a judge. `../../protocol/departures.ts` has the rule. */

import { countMembers, type MemberStage, type Turnover } from "../../protocol/departures.ts";
import { smallMs } from "../../protocol/gate.ts";
import { type Participant, targetOf } from "../../protocol/member.ts";
import type { Marks, Plan } from "../../protocol/plan.ts";
import type { Records } from "../model/records.ts";

export class DepartureWatch {
  readonly #name: string;
  readonly #records: Records;
  #turnover: Turnover | undefined;
  /** The members without the new version at the last look. */
  #others: readonly string[] = [];
  /** Since when each departed canary has been missing. */
  #missing = new Map<string, number>();

  constructor(name: string, records: Records) {
    this.#name = name;
    this.#records = records;
  }

  /** Counts the members of the stage. Lost canaries count as unhealthy, or as pending while they may be restarting. */
  look(plan: Plan, marks: Marks, participants: readonly Participant[], now: number): MemberStage {
    const departed = this.#records.departed(this.#name, plan, participants);
    this.#missing = new Map(departed.map((id) => [id, this.#missing.get(id) ?? now]));
    const present = new Set(participants.map(({ name }) => name));
    const seen = (this.#turnover?.othersLeft ?? 0) + this.#others.filter((name) => !present.has(name)).length;
    this.#others = participants.filter(({ report }) => targetOf(report) !== plan.version).map(({ name }) => name);
    const first = { stage: marks.stage, members: participants.length, departed: departed.length, othersLeft: 0 };
    const known = this.#records.turnover(this.#name, plan, marks) ?? this.#turnover ?? first;
    this.#turnover = { ...known, othersLeft: Math.max(known.othersLeft, seen) };

    const count = countMembers(plan, marks, participants, departed.length, this.#turnover);
    const recent = [...this.#missing.values()].filter((since) => now - since < smallMs).length;
    const restarting = Math.min(recent, count.left);
    const left = count.left - restarting;
    return { ...count, pending: count.pending + restarting, unhealthy: count.unhealthy + left, left };
  }

  /** Writes the turnover if the pool's record lags behind. After an error, such as a full map, the next look tries again. */
  share(plan: Plan, marks: Marks): void {
    const turnover = this.#turnover;
    if (!turnover || turnover.members === 0 || marks.stage < 0) return;
    if (this.#records.turnover(this.#name, plan, marks)?.othersLeft === turnover.othersLeft) return;
    this.#records.mark(this.#name, plan, "turnover", turnover).catch(() => {});
  }
}
