/** Gateways and sleeping devices in virtual time, without a network, for tests of their roll-outs. */

import type { StatePort, StoredShared } from "@hearsay/features/state/node/state-port";
import type { Member } from "@hearsay/node/api/api";
import { rendezvous } from "@hearsay/node/selection/rendezvous";
import { Scheduler } from "@hearsay/node/time/scheduler";
import { FakeTime } from "../../../../../node/src/testing/fake-time.ts";
import { recordingLogger } from "../../../../../node/src/testing/recording-logger.ts";
import type { DeviceState } from "../../protocol/device-part.ts";
import { DeviceRollouts } from "../devices/device-rollouts.ts";
import { GatewayRollouts } from "../gateways/gateway-rollouts.ts";
import { type Records, recordsOf } from "../model/records.ts";
import type { RolloutOptions } from "../model/rollout-api.ts";
import { StageJudge } from "../progress/stage-judge.ts";
import { plainDevice } from "./fake-records.ts";

const usualStepMs = 1000;

export interface FakeDevice {
  readonly name: string;
  installed: string;
  /** All versions that were installed. */
  readonly applied: string[];
  isBroken: boolean;
  rollouts: DeviceRollouts;
  saved: DeviceState | undefined;
}

export class FakeFleet {
  readonly time = new FakeTime();
  readonly log = recordingLogger();
  readonly devices: FakeDevice[] = [];
  readonly #periodMs: number;
  readonly #scheduler = new Scheduler(this.time);
  readonly #shared = new Map<string, StoredShared>();
  readonly #own = new Map<string, Map<string, Uint8Array>>();
  readonly #members = new Map<string, { name: string; status: Member["status"] }>();
  readonly #gateways = new Map<string, GatewayRollouts>();
  readonly #options: (device: FakeDevice) => Pick<RolloutOptions, "apply" | "isHealthy">;

  constructor(periodMs: number, options: (device: FakeDevice) => Pick<RolloutOptions, "apply" | "isHealthy">) {
    this.#periodMs = periodMs;
    this.#options = options;
  }

  /** Starts a gateway, or restarts it without its memory. */
  startGateway(name: string): void {
    this.#members.set(name, { name, status: "alive" });
    this.#own.delete(name);
    this.#gateways.set(
      name,
      new GatewayRollouts({
        self: name,
        records: this.records(name),
        logger: this.log.logger,
        scheduler: this.#scheduler,
        meanOf: () => undefined,
        prefetch: async () => undefined,
        gateways: () => this.#living(),
        homeOf: (device, gateways) => rendezvous(device, gateways)[0]!,
        hasJoined: () => true,
      }),
    );
  }

  crashGateway(name: string, status: Member["status"] = "failed"): void {
    this.#members.get(name)!.status = status;
    this.#gateways.get(name)!.close();
    this.#gateways.delete(name);
  }

  /** Changes the status that all members see. The process goes on. */
  setStatus(name: string, status: Member["status"]): void {
    this.#members.get(name)!.status = status;
  }

  records(name: string): Records {
    const port: Partial<StatePort> = {
      name,
      maxValueBytes: 10_000,
      date: () => new Date(this.time.wallNow()),
      getShared: (key) => this.#shared.get(key),
      setShared: async (key, value) =>
        void this.#shared.set(key, { key, value, writer: name, ms: this.time.wallNow() }),
      deleteShared: async (key) => this.#shared.delete(key),
      saveState: async () => {},
      reservedEntries: () => this.#shared.values(),
      get: (owner, key) => this.#own.get(owner)?.get(key),
      set: async (key, value) => void this.#ownOf(name).set(key, value),
      delete: async (key) => this.#ownOf(name).delete(key),
    };
    return recordsOf(port as StatePort, () => [...this.#members.values()]);
  }

  /** Adds devices, or starts one again with what it has saved. */
  async addDevices(count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      const name = `device-${this.devices.length}`;
      const device = { name, installed: "1", applied: [], isBroken: false, saved: undefined } as Partial<FakeDevice>;
      await this.start(device as FakeDevice);
      this.devices.push(device as FakeDevice);
    }
  }

  /** Puts a new device with the first version into the place of this one. */
  async replaceDevice(device: FakeDevice): Promise<void> {
    await this.start(Object.assign(device, { name: `${device.name}+`, installed: "1", applied: [], saved: undefined }));
  }

  /** Returns a function that lets one of the members judge the stage. */
  async addHealthyMembers(count: number, version: string): Promise<() => void> {
    for (let i = 0; i < count; i++) {
      const name = `member-${i}`;
      this.#members.set(name, { name, status: "alive" });
      await this.records(name).report("app", { version, health: "healthy" });
    }
    const records = this.records("member-0");
    const judge = new StageJudge("app", { self: "member-0", records, logger: undefined, meanOf: () => undefined });
    return () => {
      const { plan, marks } = records.rollout("app")!;
      judge.look(plan, marks, this.time.now());
    };
  }

  async start(device: FakeDevice): Promise<void> {
    const options = { app: { version: device.installed, ...this.#options(device) } };
    const rollouts: DeviceRollouts = await DeviceRollouts.open(options, {
      periodMs: this.#periodMs,
      time: this.time,
      ...plainDevice(this.time),
      logger: undefined,
      files: {
        load: async () => device.saved,
        save: async (_, state) => {
          // Otherwise the process has ended.
          if (device.rollouts === rollouts) device.saved = state;
        },
      },
      fetch: async (name, version) => `/files/${name}-${version}`,
    });
    device.rollouts = rollouts;
  }

  async run(ms: number, stepMs = usualStepMs): Promise<void> {
    for (let passed = 0; passed < ms; passed += stepMs) {
      const before = this.time.now();
      this.time.advance(stepMs);
      for (const [index, device] of this.devices.entries()) {
        // The wake-ups are spread over the period.
        const phase = (this.#periodMs * index) / this.devices.length;
        const cycles = (time: number) => Math.floor((time - phase) / this.#periodMs);
        if (!device.isBroken && cycles(this.time.now()) > cycles(before)) void this.wake(device);
      }
      await new Promise((resolve) => setImmediate(resolve));
    }
  }

  async until(condition: () => boolean, limitMs = 3_600_000): Promise<void> {
    for (let passed = 0; !condition(); passed += usualStepMs) {
      if (passed > limitMs) throw new Error(`the condition does not hold after ${limitMs / 1000} s`);
      await this.run(usualStepMs);
    }
  }

  async wake({ name, rollouts }: FakeDevice): Promise<void> {
    const exchange = async (report: Uint8Array) => {
      const [home] = rendezvous(name, this.#living());
      return home === undefined ? undefined : this.#gateways.get(home)!.onReport(name, report);
    };
    const orders = await exchange(rollouts.report());
    if (orders) await rollouts.onOrders(orders, { exchange, signal: new AbortController().signal });
  }

  #ownOf(name: string): Map<string, Uint8Array> {
    const own = this.#own.get(name) ?? new Map<string, Uint8Array>();
    this.#own.set(name, own);
    return own;
  }

  #living(): string[] {
    return [...this.#gateways.keys()];
  }
}
