/**
 * `state-change` and `shared-change` (docs/guides/replicated-state.md): listeners get at least the latest state of every key, and no deletion of a key
 * that its owner has kept. The keys of a member that is failed or has left are reported as deleted. The latest list of `watchAlive`
 * (docs/guides/members.md) is the result of `alive`.
 */
import type { Member } from "hearsay";
import { type Checker, type Context, hasDeparted, type Process, type Violation, zoneOf } from "../checker.ts";
import type { Call } from "../history.ts";

/** Values as JSON, by owner and key. */
type View = Map<string, string>;

export class ListenerChecker implements Checker {
  readonly #run: Context;
  /** The keys of each process according to its events. */
  readonly #views = new Map<Process, View>();
  /** The number of keys that each process keeps. Their value is its name. */
  readonly #staying = new Map<Process, number>();
  /** The members that have keys according to each process's events, with these keys. */
  readonly #owners = new Map<Process, Map<string, Set<string>>>();
  /** The latest list of each process's `watchAlive`. */
  readonly #lists = new Map<Process, string>();
  #visitors = 0;

  constructor(run: Context) {
    this.#run = run;
  }

  onStart(process: Process): void {
    const { api, name } = process;
    const view = read(process);
    const apply = (id: string, value: unknown) =>
      value === undefined ? view.delete(id) : view.set(id, JSON.stringify(value));
    this.#views.set(process, view);
    this.#followOwners(process);
    void this.#followAlive(process);
    api.on("shared-change", ({ key, after }) => apply(`shared ${key}`, after));
    api.on("state-change", ({ member, key, before, after }) => {
      apply(`${member} ${key}`, after);
      const isKept = key.startsWith("user/") && this.#run.nodes.some((owner) => owner.name === before);
      // The keys of a member that is taken for failed disappear.
      if (after === undefined && isKept && api.member(member)?.status === "alive")
        this.#run.report("listeners: false deletion", `${name} reports ${key} of ${before} as deleted`);
    });
  }

  #followOwners(process: Process): void {
    const { api } = process;
    const keysOf = (member: string) =>
      new Set(
        api.state
          .of(member)
          .entries()
          .map(({ key }) => key),
      );
    const owners = new Map(api.state.members().map((member) => [member, keysOf(member)]));
    this.#owners.set(process, owners);
    api.on("state-change", ({ member, key, after }) => {
      const keys = owners.get(member) ?? new Set();
      keys[after === undefined ? "delete" : "add"](key);
      if (keys.size > 0) owners.set(member, keys);
      else owners.delete(member);
    });
  }

  async #followAlive(process: Process): Promise<void> {
    for await (const members of process.api.watchAlive()) this.#lists.set(process, textOf(members));
  }

  check(): void {
    for (const process of this.#run.nodes) {
      const { name, api } = process;
      for (const owner of this.#owners.get(process)!.keys())
        if (hasDeparted(process, owner))
          this.#run.report("listeners: departed member", `${name} has not reported the keys of ${owner} as deleted`);
      const [watched, alive] = [this.#lists.get(process), textOf(api.alive())];
      if (watched !== undefined && watched !== alive)
        this.#run.report("listeners: outdated list", `${name} has yielded [${watched}], and lists [${alive}]`);
    }
  }

  onCall(call: Call, process: Process): void {
    if (call.do !== "users") return;
    const { state } = process.api;
    this.#staying.set(process, Math.max(call.staying, this.#staying.get(process) ?? 0));
    const write = async () => {
      await Promise.all(Array.from({ length: call.staying }, (_, i) => state.set(`user/${i}`, process.name)));
      for (let i = 0; i < call.visiting; i++) {
        const key = `visitor/${this.#visitors++}`;
        await state.set(key, true);
        await state.delete(key);
      }
    };
    void this.#run.call(process, "users", write());
  }

  *unmet(): Iterable<Violation> {
    const { nodes } = this.#run;
    for (const process of nodes) {
      const [heard, held] = [this.#views.get(process)!, read(process)];
      for (const id of new Set([...heard.keys(), ...held.keys()]))
        if (heard.get(id) !== held.get(id))
          yield {
            kind: "listeners: missed",
            text: `${process.name} has ${id} = ${held.get(id)}, and has reported ${heard.get(id)}`,
          };
      for (const owner of zoneOf(nodes, process)) {
        const keys = process.api.state.of(owner.machine.name);
        const [count, kept = 0] = [
          keys.entries("user/").length + keys.entries("visitor/").length,
          this.#staying.get(owner),
        ];
        if (count !== kept)
          yield {
            kind: "listeners: keys differ",
            text: `${process.name} has ${count} keys of ${owner.name}, which keeps ${kept}`,
          };
      }
    }
  }
}

const textOf = (members: readonly Member[]) =>
  members.map(({ name, address, port, tags }) => `${name} ${address}:${port} ${JSON.stringify(tags)}`).join(", ");

function read({ api }: Process): View {
  const view: View = new Map();
  for (const { key, value } of api.shared.entries()) view.set(`shared ${key}`, JSON.stringify(value));
  for (const member of api.state.members())
    for (const { key, value } of api.state.of(member).entries()) view.set(`${member} ${key}`, JSON.stringify(value));
  return view;
}
