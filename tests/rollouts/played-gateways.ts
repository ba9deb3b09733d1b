/** The roll-out code of three gateways on a model of their pool. Each has its own clock and its own copy of the shared keys. */
import type { StatePort, StoredShared } from "@hearsay/features/state/node/state-port";
import { GatewayRollouts } from "@hearsay/fleet/rollouts/node/gateways/gateway-rollouts";
import { type Records, recordsOf } from "@hearsay/fleet/rollouts/node/model/records";
import { Scheduler } from "@hearsay/node/time/scheduler";
import { FakeTime } from "../../packages/node/src/testing/fake-time.ts";

const gossipMs = 200;
/** The time until the members notice a partition. */
const detectionMs = 10_000;

interface Machine {
  readonly name: string;
  readonly skewMs: number;
  /** Outlasts a restart, like a state file. */
  readonly shared: Map<string, StoredShared>;
  own: Map<string, Uint8Array>;
  /** The latest stamp of a shared key. */
  stamp: number;
  process?: GatewayRollouts | undefined;
}

export class PlayedGateways {
  readonly time = new FakeTime();
  readonly #scheduler = new Scheduler(this.time);
  readonly #machines: Machine[];
  #cut: { readonly machine: Machine; readonly at: number } | undefined;
  #inFlight: { readonly from: Machine; readonly write: StoredShared; readonly at: number }[] = [];
  #running: string[] = [];

  constructor(skewsMs: readonly number[]) {
    this.#machines = skewsMs.map((skewMs, i) => ({
      name: `g${i}`,
      skewMs,
      shared: new Map(),
      own: new Map(),
      stamp: 0,
    }));
    for (const place of skewsMs.keys()) this.start(place);
  }

  /** The most shared keys that a gateway has. */
  get keys(): number {
    return Math.max(...this.#machines.map(({ shared }) => shared.size));
  }

  start(place: number): void {
    const machine = this.#machines[place]!;
    machine.process = new GatewayRollouts({
      self: machine.name,
      records: this.records(place),
      scheduler: this.#scheduler,
      logger: undefined,
      meanOf: () => undefined,
      prefetch: async () => undefined,
      gateways: () => this.#running,
      homeOf: (device) => this.#homeOf(device)!.name,
      hasJoined: () => true,
    });
    this.#running = this.#machines.flatMap(({ name, process }) => (process ? name : []));
  }

  kill(place: number): void {
    const machine = this.#machines[place]!;
    machine.process?.close();
    Object.assign(machine, { process: undefined, own: new Map() });
    this.#running = this.#running.filter((name) => name !== machine.name);
  }

  /** Cuts a gateway off from the other gateways. Its devices still reach it. */
  isolate(place: number): void {
    this.#cut = { machine: this.#machines[place]!, at: this.time.now() };
  }

  heal(): void {
    this.#cut = undefined;
    for (const from of this.#machines) for (const write of from.shared.values()) this.#deliver(from, write);
  }

  report(device: string, bytes: Uint8Array): ReturnType<GatewayRollouts["onReport"]> {
    return this.#homeOf(device)?.process?.onReport(device, bytes);
  }

  async advance(ms: number): Promise<void> {
    this.time.advance(ms);
    const now = this.time.now();
    for (const { from, write, at } of this.#inFlight) if (at <= now) this.#deliver(from, write);
    this.#inFlight = this.#inFlight.filter(({ at }) => at > now);
    await new Promise(setImmediate);
  }

  records(place: number): Records {
    const machine = this.#machines[place]!;
    const wallNow = () => this.time.wallNow() + machine.skewMs;
    const port: Partial<StatePort> = {
      name: machine.name,
      maxValueBytes: 65_536,
      date: () => new Date(wallNow()),
      getShared: (key) => machine.shared.get(key),
      setShared: async (key, value) => {
        machine.stamp = Math.max(machine.stamp + 1 / 1024, wallNow());
        const write = { key, value, writer: machine.name, ms: machine.stamp };
        machine.shared.set(key, write);
        this.#inFlight.push({ from: machine, write, at: this.time.now() + gossipMs });
      },
      saveState: async () => {},
      reservedEntries: () => machine.shared.values(),
      get: (owner, key) => this.#machines.find(({ name }) => name === owner)!.own.get(key),
      set: async (key, value) => void machine.own.set(key, value),
      delete: async (key) => machine.own.delete(key),
    };
    const isFailed = (other: Machine) =>
      !this.#reaches(machine, other) && this.time.now() > this.#cut!.at + detectionMs;
    return recordsOf(port as StatePort, () =>
      this.#machines.map((other) => ({ name: other.name, status: isFailed(other) ? "failed" : "alive" })),
    );
  }

  #reaches(from: Machine, to: Machine): boolean {
    return (from === this.#cut?.machine) === (to === this.#cut?.machine);
  }

  #deliver(from: Machine, write: StoredShared): void {
    for (const to of this.#machines) {
      const { ms = 0, writer = "" } = to.shared.get(write.key) ?? {};
      if (!this.#reaches(from, to) || (write.ms === ms ? write.writer <= writer : write.ms < ms)) continue;
      to.shared.set(write.key, write);
      to.stamp = Math.max(to.stamp, write.ms);
    }
  }

  /** The name of a device is its number. If its gateway is down, the device uses the next one. */
  #homeOf(device: string): Machine | undefined {
    for (const step of this.#machines.keys()) {
      const machine = this.#machines[(Number(device) + step) % this.#machines.length]!;
      if (machine.process) return machine;
    }
    return undefined;
  }
}
