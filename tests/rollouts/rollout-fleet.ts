/** Members or devices with a disk each, for tests of roll-outs that must hold for both. Time is virtual; files are real. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { HearsayNode, RolloutOptions, RolloutStartOptions, RolloutStatus } from "hearsay";
import { vi } from "vitest";
import { StateCalls } from "../../packages/features/src/state/node/state-calls.ts";
import { encodeValue } from "../../packages/features/src/state/node/value-codec.ts";
import { rolloutPrefix } from "../../packages/features/src/state/protocol/config/reserved-keys.ts";
import type { TestNodeOptions, TestPool } from "../../packages/hearsay/src/test-pool/api.ts";
import { createTestPool } from "../../packages/hearsay/src/test-pool/test-pool.ts";

export type Kind = "members" | "devices";
export const kinds: readonly Kind[] = ["members", "devices"];

export interface Machine {
  readonly name: string;
  /** The version on its disk. */
  version: string;
  /** Calls of `apply`: the version, and `+file` if it had one. */
  readonly applied: string[];
  /** Ends the process and starts it again. Devices keep their folder. */
  restart(): Promise<void>;
}

export interface FleetOptions {
  readonly size?: number;
  /** Default: writes the version to the disk. */
  readonly apply?: (machine: Machine, version: string) => unknown;
  readonly isHealthy?: (machine: Machine) => boolean | Promise<boolean>;
  readonly checkTimeoutMs?: number;
  /** The machines obey only the desk. */
  readonly isGuarded?: boolean;
  /** So does the gateway. */
  readonly isGatewayGuarded?: boolean;
}

export class Fleet implements AsyncDisposable {
  readonly folder = mkdtempSync(join(tmpdir(), "hearsay-fleet-"));
  readonly machines: Machine[] = [];
  pool!: TestPool;
  /** The operator's node, and a node that no member lists. Neither takes part. */
  desk!: HearsayNode;
  other!: HearsayNode;
  key = "";
  /** The shared map of `other`, with its reserved keys. */
  #raw!: StateCalls;

  static async open(kind: Kind, options: FleetOptions = {}): Promise<Fleet> {
    const fleet = new Fleet();
    const local = (name: string, more?: TestNodeOptions) => ({ name, profile: "local", ...more }) as const;
    const files = (name: string) => ({ files: { folder: join(fleet.folder, name) } });
    const pool = await createTestPool({ nodes: [local("desk", files("desk")), local("other", files("other"))] });
    [fleet.pool, fleet.desk, fleet.other] = [pool, pool.nodes[0]!, pool.nodes[1]!];
    const spy = vi.spyOn(StateCalls.prototype, "setShared");
    await fleet.other.shared.set("mine", 1);
    fleet.#raw = spy.mock.contexts[0] as StateCalls;
    spy.mockRestore();
    fleet.key = (await fleet.desk.rollouts.key()).publicKey;
    const listed = (is = false) => (is ? { rolloutOperators: [fleet.key] } : {});
    if (kind === "devices") await pool.add(local("gateway", { devices: true, ...listed(options.isGatewayGuarded) }));
    for (let i = 0; i < (options.size ?? 2); i++) {
      const name = `m${i}`;
      const { apply = (one, version) => Object.assign(one, { version }), isHealthy, checkTimeoutMs } = options;
      const part: Omit<RolloutOptions, "signal"> = {
        version: () => machine.version,
        apply(version, { file }) {
          machine.applied.push(`${version}${file ? "+file" : ""}`);
          return apply(machine, version);
        },
        isHealthy: () => isHealthy?.(machine) ?? true,
        ...(checkTimeoutMs && { checkTimeoutMs }),
      };
      let restart: () => Promise<void>;
      const machine: Machine = { name, version: "1", applied: [], restart: () => restart() };
      if (kind === "members") {
        const index = pool.nodes.length;
        await (await pool.add(local(name, listed(options.isGuarded)))).rollout("app", part);
        restart = async () => {
          pool.crash(index);
          await (await pool.restart(index)).rollout("app", part);
        };
      } else {
        const terms = { name, periodMs: 5000, awakeMs: 2500, power: "battery", rollouts: { app: part } } as const;
        const start = () => fleet.during(pool.addDevice({ ...terms, ...files(name), ...listed(options.isGuarded) }));
        let device = await start();
        restart = async () => {
          await fleet.during(device.close());
          device = await start();
        };
      }
      fleet.machines.push(machine);
    }
    await fleet.run(15);
    return fleet;
  }

  /** The disk needs real time, for which virtual time does not wait. */
  async during<T>(promise: Promise<T>): Promise<T> {
    let isDone = false;
    const done = promise.finally(() => {
      isDone = true;
    });
    done.catch(() => {});
    while (!isDone) await Promise.all([this.pool.advance("100ms"), sleep(1)]);
    return done;
  }

  async run(seconds: number): Promise<void> {
    for (let i = 0; i < seconds; i++) await this.pool.advance("1s");
  }

  /** Resolves to the first status that meets the condition. */
  async until(isReached: (status: RolloutStatus) => unknown, seconds = 300): Promise<RolloutStatus> {
    for (let left = seconds; ; left--) {
      const status = await this.status();
      if (status && isReached(status)) return status;
      if (left === 0) throw new Error(`not reached: ${JSON.stringify([status, this.machines], undefined, 1)}`);
      await this.run(1);
    }
  }

  status(): Promise<RolloutStatus> {
    return this.desk.rollouts.status("app") as Promise<RolloutStatus>;
  }

  start(version: string, options: RolloutStartOptions = {}, node = this.desk): Promise<void> {
    return node.rollouts.start("app", version, { stages: [1], forMs: 20_000, atLeast: 1, ...options });
  }

  async publish(version: string, node = this.desk): Promise<void> {
    const path = join(this.folder, "image");
    writeFileSync(path, `image ${version}`);
    await this.during(node.publishFile(path, { name: "app", version }));
    await this.run(1);
  }

  /** The versions on the disks. */
  get installed(): string[] {
    return this.machines.map(({ version }) => version);
  }

  /** The shared keys of the roll-out, as any member can read them. */
  keys(): Map<string, Uint8Array> {
    const entries = [...this.#raw.reservedEntries()].filter(({ key }) => key.startsWith(rolloutPrefix));
    return new Map(entries.map(({ key, value }) => [key, value.slice()]));
  }

  /** Writes a shared key as a member that does not use the API. Undefined deletes it. */
  async forge(key: string, value: unknown): Promise<void> {
    if (value === undefined) await this.#raw.deleteShared(key, undefined);
    else
      await this.#raw.setShared(
        key,
        value instanceof Uint8Array ? value : encodeValue(value, 65_536),
        undefined,
        undefined,
      );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.pool.close();
    rmSync(this.folder, { recursive: true, force: true });
  }
}

/** The versions by the status, one for each member or device. */
export function reported({ versions, devices }: RolloutStatus): string[] {
  const counts = [...versions.map((one) => ({ ...one, devices: one.members })), ...(devices?.versions ?? [])];
  return counts.flatMap(({ version, devices: count }) => new Array<string>(count).fill(version)).sort();
}

export const healthy = ({ versions, devices }: RolloutStatus): number =>
  [...versions, ...(devices?.versions ?? [])].reduce((sum, one) => sum + one.healthy, 0);
