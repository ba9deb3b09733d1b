/**
 * Firmware (docs/fleets/sleeping-devices.md): an image that bricks more canaries than the plan allows reaches no other device, and is
 * rolled back; any other image completes; a rollback works without the publisher.
 */
import type { Device, RolloutOptions } from "hearsay";
import { type Checker, type Context, type Machine, type Process, type Violation, valueFor } from "../checker.ts";
import type { Call, Firmware } from "../history.ts";
import { hasContent, publish } from "./files.ts";

const NAME = "firmware";
const OLD = "v0";
const CANARIES = 4;
const imageOf = (version: string) => valueFor(Number(version.slice(1)), 2000);

export class FirmwareChecker implements Checker {
  /** The stages and the rollback wait for the devices' check-ins, one after another. */
  readonly patienceMs = 360_000;
  readonly #run: Context;
  readonly #firmware: Firmware;
  readonly #isBad: boolean;
  readonly #installed = new Map<Machine, string>();
  /** The devices that have begun to install the new image. */
  readonly #reached = new Set<Machine>();
  /** The devices that will not wake from their first sleep with the new image. */
  readonly #doomed = new Set<Machine>();
  #hasStarted = false;
  #hasCompleted = false;

  constructor(run: Context) {
    this.#run = run;
    this.#firmware = run.history.firmware!;
    this.#isBad = CANARIES - this.#firmware.bricks < this.#firmware.healthy * CANARIES;
  }

  rolloutsOf(machine: Machine): Record<string, Omit<RolloutOptions, "signal">> {
    const run = this.#run;
    const apply: RolloutOptions["apply"] = async (version, { file }) => {
      const text = `${machine.name} applies ${version}`;
      run.note(text);
      if (!hasContent(run, machine, file, imageOf(version))) run.report("firmware: wrong file", text);
      if (version !== OLD) {
        this.#reached.add(machine);
        if (this.#isBad && this.#reached.size > CANARIES) run.report("firmware: beyond the canaries", text);
        const isBricked = this.#reached.size <= this.#firmware.bricks;
        if (isBricked && !this.#firmware.neverWakes) return run.pool.crash(machine.place!, { powerCut: true });
        await run.sleep(this.#firmware.installMs);
        if (isBricked) this.#doomed.add(machine);
      }
      this.#installed.set(machine, version);
    };
    return { [NAME]: { version: () => this.#installed.get(machine) ?? OLD, apply } };
  }

  onDeviceStart({ api, machine }: Process<Device>): void {
    api.on("asleep", () => {
      if (!this.#doomed.delete(machine)) return;
      this.#run.note(`${machine.name} never wakes again`);
      this.#installed.delete(machine);
      this.#run.pool.crash(api, { powerCut: true });
    });
  }

  onCall(call: Call, process: Process): void {
    if (call.do === "roll-out") void this.#start(process, call.version);
  }

  async *unmet(): AsyncIterable<Violation> {
    if (!this.#hasStarted) return;
    const { rollouts } = this.#run.nodes[0]!.api;
    const status = await rollouts.status(NAME);
    const text = JSON.stringify(status);
    if (status?.phase === "complete") {
      this.#hasCompleted = true;
      await rollouts.back(NAME);
    }
    if (status?.phase !== "back") yield { kind: "firmware: never ends", text };
    if (this.#hasCompleted === this.#isBad) yield { kind: "firmware: wrong verdict", text };
    if ([...this.#installed.values()].some((version) => version !== OLD))
      yield { kind: "firmware: not rolled back", text };
    if (status?.warnings?.length) yield { kind: "firmware: warning", text };
  }

  async #start(process: Process, version: string): Promise<void> {
    const run = this.#run;
    for (const one of [OLD, version]) await publish(run, process, NAME, one, imageOf(one), "zone");
    // The share is so small that the places alone make up the first stage.
    const options = { stages: [1e-6, 1], atLeast: CANARIES, healthy: this.#firmware.healthy, forMs: 32_000 };
    const starting = process.api.rollouts.start(NAME, version, options);
    this.#hasStarted = (await run.call(process, "rollouts.start", starting)) !== undefined;
  }
}
