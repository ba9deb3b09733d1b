/** Each node learns the `processId` of each running member, and emits `member-restart` once for each new one (docs/guides/members.md#events-of-a-node). */
import { isStarting } from "@hearsay/mesh/peers/capabilities";
import { type Checker, type Context, type Process, type Violation, zoneOf } from "../checker.ts";

export class RestartChecker implements Checker {
  readonly #run: Context;
  /** For each process, by member: the first id that it has shown, then those of its events. */
  readonly #seen = new Map<Process, Map<string, string[]>>();

  constructor(run: Context) {
    this.#run = run;
  }

  onStart(process: Process): void {
    const seen = new Map<string, string[]>();
    this.#seen.set(process, seen);
    process.api.on("member-reap", ({ name }) => seen.delete(name));
    process.api.on("member-restart", ({ name, processId }) => {
      const ids = seen.get(name) ?? [];
      if (ids.includes(processId!))
        this.#run.report("restarts: again", `${process.name} reports ${processId} of ${name} again`);
      seen.set(name, [...ids, processId!]);
    });
  }

  check(): void {
    for (const process of this.#run.nodes) {
      const seen = this.#seen.get(process)!;
      // The event of a starting member follows when its start has ended.
      for (const { name, processId, reservedTags } of process.api.alive())
        if (processId && !seen.has(name) && !isStarting(reservedTags)) seen.set(name, [processId]);
    }
  }

  *unmet(): Iterable<Violation> {
    const { nodes } = this.#run;
    this.check();
    for (const owner of nodes) {
      const { name, processId } = owner.api.local();
      for (const other of zoneOf(nodes, owner)) {
        const shown = other.api.member(name)?.processId;
        const reported = this.#seen.get(other)!.get(name)?.at(-1) ?? shown;
        if (shown !== processId) yield { kind: "restarts: id", text: `${other.name} shows ${shown} for ${owner.name}` };
        else if (reported !== shown)
          yield { kind: "restarts: no event", text: `${other.name} has not reported ${owner.name}` };
      }
    }
  }
}
