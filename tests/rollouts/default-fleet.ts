/** A fleet of battery devices in the test pool, whose roll-out has default settings. Each image has its own way to fail. */
import type { Device, RolloutStatus } from "hearsay";
import { createTestPool, type TestNodeOptions, type TestPool } from "hearsay/testing";

/** When a device stops for good: in `apply`, at its nth wake-up with the image, or by closing itself after the installation. */
export type Fault = "at once" | "at wake-up 2" | "at wake-up 3" | "by leaving";

interface FleetOptions {
  readonly devices: number;
  readonly gateways?: number;
  readonly fault?: Fault;
}

const periodMs = 60_000;
const gateway: TestNodeOptions = { devices: true, stateFile: "/state" };

export class DefaultFleet implements AsyncDisposable {
  readonly pool: TestPool;
  readonly devices: Device[] = [];
  /** The places of the running gateways in the pool. */
  readonly #gateways: number[];
  installations = 0;

  private constructor(pool: TestPool) {
    this.pool = pool;
    this.#gateways = [...pool.nodes.keys()];
  }

  /** Resolves when each device has checked in. */
  static async start({ devices, gateways = 1, fault }: FleetOptions): Promise<DefaultFleet> {
    const fleet = new DefaultFleet(await createTestPool({ disk: "memory", nodes: Array(gateways).fill(gateway) }));
    for (let i = 0; i < devices; i++) await fleet.#addDevice(`meter-${i}`, fault);
    await fleet.run(1.5);
    return fleet;
  }

  run(periods: number): Promise<void> {
    return this.pool.advance(periods * periodMs);
  }

  rollOut(): Promise<void> {
    return this.pool.until(this.#rollouts.start("firmware", "2"));
  }

  async status(): Promise<RolloutStatus> {
    return (await this.#rollouts.status("firmware"))!;
  }

  /** Resolves to the status when the roll-out has ended, or after this many periods. */
  async end(periods = 60): Promise<RolloutStatus> {
    for (let left = periods; left > 0 && (await this.status()).phase === "running"; left--) await this.run(1);
    return this.status();
  }

  /** Kills each gateway in turn, and starts it again with its state file. */
  async restartGateways(): Promise<void> {
    for (const place of this.#gateways) {
      this.pool.crash(place);
      await this.pool.restart(place);
      await this.pool.advance("5s");
    }
  }

  /** Replaces each gateway in turn by one with a new name. The devices learn its address before the last old gateway leaves. */
  async replaceGateways(): Promise<void> {
    for (const [i, place] of this.#gateways.entries()) {
      await this.pool.add(gateway);
      this.#gateways[i] = this.pool.nodes.length - 1;
      if (i === this.#gateways.length - 1) await this.run(1.2);
      await this.pool.until(this.pool.nodes[place]!.leave());
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.pool.close();
  }

  get #rollouts() {
    return this.pool.nodes[this.#gateways[0]!]!.rollouts;
  }

  async #addDevice(name: string, imageFault: Fault | undefined): Promise<void> {
    let fault: Fault | undefined;
    let wakeUps = 0;
    const stop = () => {
      if (fault === "by leaving") void device.close();
      else this.pool.crash(device, { powerCut: true });
      fault = undefined;
    };
    const apply = (version: string) => {
      if (version === "2") this.installations++;
      fault = version === "2" ? imageFault : undefined;
      if (fault === "at once") stop();
    };
    const rollouts = { firmware: { version: "1", apply, isHealthy: () => true } };
    const options = { name, periodMs, awakeMs: 10_000, power: "battery", rollouts } as const;
    const device = await this.pool.addDevice(options);
    device.on("asleep", () => {
      if (fault === "by leaving") queueMicrotask(stop);
    });
    device.on("awake", () => {
      if (fault !== undefined && fault === `at wake-up ${++wakeUps}`) queueMicrotask(stop);
    });
    this.devices.push(device);
  }
}
