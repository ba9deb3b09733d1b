/**
 * The roll-outs of a gateway's devices: tells each device which version it should have, counts the devices by version and health for all
 * members, and helps to decide when the next stage begins.
 */

import type { TimerHandle } from "@hearsay/node/time/scheduler";
import type { GatewayCount } from "../../protocol/device-count.ts";
import {
  type DeviceOrder,
  type DeviceReport,
  decodeDeviceReport,
  encodeDeviceOrder,
  isDeviceVersion,
  maxDeviceVersionBytes,
} from "../../protocol/device-messages.ts";
import {
  type CountedRollout,
  DeviceReports,
  expectedPeriod,
  forgottenAfter,
  type KnownRollout,
} from "../../protocol/device-reports.ts";
import { fallbackOf, keyPrefix, originOf, wantedVersion } from "../../protocol/member.ts";
import { applyTimeoutOf, phaseOf, usesRoster, versionProblem } from "../../protocol/plan.ts";
import type { SignedRollout } from "../../protocol/signed.ts";
import { isRolloutName } from "../model/option-checks.ts";
import { hasDevices } from "../progress/gateway-counts.ts";
import { type JudgeContext, StageJudge } from "../progress/stage-judge.ts";
import { GatewayImages, type GatewayImagesContext } from "./gateway-images.ts";
import { isAnnouncement, type PartReport, RosterKeeper } from "./roster-keeper.ts";

/** Time in which the other keys of a roll-out follow its plan: ms. Higher values delay the first devices. */
const SETTLE_MS = 2000;
/** Shortest and longest time between two checks of the roll-outs: ms. Lower values pass a gate sooner, but each check counts all devices. */
const SHORTEST_PAUSE_MS = 500;
const LONGEST_PAUSE_MS = 5000;
/** Time between two counts of the devices while no roll-out runs: ms. The published counts can be as old. */
const IDLE_COUNT_MS = 10_000;
/** Limit for the share of time that a large gateway spends on counting. */
const DEVICES_PER_MS = 5;
/** Homes that are computed in one check. Higher values move devices sooner, but block the event loop for longer. */
const HOMES_AT_ONCE = 1000;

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
  readonly #keepers = new Map<string, RosterKeeper>();
  readonly #judges = new Map<string, StageJudge>();
  /** Each roll-out as this node has known it since `at`. */
  readonly #settling = new Map<string, { readonly text: string; readonly at: number }>();
  #gateways = "";
  #published = "";
  #countAt = 0;
  /** Devices whose home has to be checked. */
  #moving: Iterator<string> | undefined;
  #hasHadDevices = false;
  /** Earliest time of a check that a change of a roll-out causes. */
  #restsUntil = 0;
  readonly #lifetime = new AbortController();

  constructor(context: GatewayRolloutsContext) {
    this.#context = context;
    this.#reports = new DeviceReports(this.#now);
    this.#images = new GatewayImages(context);
    this.#timer = context.scheduler.add(() => this.#look());
    this.#timer.set(this.#now);
  }

  /** Notes what a device reports. Returns its orders; undefined for a malformed report. The answer to an announcement waits for the roster. */
  onReport(device: string, bytes: Uint8Array): Uint8Array | Promise<Uint8Array> | undefined {
    const message = decodeDeviceReport(bytes);
    if (!message || (message.report && !isRolloutName(message.name))) return undefined;
    const { name, report } = message;
    const known = report && this.#context.hasJoined() ? this.#rollout(name) : undefined;
    const keeper = known && this.#keepers.get(name);
    if (!report || !known || !keeper) {
      this.#note(device, message);
      return encodeAnswer(message, withoutVersion(undefined), undefined);
    }
    const part = { ...message, report };
    const isInStage = keeper.admits(device, part, known.marks);
    const mustWait = isInStage && this.#context.gateways().length > 1 && keeper.isContested(device, known.marks);
    const order = this.#orderFor(part, known, isInStage && !mustWait);
    if (usesRoster(known.marks) && isAnnouncement(known.plan, report)) {
      if (order.isNew) return this.#begin(device, part, known, keeper);
      // Without the order the device does not begin, and its earlier report stays true.
      if (!keeper.hasBegun(device)) return encodeAnswer(message, order, known);
    }
    this.#note(device, message);
    if (usesRoster(known.marks)) void keeper.note(device, part, known.marks, isInStage);
    return encodeAnswer(message, order, known);
  }

  /** Looks at the roll-outs as soon as possible. */
  onChange(): void {
    if (this.#lifetime.signal.aborted) return;
    this.#countAt = 0;
    this.#timer.set(Math.max(this.#now, this.#restsUntil));
  }

  onGuest(device: string): void {
    this.#reports.leave(device, this.#now);
  }

  /** Ends the timers. The counts that this gateway has published end with its membership. */
  close(): void {
    this.#lifetime.abort();
    this.#timer.close();
    this.#images.close();
  }

  get #now(): number {
    return this.#context.scheduler.time.now();
  }

  /** Answers an announcement when the installation is recorded. The roll-out may change meanwhile. */
  async #begin(device: string, part: PartReport, known: SignedRollout, keeper: RosterKeeper): Promise<Uint8Array> {
    const { signal } = this.#lifetime;
    const isWanted = () => {
      const latest = signal.aborted ? undefined : this.#rollout(part.name);
      return latest?.plan.id === known.plan.id && this.#orderFor(part, latest, true).isNew;
    };
    if (!(await keeper.begin(device, part, known.marks, isWanted, signal)))
      return encodeAnswer(part, withoutVersion(known), known);
    this.#note(device, part);
    return encodeAnswer(part, this.#orderFor(part, known, true), known);
  }

  #note(device: string, message: DeviceReport): void {
    // The time of learning begins when devices can reach this gateway.
    if (!this.#hasHadDevices) this.#reports.onGatewaysChanged(this.#now);
    this.#hasHadDevices = true;
    if (this.#reports.size === 0) this.onChange();
    this.#reports.note(device, message, this.#now);
  }

  #orderFor({ name, report }: PartReport, known: KnownRollout, mayInstall: boolean): DeviceOrder {
    const order = withoutVersion(known);
    const { plan, marks } = known;
    const version = wantedVersion(plan, { ...marks, cutoff: 1 }, mayInstall ? 0 : 1, report);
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

  #rollout(name: string): SignedRollout | undefined {
    const rollout = this.#context.records.rollout(name);
    if (!rollout) return undefined;
    const { plan, marks } = rollout;
    if (this.#keepers.get(name)?.plan.id !== plan.id) {
      const { records, scheduler, gateways } = this.#context;
      const keeper = new RosterKeeper(name, plan, records, scheduler.time, () => gateways().length);
      this.#keepers.set(name, keeper);
      keeper.look(marks);
    }
    const text = JSON.stringify([plan.id, marks]);
    const known = this.#settling.get(name);
    if (known?.text !== text) this.#settling.set(name, { text, at: this.#now });
    if (known === undefined && !isDeviceVersion(plan.version)) {
      const problem = `devices will not receive this version, because the version string is longer than ${maxDeviceVersionBytes} bytes`;
      this.#context.logger?.warn({ rollout: name }, `roll-out of ${name} ${plan.version}: ${problem}`);
    }
    return rollout;
  }

  /** The names of the roll-outs that devices take part in, or have taken part in, at any gateway. */
  #names(): readonly string[] {
    const { records } = this.#context;
    const isForDevices = (name: string) => {
      const rollout = records.rollout(name);
      if (!rollout) return false;
      return hasDevices(records, name, rollout.plan) || records.images(name, rollout.plan, rollout.marks).length > 0;
    };
    return [...new Set([...this.#reports.names, ...records.names().filter(isForDevices)])];
  }

  /** Looks at the roll-outs, and counts the devices if that is due. */
  #look(): void {
    const now = this.#now;
    this.#followGateways(now);
    this.#moveSome();
    const names = this.#names();
    for (const table of [this.#keepers, this.#settling, this.#judges])
      for (const name of table.keys()) if (!names.includes(name)) table.delete(name);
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
    const { records, self, hasJoined } = this.#context;
    const others = records.gateways().filter(({ name }) => name !== self);
    const stored = [...rollouts.keys()].map((name) => records.period(name)?.periodMs ?? 0);
    const longest = Math.max(0, ...stored, ...others.map(({ count }) => count.longestPeriodMs));
    const operators = records.operators()?.map(keyPrefix);
    const counted = new Map<string, CountedRollout>();
    for (const [name, { plan, marks }] of rollouts) {
      const keeper = this.#keepers.get(name)!;
      if (usesRoster(marks)) keeper.look(marks);
      counted.set(name, {
        plan,
        marks: { ...marks, cutoff: keeper.cutoff(marks) },
        isRecorded: (device) => usesRoster(marks) && keeper.hasBegun(device),
        isMapFull: keeper.isRefused || this.#judges.get(name)?.isRefused === true,
      });
    }
    const count = this.#reports.count(counted, longest, now);
    this.#publish({ ...count, ...(operators && { operators }) });
    // Before its join, the gateway may lack the pool's records.
    if (!hasJoined()) return;
    for (const [name, { devices, periodMs }] of Object.entries(count.rollouts))
      if (devices > 0) this.#storePeriod(name, periodMs);
    for (const [name, { plan, marks }] of rollouts) {
      const judge = this.#judges.get(name) ?? new StageJudge(name, this.#context);
      this.#judges.set(name, judge);
      if (phaseOf(marks) === "running") judge.look(plan, marks, now);
      else judge.reset();
    }
  }

  /** Keeps the longest period of any gateway, so that a roll-out just after a deploy of the gateways gets the right default gate. */
  #storePeriod(name: string, periodMs: number): void {
    const { records } = this.#context;
    const ttlMs = forgottenAfter * expectedPeriod(periodMs);
    const stored = records.period(name);
    const isAging = stored?.periodMs === periodMs && records.now() - stored.writtenAt > ttlMs / 3;
    // After an error, such as a full map, the next count tries again.
    if (!stored || periodMs > stored.periodMs || isAging) records.writePeriod(name, periodMs, ttlMs).catch(() => {});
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
    const isEmpty = this.#reports.size === 0 && Object.keys(count.rollouts).length === 0;
    const text = isEmpty ? "" : JSON.stringify(count);
    if (text === this.#published) return;
    this.#published = text;
    this.#context.records.reportDevices(isEmpty ? undefined : count).catch(() => {
      this.#published = "?";
    });
  }
}

function withoutVersion(known: KnownRollout | undefined): DeviceOrder {
  const isRunning = known !== undefined && phaseOf(known.marks) === "running";
  return { id: known?.plan.id ?? "", isRunning, isNew: false, isFile: false, timeoutMs: 0 };
}

function encodeAnswer({ wantsProof }: DeviceReport, order: DeviceOrder, known: SignedRollout | undefined): Uint8Array {
  return encodeDeviceOrder(wantsProof ? { ...order, proof: known?.plan.signed ? known : null } : order);
}
