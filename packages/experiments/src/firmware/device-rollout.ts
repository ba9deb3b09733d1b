/**
 * A staged roll-out to a fleet of devices, with the decisions of `packages/content/src/rollout`. Devices learn of the stages from each
 * other. Those in a stage that has begun install the image when they have it, and report to the publisher at their next wake-up.
 */

import type { Rng } from "@hearsay/core";
import { GateWatch, type StageCount } from "@hearsay/features/rollouts/protocol/gate";
import { type Report, wantedVersion } from "@hearsay/features/rollouts/protocol/member";
import type { Marks, Plan } from "@hearsay/features/rollouts/protocol/plan";
import { shareOf } from "@hearsay/features/rollouts/protocol/share";
import { cutoffOf } from "@hearsay/features/rollouts/protocol/stage";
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
const lookMs = 60_000;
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
  /** The marks of each notice that the publisher has sent. */
  readonly #marks: Marks[] = [];
  #watch: GateWatch;
  /** By device: position in the roll-out, and the id that it belongs to. */
  readonly #positions: Float64Array;
  readonly #positionOf: Int32Array;
  readonly #running: Uint8Array;
  /** By device: what the publisher knows. */
  readonly #reported: Uint8Array;
  readonly #counts = [0, 0, 0];
  readonly #reportedCounts = [0, 0, 0];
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
    this.#reported = new Uint8Array(devices);
    this.#counts[old] = devices;
    this.#reportedCounts[old] = devices;
    this.fleet = new Fleet(options, rng, (device) => this.#act(device));
    for (let device = 0; device < devices; device++) this.#identify(device);
  }

  /** Devices that run the new image. */
  get updated(): number {
    return this.#counts[healthy]! + this.#counts[unhealthy]!;
  }

  get marks(): Marks | undefined {
    return this.#marks.at(-1);
  }

  start(): void {
    this.#begin(0);
  }

  /** Simulates a minute. The publisher decides at its end. */
  step(): void {
    this.fleet.run(lookMs);
    const { marks } = this;
    if (marks === undefined || marks.isComplete || marks.takenBack !== undefined) return;
    const verdict = this.#watch.observe(this.#count(marks), this.fleet.now);
    if (verdict === "fail") this.#publish({ ...marks, takenBack: "the stage is unhealthy" });
    if (verdict !== "pass") return;
    if (marks.stage + 1 < this.#plan.stages.length) this.#begin(marks.stage + 1);
    else this.#publish({ ...marks, isComplete: true });
  }

  #begin(stage: number): void {
    const { stages, gate } = this.#plan;
    const cutoff = cutoffOf([...this.#positions], stages[stage]!, gate, this.marks?.cutoff ?? 0);
    this.#watch = this.#newWatch();
    this.#publish({ stage, cutoff, isComplete: false, isPaused: false });
  }

  #newWatch(): GateWatch {
    return new GateWatch(this.#plan.gate, 2 * lookMs);
  }

  #publish(marks: Marks): void {
    this.#marks.push(marks);
    this.fleet.announce();
  }

  /** The stage as the publisher knows it. A sleeping device is not a failed one. */
  #count({ cutoff }: Marks): StageCount {
    const { devices } = this.#options;
    const size = this.#positions.reduce((sum, position) => sum + (position < cutoff ? 1 : 0), 0);
    const [, good = 0, bad = 0] = this.#reportedCounts;
    return {
      ...{ healthy: good, unhealthy: bad, pending: size - good - bad },
      ...{ lost: 0, away: 0, others: devices - size, othersAway: 0 },
    };
  }

  #identify(device: number): void {
    const id = this.fleet.idOf(device);
    if (this.#positionOf[device] === id) return;
    this.#positionOf[device] = id;
    this.#positions[device] = shareOf(this.#plan.id, `device-${id}`);
    this.#set(device, old);
    this.#note(device);
  }

  /** Returns whether the device wants the image. */
  #act(device: number): boolean {
    this.#identify(device);
    const marks = this.#marks[this.fleet.noticeOf(device) - 1];
    if (marks === undefined) return false;
    if (this.#reported[device] !== this.#running[device] && this.fleet.report(device)) this.#note(device);
    const running = this.#running[device]!;
    const wanted = wantedVersion(this.#plan, marks, this.#positions[device]!, reports[running]!);
    if (running !== old) {
      if (wanted === "old") this.#set(device, old);
      return false;
    }
    if (marks.takenBack !== undefined) return false;
    if (!this.fleet.isComplete(device)) return wanted === "new" || this.fleet.isPowered(device);
    if (wanted === "new") {
      this.installed++;
      this.#set(device, this.#rng.float() < this.#options.failing ? unhealthy : healthy);
    }
    return false;
  }

  #set(device: number, running: number): void {
    this.#counts[this.#running[device]!]!--;
    this.#counts[running]!++;
    this.#running[device] = running;
  }

  /** The publisher learns what a device runs. */
  #note(device: number): void {
    this.#reportedCounts[this.#reported[device]!]!--;
    this.#reportedCounts[this.#running[device]!]!++;
    this.#reported[device] = this.#running[device]!;
  }
}
