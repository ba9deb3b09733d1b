/**
 * Records the living members, the Lamport times and the seen events of a node in its snapshot. `snapshot/` has the file format.
 */

import { eventHash, type RestoredState, type SerfMember, type SerfStats, type SerfUserEvent } from "@hearsay/serf";
import type { Logger, MemberEventType } from "../api/api.ts";
import type { NodeSettings } from "../api/settings.ts";
import { ConditionLog } from "../log/condition-log.ts";
import { type DataTroubles, rootCause } from "../log/data-troubles.ts";
import type { Platform } from "../platform/platform.ts";
import { openSnapshot, type Snapshot } from "../snapshot/snapshot.ts";
import type { RememberedPool } from "./rejoin.ts";

export class SnapshotRecorder {
  /** The highest Lamport times and the latest events that the earlier run has seen. Undefined if the snapshot has none. */
  readonly restored: RestoredState | undefined;
  readonly #snapshot: Snapshot;
  readonly #conditions: ConditionLog;
  #troubles: DataTroubles | undefined;

  /**
   * Undefined without `snapshotPath`.
   * @throws NodeError SNAPSHOT
   */
  static async open(
    settings: NodeSettings,
    logger: Logger | undefined,
    { disk, scheduler: { time } }: Platform,
  ): Promise<SnapshotRecorder | undefined> {
    const { snapshotPath, rejoinAfterLeave } = settings;
    if (snapshotPath === undefined) return undefined;
    const snapshot = await openSnapshot(snapshotPath, { rejoinAfterLeave, disk, time });
    return new SnapshotRecorder(snapshot, new ConditionLog(logger, () => time.now()));
  }

  private constructor(snapshot: Snapshot, conditions: ConditionLog) {
    const { clocks, seenEvents } = snapshot.restored;
    this.restored = clocks && seenEvents ? { ...clocks, seenEvents } : clocks;
    this.#snapshot = snapshot;
    this.#conditions = conditions;
  }

  /** Begins to report problems, first those that were found when the file was opened. */
  reportTo(troubles: DataTroubles): void {
    this.#troubles = troubles;
    this.#snapshot.onProblem = this.#onProblem;
  }

  /** The members of the last run that had not left. The node contacts them again. */
  poolFor(serf: { member(name: string): unknown; hasLeft(name: string): boolean }): RememberedPool {
    return {
      members: this.#snapshot.restored.members,
      failed: this.#snapshot.restored.failed,
      statusOf: (name) => (serf.member(name) ? "member" : serf.hasLeft(name) ? "gone" : "missing"),
      forget: (name) => this.#snapshot.notAlive(name),
    };
  }

  /** Records a member event, also if it concerns this node. */
  onMember(type: MemberEventType, member: SerfMember): void {
    // An update can change the address. Unchanged data is not written again.
    if (type === "member-join" || type === "member-update") {
      this.#snapshot.alive(member.name, member.endpoint.address, member.port);
    } else if (type === "member-failed") this.#snapshot.failed(member.name);
    else if (type === "member-leave" || type === "member-reap") this.#snapshot.notAlive(member.name);
  }

  /** Called before the event is emitted: if a listener ends the process, the event counts as seen. */
  onUserEvent({ lTime, name, payload }: SerfUserEvent): void {
    this.#snapshot.seenEvent(lTime, eventHash(name, payload));
  }

  /** Called after every drain. Serf's clocks are one above the highest time seen. */
  drained(machine: {
    readonly eventsFrom: number;
    stats(): Pick<SerfStats, "memberTime" | "eventTime" | "queryTime">;
  }): void {
    const { memberTime, eventTime, queryTime } = machine.stats();
    this.#snapshot.clocks({
      memberTime: Math.max(memberTime - 1, 0),
      eventTime: Math.max(eventTime - 1, 0),
      queryTime: Math.max(queryTime - 1, 0),
      eventsFrom: machine.eventsFrom,
    });
  }

  /** Called before this node announces its leave. Resolves when that is written or has failed. */
  leave(): Promise<void> {
    return this.#snapshot.leave().catch(this.#onProblem);
  }

  /** Resolves when everything is written or has failed. */
  close(): Promise<void> {
    return this.#snapshot.close().catch(this.#onProblem);
  }

  /** The node continues without saving. A lasting failure is reported again by each retry. */
  readonly #onProblem = (error: Error): void => {
    this.#conditions.error("snapshot", error.message, { err: error }, `snapshot: ${error.message}`);
    this.#troubles?.report({ code: "snapshot", message: error.message, cause: rootCause(error) });
  };
}
