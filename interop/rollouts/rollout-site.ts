/** Agents and devices that install versions into a folder each, for tests that compare the status of a roll-out with these folders. */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { RolloutStatus } from "hearsay";
import { RpcClient } from "../../packages/agent/src/rpc/client/client.ts";
import { ROLLOUT_OPERATIONS } from "../../packages/fleet/src/rollouts/operations.ts";
import { type Agent, type AgentOptions, mendedMs, Pool, patient, program, runCli, waitFor } from "../harness.ts";

const OBEYS_ANY = "-rollout-operator=any";

/** `apply` needs a file. While the file `hold` exists, it waits before it switches the version. */
const script = `#!/bin/sh
cd "$(dirname "$0")/$SERF_SELF_NAME" || exit 9
case $HEARSAY_ROLLOUT in
  version) cat version ;;
  apply)
    echo "$HEARSAY_VERSION" >> applied
    while [ -e hold ]; do sleep 0.1; done
    cp "$HEARSAY_FILE" image && echo "$HEARSAY_VERSION" > next && mv next version ;;
  check) ! grep broken image ;;
esac
`;

export class Site implements AsyncDisposable {
  readonly folder = mkdtempSync(join(tmpdir(), "hearsay-site-"));
  readonly pool = new Pool("site");
  /** Names of the agents and devices that take part. */
  readonly names: string[] = [];
  /** The operator's agent. */
  desk!: Agent;
  /** The flag that lists its key. */
  operator = "";
  /** The output of the devices. */
  output = "";
  readonly #command = `-rollout=app=${join(this.folder, "install")}`;

  /** Starts the operator's agent, which is also a gateway, and publishes the version 1. */
  static async open(): Promise<Site> {
    const site = new Site();
    writeFileSync(join(site.folder, "install"), script, { mode: 0o755 });
    site.desk = await site.pool.hearsay({
      flags: [patient, `-files-dir=${join(site.folder, "desk")}`, "-devices", OBEYS_ANY],
    });
    site.operator = `-rollout-operator=${(await site.hearsay("rollout key")).trim()}`;
    await site.publish("1");
    return site;
  }

  path(name: string, file: string): string {
    return join(this.folder, name, file);
  }

  read(name: string, file: string): string {
    return existsSync(this.path(name, file)) ? readFileSync(this.path(name, file), "utf8").trim() : "";
  }

  /** Starts an agent that takes part. With the name and address of an earlier one, it has that one's files. */
  agent({ flags = [OBEYS_ANY], ...options }: AgentOptions = {}): Promise<Agent> {
    const { name, address } = { ...this.pool.place("agent"), ...options };
    this.#prepare(name);
    const files = [`-state-file=${this.path(name, "state")}`, `-files-dir=${this.path(name, "files")}`];
    return this.pool.hearsay({
      ...options,
      name,
      address,
      join: this.desk,
      flags: [patient, this.#command, ...files, ...flags],
    });
  }

  /** Starts a device. Returns a function that ends it. */
  device(
    name: string,
    gateway: Agent,
    flags: readonly string[] = [OBEYS_ANY],
    checkout?: string,
  ): (signal?: NodeJS.Signals) => Promise<unknown> {
    this.#prepare(name);
    const device = this.pool.run([
      ...(checkout ? [process.execPath, join(checkout, "dist/bin.js")] : program("hearsay")),
      "device",
      "-insecure",
      "-bind=127.0.0.1",
      `-name=${name}`,
      `-folder=${this.path(name, "files")}`,
      `-join=${gateway.gossip}`,
      this.#command,
      "-period=2s",
      "-awake=1500ms",
      "-power=battery",
      ...flags,
    ]);
    for (const stream of [device.stdout!, device.stderr!]) {
      stream.setEncoding("utf8").on("data", (text: string) => {
        this.output += `${name}: ${text}`;
      });
    }
    return (signal) => new Promise((resolve) => device.once("exit", resolve).kill(signal));
  }

  hearsay(command: string, words: readonly string[] = [], agent = this.desk): Promise<string> {
    return runCli("hearsay", [...command.split(" "), `-rpc-addr=${agent.rpc}`, ...words]);
  }

  async publish(version: string, content = `image ${version}`, agent = this.desk): Promise<void> {
    writeFileSync(join(this.folder, "app"), content);
    await this.hearsay("publish", [`-version=${version}`, join(this.folder, "app")], agent);
  }

  /** Resolves when the desk counts these agents and this number of devices. */
  async untilCounted(agents: readonly Agent[], devices: number): Promise<void> {
    for (const { name } of agents)
      await waitFor(
        () => this.hearsay("state get", [`-member=${name}`, "rollout/app"]).then(Boolean, () => false),
        mendedMs,
      );
    const isCounted = async () => (await this.hearsay("devices")).includes(`devices   ${devices},`);
    if (devices > 0) await waitFor(isCounted, mendedMs, () => this.output);
  }

  /** Resolves to the first status that meets the condition. */
  async until(isReached: (status: RolloutStatus) => unknown, agent = this.desk): Promise<RolloutStatus> {
    let status!: RolloutStatus;
    // A command for each poll would take more CPU time than the agents.
    const [host, port] = agent.rpc.split(":");
    await using client = await RpcClient.connect({ host, port: Number(port) });
    const look = async () => {
      status = (await client.of(ROLLOUT_OPERATIONS).status({ name: "app" }))!;
      return Boolean(isReached(status));
    };
    await waitFor(look, mendedMs, () => `${JSON.stringify(status)}\n${this.installed}\n${this.output.slice(-5000)}`);
    return status;
  }

  /** The versions on the disks. */
  get installed(): string[] {
    return this.names.map((name) => this.read(name, "version")).sort();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const name of this.names) rmSync(this.path(name, "hold"), { force: true });
    await this.pool[Symbol.asyncDispose]();
    rmSync(this.folder, { recursive: true, force: true });
  }

  #prepare(name: string): void {
    if (this.names.includes(name)) return;
    this.names.push(name);
    mkdirSync(join(this.folder, name));
    for (const file of ["version", "image"]) writeFileSync(this.path(name, file), "1\n");
  }
}

/** The versions by the status, one for each member and device. */
export function reported({ versions, devices }: RolloutStatus): string[] {
  const counts = [...versions.map((one) => ({ ...one, devices: one.members })), ...(devices?.versions ?? [])];
  return counts.flatMap(({ version, devices: count }) => new Array<string>(count).fill(version)).sort();
}
