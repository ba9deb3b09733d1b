/**
 * Decides when the stage of a roll-out ends, and writes the next mark. Members that take part do this, and gateways for their devices.
 * All of them decide by the same rules and take turns at writing, so no node coordinates a roll-out.
 */

import type { Logger } from "@hearsay/node/api/api";
import type { MemberStage } from "../../protocol/departures.ts";
import { addCounts, type DeviceCount, type RolloutCount, type Unaccounted } from "../../protocol/device-count.ts";
import { returnMs } from "../../protocol/device-reports.ts";
import { atWorst, type Census } from "../../protocol/device-stage.ts";
import type { Findings } from "../../protocol/findings.ts";
import { GateWatch, judge, type StageCount, type Verdict } from "../../protocol/gate.ts";
import { compacted } from "../../protocol/installations.ts";
import { type Participant, targetOf } from "../../protocol/member.ts";
import { applyTimeoutOf, type Marks, type Plan } from "../../protocol/plan.ts";
import { shareOf } from "../../protocol/share.ts";
import { cutoffOver } from "../../protocol/stage.ts";
import { judgeWakeUps, type WakeUps } from "../../protocol/wake-ups.ts";
import { type DeviceList, hasStopped, type Records } from "../model/records.ts";
import { CountWatch } from "./count-watch.ts";
import { DepartureWatch } from "./departure-watch.ts";
import { deviceStageOf } from "./gateway-counts.ts";
import { allFindings } from "./status.ts";

/** Each judge waits this long for the one before it to write a mark: ms. */
const TURN_MS = 2000;
/** Periods for which a stage waits before it fails only because all its devices are silent. A fault of the network shows in that time. */
const MISSED_WAKE_UPS = 3;
/** Most judges that one waits for. Those before it may be unable to decide. */
const MOST_TURNS = 10;
/** Time after the limit of `apply` until a member that reports neither the version nor an error counts as unhealthy: ms. */
const STUCK_MS = 60_000;
/** Judges that write the turnover of a stage. More than one, because the first may not have the plan yet. */
const WRITERS = 3;
/** A checkpoint is written this often in the time of the gate, and whenever the stage has grown by this factor. */
const CHECKPOINTS = 12;
const GROWTH = 1.01;
/** Time after the gateways' learning in which a device that has moved can still be in two counts: ms. */
const DOUBLE_COUNT_MS = 2 * returnMs;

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
  /** The most devices that the stage has had while no gateway was learning. 0: unknown. */
  #stageSize = 0;
  /** When a gateway was last seen learning. */
  #learningAt = Number.NEGATIVE_INFINITY;
  /** Outlasts a pause, in which a gateway can restart. */
  #counts: { readonly plan: string; readonly watch: CountWatch } | undefined;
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

  /** Called by members that take part. A deploy during a pause explains the departure of canaries, and can end a gateway's count. */
  lookDuringPause(plan: Plan, marks: Marks, now: number): void {
    this.followCounts(plan, now);
    this.#countMembers(plan, marks, now, this.#context.records.participants(this.#name));
  }

  /**
   * Notes which gateways count devices. To be called during a pause, too. The other gateways report their learning only some seconds after
   * the end of a count, and the only gateway has no others.
   */
  followCounts(plan: Plan, now: number): CountWatch {
    if (this.#counts?.plan !== plan.id) this.#counts = { plan: plan.id, watch: new CountWatch() };
    const gateways = this.#context.records.gateways();
    const counting = gateways.filter(({ isReachable, count }) => isReachable && count.rollouts[this.#name]);
    this.#counts.watch.follow(counting, now);
    return this.#counts.watch;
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
    const { records, self } = this.#context;
    const stage = `${plan.id}/${marks.stage}`;
    if (this.#gate?.stage !== stage) {
      this.#gate = { stage, watch: new GateWatch(plan.gate), verdict: "wait", since: now };
      this.#stageSize = 0;
      this.#waiting.clear();
    }
    const gate = this.#gate;
    const participants = records.participants(this.#name);
    this.participants = participants.length;
    const gateways = records.gateways().filter((one) => one.isReachable);
    const devices = gateways.flatMap(({ count: { rollouts } }) => rollouts[this.#name] ?? []);
    const counting = gateways.filter((one) => one.count.rollouts[this.#name] !== undefined);
    const counts = this.followCounts(plan, now);
    const members = this.#countMembers(plan, marks, now, participants);
    const deviceStage = deviceStageOf(records, this.#name, plan, marks, devices);
    if (deviceStage === undefined || (devices.length > 0 && !records.reachesMost())) return;
    const stuck = this.#stuck(plan, marks, participants, now);
    const late = { pending: members.pending - stuck.size, unhealthy: members.unhealthy + stuck.size };
    // Devices that have not reported to a new gateway yet may be unhealthy.
    const isLearning = counts.lacksDevices(now) || (devices.length > 0 && gateways.some((one) => one.count.isLearning));
    if (isLearning) this.#learningAt = now;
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
    // A deploy of the gateways interrupts the good time without any fault of the version.
    gate.watch.credit(records.checkpoint(this.#name, plan, marks)?.goodMs ?? 0);
    const observed = isFirst ? "widen" : gate.watch.observe(withBlocked, now, isExceeded, lacksMean);
    if (knowsAll && counting.some(({ name }) => name === self)) {
      const isBad = judge(plan.gate, withBlocked, isExceeded) === "bad";
      // A device that was counted twice would later seem to have fallen silent.
      const mayCountTwice = counting.length > 1 && now - this.#learningAt <= DOUBLE_COUNT_MS;
      const census = mayCountTwice ? { inside: 0, outside: 0 } : deviceStage;
      this.#saveCheckpoint(plan, marks, census, isBad ? "bad" : gate.watch.goodMs);
    }
    const longestPeriodMs = Math.max(0, ...gateways.map(({ count: { longestPeriodMs: ms } }) => ms));
    const ofRollout = devices.flatMap(({ rollout }) => rollout ?? []);
    const wakeUps = judgeWakeUps(plan.gate, count, ofRollout, records.hasWoken(this.#name, plan));
    const hasVanished = devices.length > 0 && insideOf(deviceStage) === 0 && records.hasBegun(this.#name, plan);
    const settled = hasVanished ? "fail" : withWakeUps(observed, wakeUps);
    const isUnproven = () => {
      const worst = ofRollout.map((one) => ({ rollout: atWorst(one) }));
      return judge(plan.gate, withMembers(deviceStageOf(records, this.#name, plan, marks, worst)!)) !== "good";
    };
    const isIncomplete = () =>
      isLearning || !this.#countsAllRecords(plan, ofRollout) || (settled === "pass" && isUnproven());
    const verdict = settled !== "wait" && observed !== "fail" && isIncomplete() ? "wait" : settled;
    if (verdict !== gate.verdict) Object.assign(gate, { verdict, since: now });
    const failsBySilence = hasVanished || (wakeUps === "none" && observed !== "fail");
    if (failsBySilence && now - gate.since < Math.max(plan.gate.forMs, MISSED_WAKE_UPS * longestPeriodMs)) return;
    const judges = [...participants.filter((one) => one.isReachable), ...counting].map(({ name }) => name);
    if (verdict === "wait" || now - gate.since < TURN_MS * this.#turn(stage, new Set(judges))) return;
    const failed = count.unhealthy + count.lost;
    const subjects = devices.length === 0 ? "members" : participants.length === 0 ? "devices" : "members and devices";
    const andBlocked =
      blocked > 0
        ? `, and ${blocked} cannot start, because failed devices occupy all of their gateway's installation slots`
        : "";
    const andLeft = members.left > 0 ? `; ${members.left} of them left the pool after getting the version` : "";
    const silence = hasVanished
      ? "have not checked in since they started installing the update"
      : "have not woken up since installing the update";
    const reason = failsBySilence
      ? `the devices in stage ${marks.stage + 1} ${silence}`
      : isExceeded
        ? `the mean of ${aggregate.name} was ${Number(mean).toPrecision(3)} in stage ${marks.stage + 1}`
        : `${failed} of ${failed + count.healthy + count.pending} ${subjects} in stage ${marks.stage + 1} are unhealthy${andLeft}${andBlocked}`;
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
   * Keeps the good time and the size of a stage with devices for the judges that follow. After an error, such as a full map, the next look
   * tries again.
   */
  #saveCheckpoint(plan: Plan, marks: Marks, { inside, outside }: Census, good: number | "bad"): void {
    const { records } = this.#context;
    const last = records.checkpoint(this.#name, plan, marks) ?? { goodMs: 0, inside: 0, outside: 0 };
    const goodMs = good === "bad" ? 0 : Math.max(Math.floor(Math.min(good, plan.gate.forMs)), last.goodMs);
    const hasAdvanced = goodMs - last.goodMs > plan.gate.forMs / CHECKPOINTS || inside > GROWTH * last.inside;
    if (!hasAdvanced && goodMs >= last.goodMs) return;
    const most = { inside: Math.max(inside, last.inside), outside: Math.max(outside, last.outside) };
    const checkpoint = { stage: marks.stage, cutoff: marks.cutoff, goodMs, ...most };
    records.mark(this.#name, plan, "checkpoint", checkpoint).catch(() => {});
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
