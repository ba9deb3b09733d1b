/** After all faults, each node is ready, has the running members of its zone in `members()` and `alive()`, and knows the other zones (docs/guides/members.md, docs/fleets/federation.md). */
import { type Checker, type Context, type Violation, zoneOf } from "../checker.ts";

export class MemberChecker implements Checker {
  readonly #run: Context;

  constructor(run: Context) {
    this.#run = run;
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
