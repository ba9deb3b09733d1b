/**
 * The roll-outs of a gateway's devices: tells each device which version it should have, counts the devices by version and health for all
 * members, and helps to decide when the next stage begins.
 */

import type { Scheduler, TimerHandle } from "@hearsay/node/time/scheduler";
import type { GatewayCount } from "../protocol/device-count.ts";
import {
  type DeviceOrder,
  decodeDeviceReport,
  encodeDeviceOrder,
  isDeviceVersion,
  maxDeviceVersionBytes,
} from "../protocol/device-messages.ts";
import { DeviceReports, type KnownRollout } from "../protocol/device-reports.ts";
import { keyPrefix, type Report, wantedVersion } from "../protocol/member.ts";
import { applyTimeoutOf, type Plan, phaseOf, versionProblem } from "../protocol/plan.ts";
import { shareOf } from "../protocol/share.ts";
import type { SignedRollout } from "../protocol/signed.ts";
import { isRolloutName } from "./option-checks.ts";
import { type JudgeContext, StageJudge } from "./stage-judge.ts";

/** Time without a change of a roll-out before devices get its version: ms. The marks may arrive after the plan. */
const SETTLE_MS = 2000;
/** Shortest and longest time between two looks at the roll-outs: ms. */
const SHORTEST_PAUSE_MS = 500;
const LONGEST_PAUSE_MS = 5000;
/** Time between two counts of the devices while no roll-out runs: ms. */
const IDLE_COUNT_MS = 10_000;
/** Limit for the share of time that a large gateway spends on counting. */
const DEVICES_PER_MS = 5;
/** Homes that are computed in one look. */
const HOMES_AT_ONCE = 1000;

interface GatewayRolloutsContext extends JudgeContext {
  readonly scheduler: Scheduler;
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
  readonly #judges = new Map<string, StageJudge>();
  /** Each roll-out as this node has known it since `at`. */
  readonly #settling = new Map<string, { readonly text: string; readonly at: number }>();
  #gateways = "";
  #published = "";
  #countAt = 0;
  /** Devices whose home has to be checked. */
  #moving: Iterator<string> | undefined;
  #isLooking = false;

  constructor(context: GatewayRolloutsContext) {
    this.#context = context;
    this.#reports = new DeviceReports(this.#now);
    this.#timer = context.scheduler.add(() => this.#look());
  }

  /** Notes what a device reports. Returns its orders; undefined for a malformed report. */
  onReport(device: string, bytes: Uint8Array): Uint8Array | undefined {
    const report = decodeDeviceReport(bytes);
    if (!report || (report.report && !isRolloutName(report.name))) return undefined;
    this.#reports.note(device, report, this.#now);
    if (!this.#isLooking) this.#timer.set(this.#now);
    this.#isLooking = true;
    const known = report.report && this.#context.hasJoined() ? this.#rollout(report.name) : undefined;
    const order = this.#orderFor(device, report.name, report.report, known);
    return encodeDeviceOrder(report.wantsProof ? { ...order, proof: known?.plan.signed ? known : null } : order);
  }

  onGuest(device: string): void {
    this.#reports.leave(device, this.#now);
  }

  /** Ends the timer. What this gateway has published ends with its membership. */
  close(): void {
    this.#timer.close();
  }

  get #now(): number {
    return this.#context.scheduler.time.now();
  }

  #orderFor(device: string, name: string, report: Report | undefined, known: KnownRollout | undefined): DeviceOrder {
    const none = { id: "", isRunning: false, isNew: false, isFile: false, timeoutMs: 0 };
    if (!known || !report) return none;
    const { plan, marks } = known;
    const order = { ...none, id: plan.id, isRunning: phaseOf(marks) === "running" };
    this.#noteBegin(name, plan, report);
    const version = wantedVersion(plan, marks, shareOf(plan.id, device), report);
    // Devices of revision 1 would apply any version.
    if (version === undefined || !isDeviceVersion(version) || versionProblem(version)) return order;
    const isNew = version === plan.version;
    // Only the end of a roll-out cannot be changed by records that are still to come.
    if (isNew && this.#now - this.#settling.get(name)!.at < SETTLE_MS) return order;
    const requiresFile = plan.requiresFiles === true;
    const isFile = requiresFile || (isNew && plan.isFile === true) || this.#context.records.hasFile(name, version);
    return { ...order, version, isNew, isFile, requiresFile, timeoutMs: applyTimeoutOf(plan) };
  }

  /** Tells the pool of the first installation, because this gateway's memory ends with its process. */
  #noteBegin(name: string, plan: Plan, report: Report): void {
    const { records } = this.#context;
    if (report.rollout !== plan.id || report.target !== plan.version || records.hasBegun(name, plan)) return;
    // After an error, such as a full map, the next report tries again.
    records.mark(name, plan, "begun", true).catch(() => {});
  }

  #rollout(name: string): SignedRollout | undefined {
    const rollout = this.#context.records.rollout(name);
    if (!rollout) return undefined;
    const { plan, marks } = rollout;
    const text = JSON.stringify([plan.id, marks]);
    const known = this.#settling.get(name);
    if (known?.text !== text) this.#settling.set(name, { text, at: this.#now });
    if (known === undefined && !isDeviceVersion(plan.version)) {
      const problem = `devices do not get it, because it is longer than ${maxDeviceVersionBytes} bytes`;
      this.#context.logger?.warn({ rollout: name }, `roll-out of ${name} ${plan.version}: ${problem}`);
    }
    return rollout;
  }

  /** Looks at the roll-outs, and counts the devices if that is due. */
  #look(): void {
    const now = this.#now;
    this.#followGateways(now);
    this.#moveSome();
    const { names } = this.#reports;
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
    // Without devices, no further look follows.
    if (pause !== Number.POSITIVE_INFINITY || now >= this.#countAt || this.#reports.size === 0) {
      this.#count(rollouts, now);
      this.#countAt = now + IDLE_COUNT_MS;
    }
    // Counting takes some microseconds for each device.
    const shortest = this.#moving ? SHORTEST_PAUSE_MS : this.#reports.size / DEVICES_PER_MS;
    if (this.#reports.size > 0) this.#timer.set(now + Math.max(Math.min(pause, LONGEST_PAUSE_MS), shortest));
    else this.#isLooking = false;
  }

  #count(rollouts: ReadonlyMap<string, KnownRollout>, now: number): void {
    const others = this.#context.records.gateways().filter(({ name }) => name !== this.#context.self);
    const longest = Math.max(0, ...others.map(({ count }) => count.longestPeriodMs));
    const operators = this.#context.records.operators()?.map(keyPrefix);
    this.#publish({ ...this.#reports.count(rollouts, longest, now), ...(operators && { operators }) });
    for (const [name, { plan, marks }] of rollouts) {
      const judge = this.#judges.get(name) ?? new StageJudge(name, this.#context);
      this.#judges.set(name, judge);
      if (phaseOf(marks) === "running") judge.look(plan, marks, now);
      else judge.reset();
    }
  }

  #followGateways(now: number): void {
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
    const isEmpty = this.#reports.size === 0;
    const text = isEmpty ? "" : JSON.stringify(count);
    if (text === this.#published) return;
    this.#published = text;
    this.#context.records.reportDevices(isEmpty ? undefined : count).catch(() => {
      this.#published = "?";
    });
  }
}
