/**
 * After all faults, each node is ready, has the running members of its zone in `members()` and `alive()`, and knows the other zones
 * (docs/guides/members.md, docs/fleets/federation.md). At any time, the latest list of `watchAlive` is the result of `alive()`.
 */
import type { Member } from "hearsay";
import { type Checker, type Context, type Process, type Violation, zoneOf } from "../checker.ts";

export class MemberChecker implements Checker {
  readonly #run: Context;
  /** The latest list of each process's `watchAlive`. */
  readonly #lists = new Map<Process, Member[]>();

  constructor(run: Context) {
    this.#run = run;
  }

  onStart(process: Process): void {
    void this.#watch(process);
  }

  async #watch(process: Process): Promise<void> {
    for await (const members of process.api.watchAlive()) this.#lists.set(process, members);
  }

  check(): void {
    for (const process of this.#run.nodes) {
      const [watched, alive] = [this.#lists.get(process), process.api.alive()];
      if (!watched || (watched.length === alive.length && watched.every((one, i) => one === alive[i]))) continue;
      if (textOf(watched) === textOf(alive)) this.#lists.set(process, alive);
      else
        this.#run.report(
          "members: outdated list",
          `${process.name} has yielded [${textOf(watched)}] instead of [${textOf(alive)}]`,
        );
    }
  }

  async *unmet(): AsyncIterable<Violation> {
    const { nodes, history } = this.#run;
    for (const process of nodes) {
      const { name, api, machine } = process;
      const { ready, reasons } = api.health();
      if (!ready) yield { kind: "members: not ready", text: `${name}: ${reasons.map(({ message }) => message)}` };
      const alive = api.members().filter(({ status }) => status === "alive");
      const running = zoneOf(nodes, process).map((one) => one.machine.name);
      if (`${alive.map((member) => member.name)}` !== `${running.sort()}`)
        yield { kind: "members: list", text: `${name} lists ${alive.map((one) => one.name)} instead of ${running}` };
      const offered = [api.name, ...api.alive().map((member) => member.name)].sort();
      if (`${offered}` !== `${running}`)
        yield { kind: "members: hidden", text: `${name} and its alive() are ${offered} instead of ${running}` };
      const unproven = history.signedClaims && alive.find((member) => member.name !== api.name && !member.proven);
      if (unproven) yield { kind: "members: unproven", text: `${name} has no proof of ${unproven.name}` };
      if (!machine.spec.zone) continue;
      const { memberCount, lost, failures } = await api.zones();
      const returned = failures.filter((failure) => nodes.some((one) => one.machine.name === failure.name));
      if (memberCount !== nodes.length || lost.length > 0 || returned.length > 0) {
        const text = `${name} has ${JSON.stringify({ memberCount, lost, failures })}, and ${nodes.length} members run`;
        yield { kind: "members: zones", text };
      }
    }
  }
}

const textOf = (members: readonly Member[]) =>
  members.map(({ name, address, port, tags }) => `${name} ${address}:${port} ${JSON.stringify(tags)}`).join(", ");
