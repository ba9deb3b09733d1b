/** Compares the agent's member list with the one before, and keeps the latest changes of statuses. */
import type { MemberRecord } from "../../../rpc/messages/messages.ts";
import type { Status } from "../../status-words.ts";

export interface StatusChange {
  readonly time: Date;
  readonly name: string;
  /** `none`: the member was not in the list. */
  readonly before: Status;
  readonly after: Status;
}

const MAX_CHANGES = 100;

export class MemberWatch {
  members: readonly MemberRecord[] = [];
  /** Newest first. */
  changes: readonly StatusChange[] = [];
  /** Time of the last change of each listed member that has changed. */
  readonly changedAt = new Map<string, Date>();
  #statuses: ReadonlyMap<string, Status> | undefined;

  /** Returns the changes since the last call; none at the first one. */
  update(members: readonly MemberRecord[], time: Date): readonly StatusChange[] {
    const before = this.#statuses;
    const after = new Map(members.map((member) => [member.name, statusOf(member)]));
    this.members = members;
    this.#statuses = after;
    if (before === undefined) return [];
    const names = new Set([...before.keys(), ...after.keys()]);
    const changes = [...names]
      .map((name) => ({ time, name, before: before.get(name) ?? "none", after: after.get(name) ?? "none" }) as const)
      .filter((change) => change.before !== change.after);
    for (const { name, after } of changes) {
      if (after === "none") this.changedAt.delete(name);
      else this.changedAt.set(name, time);
    }
    this.changes = [...changes, ...this.changes].slice(0, MAX_CHANGES);
    return changes;
  }
}

export function statusOf({ status, isSuspect }: MemberRecord): Status {
  return isSuspect && status === "alive" ? "suspect" : (status as Status);
}
