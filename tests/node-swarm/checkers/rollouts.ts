/**
 * Roll-outs (docs/fleets/rollouts.md, docs/fleets/sleeping-devices.md): the status equals what is installed on members and devices; a roll-out ends; an awaited
 * command takes effect; a bad version is never complete.
 */
import type { RolloutOptions, RolloutStatus } from "hearsay";
import {
  type Checker,
  type Context,
  type Machine,
  type Process,
  type Violation,
  valueFor,
  zoneOf,
} from "../checker.ts";
import { type Call, has } from "../history.ts";
import { hasContent, publish } from "./files.ts";

const NAME = "app";
const FIRST_VERSION = "v0";
const isBad = (version: string) => version.includes("-");
const imageOf = (version: string) => valueFor(Number.parseInt(version.slice(1), 10), 2000);

export class RolloutChecker implements Checker {
  /** A failed installation is repeated after 1, 2 and 4 minutes. */
  readonly patienceMs = 600_000;
  readonly #run: Context;
  readonly #isUsed: boolean;
  readonly #installed = new Map<Machine, string>();
  readonly #versions = new Set([FIRST_VERSION]);
  /** The awaited calls that ended a roll-out for good. */
  readonly #ends: { readonly process: Process; readonly version: string; readonly phases: readonly string[] }[] = [];
  readonly #starts: { readonly process: Process; readonly version: string }[] = [];

  constructor(run: Context) {
    this.#run = run;
    this.#isUsed = has(run.history, "roll-out");
  }

  rolloutsOf(machine: Machine): Record<string, Omit<RolloutOptions, "signal">> {
    return this.#isUsed ? { [NAME]: this.#programOn(machine) } : {};
  }

  onStart(process: Process): void {
    if (this.#isUsed && process.machine.spec.installs)
      void this.#run.call(process, "rollout", process.api.rollout(NAME, this.#programOn(process.machine)));
  }

  onCall(call: Call, process: Process): void {
    if (call.do === "roll-out") void this.#start(process, call.version, call.hasFile);
    if (call.do === "command") void this.#command(process, call.command);
  }

  async *unmet(): AsyncIterable<Violation> {
    if (!this.#isUsed) return;
    const { nodes } = this.#run;
    const statuses = new Map<Process, RolloutStatus | undefined>();
    for (const process of nodes) statuses.set(process, await process.api.rollouts.status(NAME));
    const summary = (process: Process) => `${statuses.get(process)?.version} ${statuses.get(process)?.phase}`;
    for (const [process, status] of statuses) {
      const other = zoneOf(nodes, process)[0]!;
      if (summary(process) !== summary(other))
        yield {
          kind: "roll-outs: differ",
          text: `${process.name} has ${summary(process)}, ${other.name} has ${summary(other)}`,
        };
      if (!status && this.#starts.some((start) => start.process === process))
        yield { kind: "roll-outs: lost", text: `${process.name} has started a roll-out, and has none` };
      if (!status) continue;
      for (const [kind, problem] of await this.#problemsOf(process, status))
        yield { kind: `roll-outs: ${kind}`, text: `${problem}; ${process.name} has ${JSON.stringify(status)}` };
    }
  }

  async #problemsOf(process: Process, status: RolloutStatus): Promise<[kind: string, text: string][]> {
    const { nodes, devices, started } = this.#run;
    const { version, phase } = status;
    const problems: [string, string][] = [];
    const takesPart = ({ machine }: Process) => machine.spec.installs;
    const machinesOf = (processes: readonly Process<unknown>[]) => zoneOf(processes, process).map((one) => one.machine);
    const members = machinesOf(nodes.filter(takesPart));
    const machines = [...members, ...machinesOf(devices)];
    // The status counts a failed member with its last report.
    const gone = new Set(machinesOf(started.filter(takesPart)).filter((machine) => !members.includes(machine)));
    const installed = `installed: ${machines.map((machine) => `${machine.name} ${this.#versionOn(machine)}`).join(", ")}`;

    const memberCounts = status.versions.map((one) => ({ ...one, count: one.members }));
    const deviceCounts = (status.devices?.versions ?? []).map((one) => ({ ...one, count: one.devices }));
    if (!this.#isTrue(memberCounts, members, gone.size)) problems.push(["members' versions", installed]);
    if (!this.#isTrue(deviceCounts, machinesOf(devices), 0)) problems.push(["devices' versions", installed]);

    const hasMajority = gone.size === 0 || members.length > gone.size;
    if (phase === "running" && machines.length > 0 && hasMajority) problems.push(["never ends", installed]);
    if (phase === "complete" && isBad(version)) problems.push(["bad version complete", installed]);
    const isNamed = ({ name }: Machine, state: string) =>
      status.findings?.first.some((one) => one.name === name && one.state === state);
    for (const machine of machines) {
      const hasIt = this.#versionOn(machine) === version;
      if (phase === "back" && hasIt && !isNamed(machine, "stuck")) problems.push(["not rolled back", installed]);
      if (
        phase === "complete" &&
        !hasIt &&
        !(isNamed(machine, "unhealthy") && (await this.#isFileLost(process, version)))
      )
        problems.push(["not installed", installed]);
    }
    for (const end of this.#ends)
      if (end.process === process && end.version === version && !end.phases.includes(phase))
        problems.push(["command lost", `an awaited command has made it ${end.phases[0]}`]);
    return problems;
  }

  /** Whether the counts include these machines, and at most the given number of other machines. */
  #isTrue(
    counts: readonly { version: string; count: number; healthy: number }[],
    machines: readonly Machine[],
    others: number,
  ): boolean {
    const having = (version: string) => machines.filter((machine) => this.#versionOn(machine) === version).length;
    const counted = (version: string) => counts.find((one) => one.version === version)?.count ?? 0;
    return (
      counts.reduce((sum, { count }) => sum + count, 0) <= machines.length + others &&
      [...this.#versions].every((version) => counted(version) >= having(version)) &&
      counts.every(({ version, healthy }) => healthy <= (isBad(version) ? 0 : having(version)))
    );
  }

  async #isFileLost(process: Process, version: string): Promise<boolean> {
    const lists = await Promise.all(zoneOf(this.#run.nodes, process).map(({ api }) => api.files()));
    const copies = lists.map((list) => list.find((file) => file.name === NAME && file.version === version));
    return copies.includes(undefined) || copies.every((file) => file?.state !== "complete");
  }

  #versionOn(machine: Machine): string {
    return this.#installed.get(machine) ?? FIRST_VERSION;
  }

  /** The program of one process. An installation takes a second, and has no effect if it is aborted meanwhile. */
  #programOn(machine: Machine): Omit<RolloutOptions, "signal"> {
    const run = this.#run;
    let isApplying = false;
    return {
      version: () => this.#versionOn(machine),
      isHealthy: () => !isBad(this.#versionOn(machine)),
      apply: async (version, { file, signal }) => {
        const text = `${machine.name} applies ${version}`;
        run.note(text);
        if (isApplying) run.report("roll-outs: apply overlaps", text);
        if (!this.#versions.has(version)) run.report("roll-outs: unknown version", text);
        if (file !== undefined && !hasContent(run, machine, file, imageOf(version)))
          run.report("roll-outs: wrong file", text);
        isApplying = true;
        await run.sleep(1000);
        isApplying = false;
        signal.throwIfAborted();
        if (version.endsWith("-broken")) throw new Error("the image is broken");
        this.#installed.set(machine, version);
      },
    };
  }

  async #start(process: Process, version: string, hasFile: boolean): Promise<void> {
    const run = this.#run;
    if (hasFile && !(await publish(run, process, NAME, version, imageOf(version), "zone"))) return;
    this.#versions.add(version);
    // Devices need a gate of four periods.
    const forMs = run.history.devices.length > 0 ? 32_000 : 3000;
    // The programs keep their old versions, so only some versions have a file.
    const options = { stages: [0.3, 1], forMs, applyTimeoutMs: 20_000, requireFiles: false };
    const starting = process.api.rollouts.start(NAME, version, options);
    if (await run.call(process, `rollouts.start ${version}`, starting, ["ROLLOUT"]))
      this.#starts.push({ process, version });
  }

  async #command(process: Process, command: "pause" | "resume" | "stop" | "back"): Promise<void> {
    const run = this.#run;
    const { rollouts } = process.api;
    const versionNow = async () => (await run.call(process, "rollouts.status", rollouts.status(NAME)))?.value?.version;
    const version = await versionNow();
    const result = await run.call(process, `rollouts.${command}`, rollouts[command](NAME), ["ROLLOUT"]);
    if (!result || version === undefined || version !== (await versionNow())) return;
    if (command === "back") this.#ends.push({ process, version, phases: ["back"] });
    if (command === "stop") this.#ends.push({ process, version, phases: ["stopped", "back"] });
  }
}
