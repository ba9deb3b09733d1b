/**
 * The roll-outs of a gateway's devices: tells each device which version it should have, counts the devices by version and health for all
 * members, and helps to decide when the next stage begins.
 */

import type { TimerHandle } from "@hearsay/node/time/scheduler";
import { addCounts, type GatewayCount, type Unaccounted } from "../../protocol/device-count.ts";
import {
  type DeviceOrder,
  type DeviceReport,
  decodeDeviceReport,
  encodeDeviceOrder,
  isDeviceVersion,
  maxDeviceVersionBytes,
} from "../../protocol/device-messages.ts";
import { DeviceReports, hasTried, type KnownRollout, type LoggedRollout } from "../../protocol/device-reports.ts";
import { judge as judgeStage } from "../../protocol/gate.ts";
import { countStage, fallbackOf, keyPrefix, originOf, type Report, wantedVersion } from "../../protocol/member.ts";
import { applyTimeoutOf, isOpen, type Plan, phaseOf, versionProblem } from "../../protocol/plan.ts";
import { shareOf } from "../../protocol/share.ts";
import type { SignedRollout } from "../../protocol/signed.ts";
import { isRolloutName } from "../model/option-checks.ts";
import { CountWatch } from "../progress/count-watch.ts";
import { deviceStageOf } from "../progress/gateway-counts.ts";
import { type JudgeContext, StageJudge } from "../progress/stage-judge.ts";
import { GatewayImages, type GatewayImagesContext } from "./gateway-images.ts";
import { InstallationLog } from "./installation-log.ts";
import { SETTLE_MS } from "./ledger-store.ts";

/** Shortest and longest time between two looks at the roll-outs: ms. */
const SHORTEST_PAUSE_MS = 500;
const LONGEST_PAUSE_MS = 5000;
/** Time between two counts of the devices while no roll-out runs: ms. */
const IDLE_COUNT_MS = 10_000;
/** Limit for the share of time that a large gateway spends on counting. */
const DEVICES_PER_MS = 5;
/** Homes that are computed in one look. */
const HOMES_AT_ONCE = 1000;

const noDevices: Unaccounted = { pending: 0, lost: 0, gateways: [] };

interface GatewayRolloutsContext extends JudgeContext, GatewayImagesContext {
  /** Names of the living gateways, this one included. */
  readonly gateways: () => readonly string[];
  readonly homeOf: (device: string, gateways: readonly string[]) => string;
  /** False while this node has not found its pool. */
  readonly hasJoined: () => boolean;
}

export class GatewayRollouts {
  readonly #context: GatewayRolloutsContext;
  readonly #reports: DeviceReports;
  readonly #timer: TimerHandle;
  readonly #images: GatewayImages;
  /** Of the roll-outs that run, are paused or were rolled back. */
  readonly #logs = new Map<string, InstallationLog>();
  readonly #judges = new Map<string, StageJudge>();
  /** Each roll-out as this node has known it since `at`. */
  readonly #settling = new Map<string, { readonly text: string; readonly at: number }>();
  /** The roll-outs whose stage was bad at the last count. */
  #bad = new Map<string, KnownRollout>();
  #gateways = "";
  readonly #counts = new CountWatch();
  #published = "";
  #countAt = 0;
  /** Devices whose home has to be checked. */
  #moving: Iterator<string> | undefined;
  #hasHadDevices = false;
  /** Earliest time of a look that a change of a roll-out causes. */
  #restsUntil = 0;
  #isClosed = false;

  constructor(context: GatewayRolloutsContext) {
    this.#context = context;
    this.#reports = new DeviceReports(this.#now);
    this.#images = new GatewayImages(context);
    this.#timer = context.scheduler.add(() => this.#look());
    this.#timer.set(this.#now);
  }

  /** Notes what a device reports. Returns its orders; undefined for a malformed report. The answer to an announcement waits for the log. */
  onReport(device: string, bytes: Uint8Array): Uint8Array | Promise<Uint8Array> | undefined {
    const message = decodeDeviceReport(bytes);
    if (!message || (message.report && !isRolloutName(message.name))) return undefined;
    const { name, report, periodMs } = message;
    const known = report && this.#context.hasJoined() ? this.#rollout(name) : undefined;
    const order = this.#orderFor(device, name, report, known);
    const log = known && this.#logs.get(name);
    if (report && log && isAnnouncement(log.plan, report)) {
      if (order.isNew) return this.#begin(device, message, log);
      // Without the order the device does not begin, and its earlier report stays true.
      if (!log.store.has(device)) return encodeAnswer(message, order, known);
    }
    this.#note(device, message, known?.plan, report && log?.healthyAt(device, report));
    if (report && log && !isOpen(known.marks)) log.noteReturn(device, report);
    else if (report && log) {
      log.note(device, report, periodMs);
      if (this.#reports.hasWoken(device, name, log.plan.version)) this.#noteWakeUp(device, name, known);
    }
    return encodeAnswer(message, order, known);
  }

  /** Looks at the roll-outs as soon as possible. */
  onChange(): void {
    if (this.#isClosed) return;
    this.#countAt = 0;
    this.#timer.set(Math.max(this.#now, this.#restsUntil));
  }

  onGuest(device: string): void {
    this.#reports.leave(device, this.#now);
  }

  /** Ends the timers. The counts that this gateway has published end with its membership. */
  close(): void {
    this.#isClosed = true;
    this.#timer.close();
    this.#images.close();
    for (const log of this.#logs.values()) log.close();
  }

  get #now(): number {
    return this.#context.scheduler.time.now();
  }

  /** Answers an announcement when the installation is recorded. */
  async #begin(device: string, message: DeviceReport, log: InstallationLog): Promise<Uint8Array> {
    const isRecorded = await log.begin(device, message.periodMs);
    // The roll-out may have changed meanwhile.
    const known = this.#isClosed ? undefined : this.#rollout(message.name);
    const order = this.#orderFor(device, message.name, message.report, known);
    const mustWait = known !== undefined && !isRecorded && protectsOthers(known);
    log.answer(device, order.isNew && !mustWait);
    if (!known || !order.isNew) return encodeAnswer(message, order, known);
    if (mustWait) return encodeAnswer(message, withoutVersion(known), known);
    this.#note(device, message, known.plan);
    return encodeAnswer(message, order, known);
  }

  #note(device: string, message: DeviceReport, plan: Plan | undefined, knownHealthyAt?: number): void {
    // The time of learning begins when devices can reach this gateway.
    if (!this.#hasHadDevices) this.#reports.onGatewaysChanged(this.#now);
    this.#hasHadDevices = true;
    if (this.#reports.size === 0) this.onChange();
    this.#reports.note(device, message, this.#now, knownHealthyAt);
    if (plan && message.report) this.#noteBegin(message.name, plan, message.report);
  }

  #orderFor(device: string, name: string, report: Report | undefined, known: KnownRollout | undefined): DeviceOrder {
    const order = withoutVersion(known);
    if (!known || !report) return order;
    const { plan, marks } = known;
    const version = wantedVersion(plan, marks, shareOf(plan.id, device), report);
    // Devices before 0.3.0 would apply any version.
    if (version === undefined || !isDeviceVersion(version) || versionProblem(version)) return order;
    const isNew = version === plan.version;
    // Only the end of a roll-out cannot be changed by records that are still to come.
    if (isNew && this.#now - this.#settling.get(name)!.at < SETTLE_MS) return order;
    const fallback = fallbackOf(plan, originOf(plan, report));
    const requiresFile = plan.requiresFiles === true;
    if (isNew && fallback !== undefined && report.version !== version) {
      // A complete version is proven, and a new device can come with a version that was never published.
      const needsImage = requiresFile && !marks.isComplete;
      const lacksWayBack = needsImage ? !this.#images.holds(name, fallback) : this.#images.isArriving(name, fallback);
      if (lacksWayBack) return order;
    }
    const isFile = requiresFile || (isNew && plan.isFile === true) || this.#context.records.hasFile(name, version);
    return { ...order, version, isNew, isFile, requiresFile, timeoutMs: applyTimeoutOf(plan) };
  }

  /** Tells the pool that a device has begun to install the version. */
  #noteBegin(name: string, plan: Plan, report: Report): void {
    const { records } = this.#context;
    if (report.rollout !== plan.id || report.target !== plan.version || records.hasBegun(name, plan)) return;
    // After an error, such as a full map, the next report tries again.
    records.mark(name, plan, "begun", true).catch(() => {});
  }

  /** Tells the pool of the first device of a stage that has woken again with the version. */
  #noteWakeUp(device: string, name: string, { plan, marks }: KnownRollout): void {
    const { records } = this.#context;
    if (records.hasWoken(name, plan) || shareOf(plan.id, device) >= marks.cutoff) return;
    // After an error, such as a full map, the next report tries again.
    records.mark(name, plan, "woken", true).catch(() => {});
  }

  #rollout(name: string): SignedRollout | undefined {
    const rollout = this.#context.records.rollout(name);
    const needsLog = rollout && (isOpen(rollout.marks) || phaseOf(rollout.marks) === "back");
    this.#renewLog(name, needsLog ? rollout.plan : undefined);
    if (!rollout) return undefined;
    const { plan, marks } = rollout;
    const text = JSON.stringify([plan.id, marks]);
    const known = this.#settling.get(name);
    if (known?.text !== text) this.#settling.set(name, { text, at: this.#now });
    if (known === undefined && !isDeviceVersion(plan.version)) {
      const problem = `devices will not receive this version, because the version string is longer than ${maxDeviceVersionBytes} bytes`;
      this.#context.logger?.warn({ rollout: name }, `roll-out of ${name} ${plan.version}: ${problem}`);
    }
    return rollout;
  }

  /** @param plan undefined: the name needs no log */
  #renewLog(name: string, plan: Plan | undefined): void {
    const log = this.#logs.get(name);
    if (log?.plan.id === plan?.id) return;
    log?.close();
    const context = { ...this.#context, reports: this.#reports, time: this.#context.scheduler.time };
    if (plan) this.#logs.set(name, new InstallationLog(name, plan, context));
    else this.#logs.delete(name);
  }

  /** The names of the roll-outs that devices take part in, or have taken part in, at any gateway. */
  #names(): readonly string[] {
    const { records } = this.#context;
    const counted = records.gateways().flatMap(({ count }) => Object.keys(count.rollouts));
    const hasDevices = (name: string) => {
      const rollout = records.rollout(name);
      if (!rollout) return false;
      const { plan, marks } = rollout;
      if (counted.includes(name) || records.hasBegun(name, plan)) return true;
      return records.images(name, plan, marks).length + records.installations(name, plan).length > 0;
    };
    return [...new Set([...this.#reports.names, ...records.names().filter(hasDevices)])];
  }

  /** Looks at the roll-outs, and counts the devices if that is due. */
  #look(): void {
    const now = this.#now;
    this.#followGateways(now);
    this.#moveSome();
    const names = this.#names();
    for (const name of this.#logs.keys()) if (!names.includes(name)) this.#renewLog(name, undefined);
    for (const name of this.#settling.keys()) if (!names.includes(name)) this.#settling.delete(name);
    for (const name of this.#judges.keys()) if (!names.includes(name)) this.#judges.delete(name);
    const rollouts = new Map<string, KnownRollout>();
    let pause = Number.POSITIVE_INFINITY;
    for (const name of names) {
      const known = this.#rollout(name);
      if (!known) continue;
      rollouts.set(name, known);
      if (phaseOf(known.marks) !== "running") continue;
      pause = Math.min(pause, Math.max(known.plan.gate.forMs / 10, SHORTEST_PAUSE_MS), LONGEST_PAUSE_MS);
    }
    if (pause !== Number.POSITIVE_INFINITY || now >= this.#countAt) {
      this.#wantImages(rollouts);
      this.#count(rollouts, now);
      this.#countAt = now + IDLE_COUNT_MS;
    }
    // Counting takes some microseconds for each device.
    const shortest = this.#moving ? SHORTEST_PAUSE_MS : this.#reports.size / DEVICES_PER_MS;
    this.#restsUntil = now + shortest;
    this.#timer.set(now + Math.max(Math.min(pause, LONGEST_PAUSE_MS), shortest));
  }

  /** Tells the pool which images the devices need, and fetches those that any gateway has named. */
  #wantImages(rollouts: ReadonlyMap<string, KnownRollout>): void {
    const { records } = this.#context;
    const wanted = new Map<string, readonly string[]>();
    for (const [name, { plan, marks }] of rollouts) {
      // A failed gateway names no images, but its last count has the versions of its devices.
      const counted = records.gateways().flatMap(({ count }) => count.rollouts[name]?.versions ?? []);
      const origins = [...this.#reports.originsOf(name, plan), ...counted.map(({ version }) => version)];
      const fallbacks = origins.flatMap((origin) => fallbackOf(plan, origin) ?? []);
      // After an error, such as a full map, the next count tries again.
      for (const version of new Set([plan.version, ...fallbacks]))
        records.addImage(name, plan, version).catch(() => {});
      const images = records.images(name, plan, marks);
      if (images.length > 0) wanted.set(name, images);
    }
    this.#images.want(wanted);
  }

  #count(rollouts: ReadonlyMap<string, KnownRollout>, now: number): void {
    const others = this.#context.records.gateways().filter(({ name }) => name !== this.#context.self);
    const longest = Math.max(0, ...others.map(({ count }) => count.longestPeriodMs));
    const operators = this.#context.records.operators()?.map(keyPrefix);
    const logged = new Map<string, LoggedRollout>();
    for (const [name, known] of rollouts) {
      const log = this.#logs.get(name);
      const unaccounted = log?.store.count() ?? noDevices;
      const isStageBad = this.#wasBad(name, known.plan);
      const sampled = log?.sample.count(known.marks.stage, isStageBad || !isOpen(known.marks)) ?? noDevices;
      const markedAt = this.#settling.get(name)!.at;
      const isFull = log?.store.ledger.isFull === true && isOpen(known.marks) && protectsOthers(known);
      logged.set(name, {
        ...known,
        plannedAt: log?.openedAt ?? markedAt,
        markedAt,
        unaccounted,
        sampled,
        isFull,
        isBlocked: isFull && log?.store.ledger.isBlocked(this.#now) === true,
        isStageBad,
      });
    }
    const count = this.#reports.count(logged, longest, now);
    const isLearning = count.isLearning || this.#counts.lacksDevices(now);
    this.#publish({ ...count, isLearning, ...(operators && { operators }) });
    this.#bad = new Map([...rollouts].filter(([name, known]) => this.#isBad(name, known, isLearning)));
    for (const [name, { plan, marks }] of rollouts) {
      const judge = this.#judges.get(name) ?? new StageJudge(name, this.#context);
      this.#judges.set(name, judge);
      // Before its join, the gateway records no reports, so its devices would seem lost.
      const mayJudge = count.rollouts[name] !== undefined && this.#context.hasJoined();
      if (mayJudge && phaseOf(marks) === "running") judge.look(plan, marks, now);
      else judge.reset();
      if (mayJudge && phaseOf(marks) === "paused") judge.followCounts(plan, now);
    }
  }

  #wasBad(name: string, plan: Plan): boolean {
    return this.#bad.get(name)?.plan.id === plan.id;
  }

  /** Whether the stage is bad or too silent, also during a pause. A bad stage stays bad while this gateway may lack the counts of other gateways. */
  #isBad(name: string, { plan, marks }: KnownRollout, isLearning: boolean): boolean {
    if (!isOpen(marks)) return false;
    const { records } = this.#context;
    const devices = deviceStageOf(records, name, plan, marks);
    if (devices?.hasUnusualSilence) return true;
    const members = countStage(plan, marks.cutoff, records.participants(name));
    if (devices && judgeStage(plan.gate, addCounts([members, devices])) === "bad") return true;
    return this.#wasBad(name, plan) && (!devices || isLearning || !records.reachesMost());
  }

  #followGateways(now: number): void {
    const counting = this.#context.records.gateways().filter((one) => one.isReachable);
    this.#counts.follow(counting, now);
    const text = this.#context.gateways().toSorted().join("\n");
    if (text === this.#gateways) return;
    if (this.#gateways !== "") this.#moving = this.#reports.onGatewaysChanged(now);
    this.#gateways = text;
  }

  /** Forgets devices that have another home now, some at a time: finding a home takes a while. */
  #moveSome(): void {
    const { gateways, homeOf, self } = this.#context;
    const living = gateways();
    for (let left = HOMES_AT_ONCE; this.#moving && left > 0; left--) {
      const { value: device, done } = this.#moving.next();
      if (done) this.#moving = undefined;
      else if (homeOf(device, living) !== self) this.#reports.forget(device);
    }
  }

  /** After an error, such as a full map, the next count tries again. */
  #publish(count: GatewayCount): void {
    const isEmpty = this.#reports.size === 0 && Object.keys(count.rollouts).length === 0;
    const text = isEmpty ? "" : JSON.stringify(count);
    if (text === this.#published) return;
    this.#published = text;
    this.#context.records.reportDevices(isEmpty ? undefined : count).catch(() => {
      this.#published = "?";
    });
  }
}

/** Whether the device asks if it may begin to install the plan's version, or is installing it. */
function isAnnouncement(plan: Plan, report: Report): boolean {
  return hasTried(plan, report) && report.health === "applying" && report.version !== plan.version;
}

/** Whether devices remain outside the stage. Only then do installations wait for a place in the record. */
const protectsOthers = ({ marks }: KnownRollout): boolean => marks.cutoff < 1;

function withoutVersion(known: KnownRollout | undefined): DeviceOrder {
  const isRunning = known !== undefined && phaseOf(known.marks) === "running";
  return { id: known?.plan.id ?? "", isRunning, isNew: false, isFile: false, timeoutMs: 0 };
}

function encodeAnswer({ wantsProof }: DeviceReport, order: DeviceOrder, known: SignedRollout | undefined): Uint8Array {
  return encodeDeviceOrder(wantsProof ? { ...order, proof: known?.plan.signed ? known : null } : order);
}
