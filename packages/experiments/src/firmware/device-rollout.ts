/**
 * A staged roll-out to a fleet of devices, with the decisions of `fleet/rollouts`. A device learns of its version when it checks in
 * at the gateway. It then fetches the image, installs it, and reports at once.
 */

import type { Rng } from "@hearsay/core";
import { GateWatch, type StageCount } from "@hearsay/fleet/rollouts/protocol/gate";
import { type Report, wantedVersion } from "@hearsay/fleet/rollouts/protocol/member";
import type { Marks, Plan } from "@hearsay/fleet/rollouts/protocol/plan";
import { shareOf } from "@hearsay/fleet/rollouts/protocol/share";
import { cutoffOf } from "@hearsay/fleet/rollouts/protocol/stage";
import { Fleet, type FleetOptions } from "./fleet.ts";

export interface DeviceRolloutOptions extends FleetOptions {
  readonly stages: readonly number[];
  /** How long a stage must be healthy, or unhealthy, before the next step: ms. */
  readonly gateMs: number;
  /** Share of the devices on which the new image does not work. */
  readonly failing: number;
}

/** What a device runs. */
const old = 0;
const healthy = 1;
const unhealthy = 2;

/** The publisher looks at the reports this often: ms. */
const lookMs = 5000;
/** Share of a stage that must be healthy. Devices that have been replaced lately do not have the image yet. */
const healthyShare = 0.95;
const reports: readonly Report[] = [
  { version: "old", health: "healthy" },
  { version: "new", health: "healthy", rollout: "r", before: "old" },
  { version: "new", health: "unhealthy", rollout: "r", before: "old" },
];

export class DeviceRollout {
  readonly fleet: Fleet;
  readonly #options: DeviceRolloutOptions;
  readonly #plan: Plan;
  readonly #rng: Rng;
  marks: Marks | undefined;
  #watch: GateWatch;
  /** By device: position in the roll-out, and the id that it belongs to. */
  readonly #positions: Float64Array;
  readonly #positionOf: Int32Array;
  readonly #running: Uint8Array;
  readonly #counts = [0, 0, 0];
  /** Devices that have ever installed the image. */
  installed = 0;

  constructor(options: DeviceRolloutOptions, rng: Rng) {
    const { devices, stages, gateMs } = options;
    this.#options = options;
    this.#rng = rng;
    const gate = { healthy: healthyShare, forMs: gateMs, atLeast: 20 };
    this.#plan = { id: "r", version: "new", from: "old", stages, gate };
    this.#watch = this.#newWatch();
    this.#positionOf = new Int32Array(devices).fill(-1);
    this.#positions = new Float64Array(devices);
    this.#running = new Uint8Array(devices);
    this.#counts[old] = devices;
    this.fleet = new Fleet(options, rng, (device) => this.#act(device));
    for (let device = 0; device < devices; device++) this.#identify(device);
  }

  /** Devices that run the new image. */
  get updated(): number {
    return this.#counts[healthy]! + this.#counts[unhealthy]!;
  }

  start(): void {
    this.#begin(0);
  }

  /** Simulates a minute. */
  step(): void {
    for (let ms = 0; ms < 60_000; ms += lookMs) {
      this.fleet.run(lookMs);
      this.#look();
    }
  }

  #look(): void {
    const { marks } = this;
    if (marks === undefined || marks.isComplete || marks.takenBack !== undefined) return;
    const verdict = this.#watch.observe(this.#count(marks), this.fleet.now);
    if (verdict === "fail") this.marks = { ...marks, takenBack: "the stage is unhealthy" };
    if (verdict === "widen") this.#begin(marks.stage);
    if (verdict !== "pass") return;
    if (marks.stage + 1 < this.#plan.stages.length) this.#begin(marks.stage + 1);
    else this.marks = { ...marks, isComplete: true };
  }

  #begin(stage: number): void {
    const { stages, gate } = this.#plan;
    const cutoff = cutoffOf([...this.#positions], stages[stage]!, gate, this.marks?.cutoff ?? 0);
    this.#watch = this.#newWatch();
    this.marks = { stage, cutoff, isComplete: false, isPaused: false };
  }

  #newWatch(): GateWatch {
    return new GateWatch(this.#plan.gate, 2 * lookMs);
  }

  /** The stage as the publisher knows it. A sleeping device is not a failed one. */
  #count({ cutoff }: Marks): StageCount {
    const { devices } = this.#options;
    const size = this.#positions.reduce((sum, position) => sum + (position < cutoff ? 1 : 0), 0);
    const [, good = 0, bad = 0] = this.#counts;
    return {
      healthy: good,
      unhealthy: bad,
      pending: size - good - bad,
      lost: 0,
      away: 0,
      others: devices - size,
      othersAway: 0,
    };
  }

  #identify(device: number): void {
    const id = this.fleet.idOf(device);
    if (this.#positionOf[device] === id) return;
    this.#positionOf[device] = id;
    this.#positions[device] = shareOf(this.#plan.id, `device-${id}`);
    this.#set(device, old);
  }

  /** Returns whether the device wants the image. */
  #act(device: number): boolean {
    this.#identify(device);
    const { fleet, marks } = this;
    if (marks === undefined) return false;
    const running = this.#running[device]!;
    const wanted = wantedVersion(this.#plan, marks, this.#positions[device]!, reports[running]!);
    if (wanted !== (running === old ? "new" : "old")) return false;
    if (running === old && !fleet.isComplete(device)) return true;
    if (running === old) this.installed++;
    this.#set(device, running !== old ? old : this.#rng.float() < this.#options.failing ? unhealthy : healthy);
    // The device announces the installation, and reports the version and then its health.
    for (let i = 0; i < 3; i++) fleet.checkIn(device);
    return false;
  }

  #set(device: number, running: number): void {
    this.#counts[this.#running[device]!]!--;
    this.#counts[running]!++;
    this.#running[device] = running;
  }
}
