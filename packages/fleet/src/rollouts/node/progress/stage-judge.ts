/**
 * Decides when the stage of a roll-out ends, and writes the next mark. Members that take part do this, and gateways for their devices.
 * All of them decide by the same rules and take turns at writing, so no node coordinates a roll-out.
 */

import type { Logger } from "@hearsay/node/api/api";
import type { MemberStage } from "../../protocol/departures.ts";
import type { Findings } from "../../protocol/findings.ts";
import { GateWatch, judge, type StageCount, type Verdict } from "../../protocol/gate.ts";
import { type Participant, targetOf } from "../../protocol/member.ts";
import { applyTimeoutOf, type Marks, type Plan } from "../../protocol/plan.ts";
import { judgeRoster, type Tally } from "../../protocol/roster-verdict.ts";
import { shareOf } from "../../protocol/share.ts";
import { cutoffOver } from "../../protocol/stage.ts";
import { hasStopped, type Records } from "../model/records.ts";
import { DepartureWatch } from "./departure-watch.ts";
import { countsOf, hasDevices, stageRosterOf } from "./gateway-counts.ts";
import { allFindings } from "./status.ts";

/** Each judge waits this long for the one before it to write a mark: ms. With lower values, several judges write the same mark. */
const TURN_MS = 2000;
/** Most judges that one waits for. Those before it may be unable to decide. */
const MOST_TURNS = 10;
/** Time after the limit of `apply` until a member that reports neither the version nor an error counts as unhealthy: ms. Lower values blame a slow restart. */
const STUCK_MS = 60_000;
/** Judges that write the turnover of a stage. More than one, because the first may not have the plan yet. */
const WRITERS = 3;

export interface JudgeContext {
  readonly self: string;
  readonly records: Records;
  readonly logger: Logger | undefined;
  /** The mean of an aggregate. Undefined while this node has no result of it. */
  readonly meanOf: (aggregate: string) => number | undefined;
}

export class StageJudge {
  readonly #name: string;
  readonly #context: JudgeContext;
  /** `since`: when the gate first demanded the present action. */
  #gate: { readonly stage: string; readonly watch: GateWatch; verdict: Verdict; since: number } | undefined;
  #departures: { readonly stage: string; readonly watch: DepartureWatch } | undefined;
  /** Since when each member of the stage has been without the version. */
  #waiting = new Map<string, number>();
  /** Whether the last write of a mark has failed. */
  isRefused = false;
  /** Number of members that take part, at the last look. */
  participants = 0;

  constructor(name: string, context: JudgeContext) {
    this.#name = name;
    this.#context = context;
  }

  /** Forgets how long the stage has been healthy. To be called while the roll-out does not run. */
  reset(): void {
    this.#gate = undefined;
    this.#waiting.clear();
  }

  /** Called by members that take part. A deploy during a pause explains the departure of canaries. */
  lookDuringPause(plan: Plan, marks: Marks, now: number): void {
    this.#countMembers(plan, marks, now, this.#context.records.participants(this.#name));
  }

  /** Counts the members of the stage. */
  #countMembers(plan: Plan, marks: Marks, now: number, participants: readonly Participant[]): MemberStage {
    const stage = `${plan.id}/${marks.stage}`;
    if (this.#departures?.stage !== stage)
      this.#departures = { stage, watch: new DepartureWatch(this.#name, this.#context.records) };
    const { watch } = this.#departures;
    const members = watch.look(plan, marks, participants, now);
    const writers = participants.filter((one) => one.isReachable).map(({ name }) => name);
    if (this.#turn(stage, writers) < WRITERS) watch.share(plan, marks);
    return members;
  }

  /** Looks at all reports of a running roll-out. */
  look(plan: Plan, marks: Marks, now: number): void {
    const { records } = this.#context;
    const stage = `${plan.id}/${marks.stage}`;
    const withDevices = hasDevices(records, this.#name, plan);
    if (this.#gate?.stage !== `${stage}/${withDevices}`) {
      // The roster sees to the fewest devices of a stage.
      const watch = new GateWatch(withDevices ? { ...plan.gate, atLeast: 1 } : plan.gate);
      this.#gate = { stage: `${stage}/${withDevices}`, watch, verdict: "wait", since: now };
      this.#waiting.clear();
    }
    const gate = this.#gate;
    const participants = records.participants(this.#name);
    this.participants = participants.length;
    const gateways = records.gateways().filter(({ isReachable, count }) => isReachable && count.rollouts[this.#name]);
    const members = this.#countMembers(plan, marks, now, participants);
    const isUncounted = gateways.some(({ count }) => count.rollouts[this.#name]!.rollout?.id !== plan.id);
    if (isUncounted || (withDevices && !records.reachesMost())) return;
    const stuck = this.#stuck(plan, marks, participants, now);
    const count = { ...members, pending: members.pending - stuck.size, unhealthy: members.unhealthy + stuck.size };
    const { aggregate } = plan.gate;
    const mean = aggregate && this.#context.meanOf(aggregate.name);
    const lacksMean = aggregate !== undefined && mean === undefined && marks.stage >= 0;
    const isExceeded = aggregate !== undefined && Number(mean) > aggregate.most;
    const devices = withDevices ? judgeRoster(stageRosterOf(records, this.#name, plan, marks)) : undefined;
    const isFirst = marks.stage < 0 && (withDevices || judge(plan.gate, count) === "small");
    const observed = isFirst ? "widen" : gate.watch.observe(besideDevices(count, devices), now, isExceeded, lacksMean);
    let verdict = observed;
    if (devices && !isFirst && observed !== "fail") {
      // A deploy of the gateways resets their watches, so only members that take part need the whole time of the watch.
      const isGood = observed === "pass" || (participants.length === 0 && gate.watch.isUnblemished);
      verdict = devices.verdict === "pass" && !isGood ? "wait" : devices.verdict;
    }
    if (verdict !== gate.verdict) Object.assign(gate, { verdict, since: now });
    const judges = [...participants.filter((one) => one.isReachable), ...gateways].map(({ name }) => name);
    if (verdict === "wait" || now - gate.since < TURN_MS * this.#turn(stage, new Set(judges))) return;
    const reason = isExceeded
      ? `the mean of ${aggregate.name} was ${Number(mean).toPrecision(3)} in stage ${marks.stage + 1}`
      : failuresOf(marks, count, observed === "fail" ? undefined : devices);
    if (verdict === "fail")
      void records.noteCauses(this.#name, plan, withStuck(allFindings(records, this.#name, plan, marks), stuck));
    const next = verdict === "pass" ? marks.stage + 1 : Math.max(marks.stage, 0);
    const written =
      verdict === "fail" ? records.mark(this.#name, plan, "back", reason) : this.#begin(next, plan, marks);
    this.isRefused = false;
    written.catch((error: unknown) => {
      if (hasStopped(error)) return;
      this.isRefused = true;
      const fields = { err: error, rollout: this.#name };
      this.#context.logger?.warn(fields, `roll-out of ${this.#name}: failed to record the next step: ${error}`);
    });
  }

  /** The pending members of the stage whose time limit has passed: they miss the plan, or wait for its file without a limit. */
  #stuck(plan: Plan, { cutoff }: Marks, participants: readonly Participant[], now: number): ReadonlySet<string> {
    const waiting = participants.filter(({ name, isReachable, report }) => {
      const isPending =
        targetOf(report) !== plan.version || (report.health === "applying" && report.version !== plan.version);
      return isReachable && isPending && shareOf(plan.id, name) < cutoff;
    });
    this.#waiting = new Map(waiting.map(({ name }) => [name, this.#waiting.get(name) ?? now]));
    const limitMs = applyTimeoutOf(plan) + STUCK_MS;
    return new Set([...this.#waiting].flatMap(([name, since]) => (now - since > limitMs ? name : [])));
  }

  /** Number of reachable judges that write the next mark before this one. */
  #turn(stage: string, judges: Iterable<string>): number {
    const own = shareOf(stage, this.#context.self);
    const before = Array.from(judges).filter((name) => shareOf(stage, name) < own);
    return Math.min(before.length, MOST_TURNS);
  }

  /** Begins or widens a stage, or completes the roll-out after its last stage. */
  #begin(stage: number, plan: Plan, marks: Marks): Promise<void> {
    const { records } = this.#context;
    const share = plan.stages[stage];
    if (share === undefined) return records.mark(this.#name, plan, "complete", true);
    const members = records.participants(this.#name).filter((one) => one.isReachable);
    const positions = members.map(({ name }) => shareOf(plan.id, name));
    const cutoff = cutoffOver(positions, countsOf(records, this.#name), share, plan.gate, marks.cutoff);
    return records.mark(this.#name, plan, `stage-${stage}`, cutoff);
  }
}

/** The members' count in a roll-out with devices. If the stage has no member, its devices stand in for a healthy one. */
function besideDevices(count: StageCount, devices: Tally | undefined): StageCount {
  if (!devices) return count;
  const others = count.others + devices.heard.length + devices.others;
  const hasMembers = count.healthy + count.unhealthy + count.pending + count.lost > 0;
  return hasMembers ? { ...count, others } : { ...count, others, healthy: 1, away: 0 };
}

/** The reason for a rollback. @param devices undefined: the members have failed */
function failuresOf({ stage }: Marks, members: MemberStage, devices: Tally | undefined): string {
  if (devices) {
    const { heard, lost } = devices;
    const failed = lost.length + heard.filter(({ state }) => state === "unhealthy").length;
    return `${failed} of ${heard.length + lost.length} devices in stage ${stage + 1} are unhealthy`;
  }
  const { healthy, unhealthy, pending, lost, left } = members;
  const andLeft = left > 0 ? `; ${left} of them left the pool after getting the version` : "";
  return `${unhealthy + lost} of ${unhealthy + lost + healthy + pending} members in stage ${stage + 1} are unhealthy${andLeft}`;
}

function withStuck({ count, first }: Findings, stuck: ReadonlySet<string>): Findings {
  return {
    count,
    first: first.map((one) => (!one.isDevice && stuck.has(one.name) ? { ...one, state: "stuck" } : one)),
  };
}
