/**
 * Decides when the stage of a roll-out ends, and writes the next mark. Members that take part do this, and gateways for their devices.
 * All of them decide by the same rules and take turns at writing, so no node coordinates a roll-out.
 */

import type { Logger } from "@hearsay/node/api/api";
import {
  addCounts,
  countDevices,
  type DeviceCount,
  type RolloutCount,
  type Unaccounted,
  usuallySilent,
} from "../../protocol/device-count.ts";
import type { Findings } from "../../protocol/findings.ts";
import { GateWatch, judge, type StageCount, type Verdict } from "../../protocol/gate.ts";
import { compacted } from "../../protocol/installations.ts";
import { countStage, type Participant, targetOf } from "../../protocol/member.ts";
import { applyTimeoutOf, type Marks, type Plan } from "../../protocol/plan.ts";
import { shareOf } from "../../protocol/share.ts";
import { cutoffOver } from "../../protocol/stage.ts";
import { judgeWakeUps, type WakeUps } from "../../protocol/wake-ups.ts";
import { type DeviceList, hasStopped, type Records } from "../model/records.ts";
import { allFindings } from "./status.ts";

/** Each judge waits this long for the one before it to write a mark: ms. */
const TURN_MS = 2000;
/** Periods for which a stage waits before it fails only because all its devices are silent. A fault of the network shows in that time. */
const MISSED_WAKE_UPS = 3;
/** Most judges that one waits for. Those before it may be unable to decide. */
const MOST_TURNS = 10;
/** Time after the limit of `apply` until a member that reports neither the version nor an error counts as unhealthy: ms. */
const STUCK_MS = 60_000;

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
  /** Since when each member of the stage has been without the version. */
  #waiting = new Map<string, number>();
  /** The most devices that the stage has had while no gateway was learning. 0: unknown. */
  #stageSize = 0;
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

  /** Looks at all reports of a running roll-out. */
  look(plan: Plan, marks: Marks, now: number): void {
    const stage = `${plan.id}/${marks.stage}`;
    if (this.#gate?.stage !== stage) {
      this.#gate = { stage, watch: new GateWatch(plan.gate), verdict: "wait", since: now };
      this.#stageSize = 0;
      this.#waiting.clear();
    }
    const gate = this.#gate;
    const { records } = this.#context;
    const participants = records.participants(this.#name);
    this.participants = participants.length;
    const gateways = records.gateways().filter((one) => one.isReachable);
    const devices = gateways.flatMap(({ count: { rollouts } }) => rollouts[this.#name] ?? []);
    const deviceStage = countDevices(plan, marks, devices);
    if (deviceStage === undefined || (devices.length > 0 && !records.reachesMost())) return;
    const stuck = this.#stuck(plan, marks, participants, now);
    const members = countStage(plan, marks.cutoff, participants);
    const late = { pending: members.pending - stuck.size, unhealthy: members.unhealthy + stuck.size };
    // Devices that have not reported to a new gateway yet may be unhealthy.
    const isLearning = devices.length > 0 && gateways.some((one) => one.count.isLearning);
    const knowsAll = !isLearning && devices.every((one) => one.devices > 0);
    if (knowsAll) this.#stageSize = Math.max(this.#stageSize, insideOf(deviceStage));
    const withMembers = (ofDevices: StageCount) => addCounts([{ ...members, ...late }, ofDevices]);
    const mayMislead = isLearning && judge(plan.gate, withMembers(deviceStage)) === "bad";
    const count = withMembers(mayMislead ? withUnheard(deviceStage, this.#stageSize) : deviceStage);
    const { aggregate } = plan.gate;
    const mean = aggregate && this.#context.meanOf(aggregate.name);
    const lacksMean = aggregate !== undefined && mean === undefined && marks.stage >= 0;
    const isExceeded = aggregate !== undefined && Number(mean) > aggregate.most;
    const isFirst = marks.stage < 0 && judge(plan.gate, count) === "small";
    // Devices that cannot begin count against the stage, which would otherwise wait for ever.
    const blocked = devices.reduce((sum, { rollout }) => sum + (rollout?.isBlocked ? rollout.stage.pending : 0), 0);
    const withBlocked = { ...count, pending: count.pending - blocked, unhealthy: count.unhealthy + blocked };
    const observed = isFirst ? "widen" : gate.watch.observe(withBlocked, now, isExceeded, lacksMean);
    const longestPeriodMs = Math.max(0, ...gateways.map(({ count: { longestPeriodMs: ms } }) => ms));
    const ofRollout = devices.flatMap(({ rollout }) => rollout ?? []);
    const wakeUps = judgeWakeUps(plan.gate, count, ofRollout, records.hasWoken(this.#name, plan));
    const isEmpty = devices.length > 0 && insideOf(deviceStage) === 0;
    const hasVanished = isEmpty && this.#mayHaveBricked(plan);
    const settled = hasVanished ? "fail" : withWakeUps(observed, wakeUps);
    const isIncomplete = () => isLearning || !this.#countsAllRecords(plan, ofRollout);
    const verdict = settled !== "wait" && observed !== "fail" && isIncomplete() ? "wait" : settled;
    if (verdict !== gate.verdict) Object.assign(gate, { verdict, since: now });
    const failsBySilence = hasVanished || (wakeUps === "none" && observed !== "fail");
    if (failsBySilence && now - gate.since < Math.max(plan.gate.forMs, MISSED_WAKE_UPS * longestPeriodMs)) return;
    const counting = gateways.filter((one) => one.count.rollouts[this.#name] !== undefined);
    const judges = [...participants.filter((one) => one.isReachable), ...counting].map(({ name }) => name);
    if (verdict === "wait" || now - gate.since < TURN_MS * this.#turn(stage, new Set(judges))) return;
    const failed = count.unhealthy + count.lost;
    const subjects = devices.length === 0 ? "members" : participants.length === 0 ? "devices" : "members and devices";
    const andBlocked =
      blocked > 0
        ? `, and ${blocked} cannot start, because failed devices occupy all of their gateway's installation slots`
        : "";
    const silence = hasVanished
      ? "have not checked in since they started installing the update"
      : "have not woken up since installing the update";
    const reason = failsBySilence
      ? `the devices in stage ${marks.stage + 1} ${silence}`
      : isExceeded
        ? `the mean of ${aggregate.name} was ${Number(mean).toPrecision(3)} in stage ${marks.stage + 1}`
        : `${failed} of ${failed + count.healthy + count.pending} ${subjects} in stage ${marks.stage + 1} are unhealthy${andBlocked}`;
    if (verdict === "fail")
      void records.noteCauses(this.#name, plan, withStuck(allFindings(records, this.#name, plan, marks), stuck));
    this.#act(verdict, plan, marks, participants, devices, reason).catch((error: unknown) => {
      if (hasStopped(error)) return;
      const fields = { err: error, rollout: this.#name };
      this.#context.logger?.warn(fields, `roll-out of ${this.#name}: failed to record the next step: ${error}`);
    });
  }

  /** Whether each record with open entries is in the count of a living gateway. */
  #countsAllRecords(plan: Plan, ofRollout: readonly RolloutCount[]): boolean {
    const isCounted = (list: DeviceList, counts: readonly Unaccounted[]) => {
      const counted = new Set(counts.flatMap(({ gateways }) => gateways));
      const records = compacted(this.#context.records.installations(this.#name, plan, list));
      return records.every(({ gateway, open }) => open.length === 0 || counted.has(gateway));
    };
    const installations = ofRollout.map(({ unaccounted }) => unaccounted);
    const samples = ofRollout.map(({ unwoken }) => unwoken.sampled);
    return isCounted("devices", installations) && isCounted("canaries", samples);
  }

  /**
   * For a stage of which the gateways know no device: whether the version may be the cause. The records lack the devices that
   * fell silent after a success. A stage tolerates a few of those, once a device has woken again.
   */
  #mayHaveBricked(plan: Plan): boolean {
    const { records } = this.#context;
    if (!records.hasBegun(this.#name, plan)) return false;
    // Only devices with a period enter the sample.
    const awaitsWakeUp = records.installations(this.#name, plan, "canaries").length > 0;
    if (awaitsWakeUp && !records.hasWoken(this.#name, plan)) return true;
    const successes = records.installations(this.#name, plan).reduce((sum, record) => sum + record.successes, 0);
    return successes === 0 || successes > usuallySilent;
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

  async #act(
    verdict: Verdict,
    plan: Plan,
    marks: Marks,
    participants: readonly Participant[],
    devices: readonly DeviceCount[],
    reason: string,
  ) {
    const { records } = this.#context;
    if (verdict === "fail") return records.mark(this.#name, plan, "back", reason);
    const stage = verdict === "pass" ? marks.stage + 1 : Math.max(marks.stage, 0);
    const share = plan.stages[stage];
    if (share === undefined) return records.mark(this.#name, plan, "complete", true);
    const positions = participants.filter((one) => one.isReachable).map(({ name }) => shareOf(plan.id, name));
    const cutoff = cutoffOver(positions, devices, share, plan.gate, marks.cutoff);
    return records.mark(this.#name, plan, `stage-${stage}`, cutoff);
  }
}

/** The gate's verdict, as far as the wake-ups of the devices allow it. */
function withWakeUps(verdict: Verdict, wakeUps: WakeUps): Verdict {
  if (verdict === "fail" || wakeUps === "none") return "fail";
  if (wakeUps === "none-yet") return "wait";
  return wakeUps === "too-few" && verdict === "pass" ? "wait" : verdict;
}

function withStuck({ count, first }: Findings, stuck: ReadonlySet<string>): Findings {
  return {
    count,
    first: first.map((one) => (!one.isDevice && stuck.has(one.name) ? { ...one, state: "stuck" } : one)),
  };
}

/** The devices of a stage that the gateways know. */
function insideOf({ healthy, unhealthy, pending, lost, away }: StageCount): number {
  return healthy + unhealthy + pending + lost + away;
}

/**
 * A change of the gateways keeps the lost devices in the count, but drops healthy ones until their next check-in. The dropped devices
 * count as pending, so that the share of failures does not rise. If the stage's size is unknown, the lost devices count as pending.
 */
function withUnheard(count: StageCount, size: number): StageCount {
  if (size === 0) return { ...count, lost: 0, pending: count.pending + count.lost };
  return { ...count, pending: count.pending + Math.max(size - insideOf(count), 0) };
}
