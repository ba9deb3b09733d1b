/**
 * `state-change` and `shared-change` (docs/guides/replicated-state.md): listeners get at least the latest state of every key, and no deletion of a key
 * that its owner has kept.
 */
import { type Checker, type Context, type Process, type Violation, zoneOf } from "../checker.ts";
import type { Call } from "../history.ts";

/** Values as JSON, by owner and key. */
type View = Map<string, string>;

export class ListenerChecker implements Checker {
  readonly #run: Context;
  /** The keys of each process according to its events. */
  readonly #views = new Map<Process, View>();
  /** The number of keys that each process keeps. Their value is its name. */
  readonly #staying = new Map<Process, number>();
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
    api.on("shared-change", ({ key, after }) => apply(`shared ${key}`, after));
    api.on("state-change", ({ member, key, before, after }) => {
      apply(`${member} ${key}`, after);
      const isKept = key.startsWith("user/") && this.#run.nodes.some((owner) => owner.name === before);
      // The keys of a member that is taken for failed disappear.
      if (after === undefined && isKept && api.member(member)?.status === "alive")
        this.#run.report("listeners: false deletion", `${name} reports ${key} of ${before} as deleted`);
    });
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

function read({ api }: Process): View {
  const view: View = new Map();
  for (const { key, value } of api.shared.entries()) view.set(`shared ${key}`, JSON.stringify(value));
  for (const member of api.state.members())
    for (const { key, value } of api.state.of(member).entries()) view.set(`${member} ${key}`, JSON.stringify(value));
  return view;
}
