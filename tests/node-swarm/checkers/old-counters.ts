/**
 * The counts of former processes (docs/guides/counters.md, docs/production/health-checks.md). A node is ready only with these counts, however long they travel.
 * Only a fault lets it give up, and `health()` then says so until it has them. A leave and a state file lose none of them.
 */
import { formerMember, oldCounter } from "../../counter-history.ts";
import {
  type Checker,
  type Context,
  eldersOf,
  hasWarned,
  isCalmSince,
  isNotSynced,
  type Machine,
  type Process,
  type Violation,
  zoneOf,
} from "../checker.ts";

export class OldCounterChecker implements Checker {
  readonly #run: Context;
  readonly #counters: readonly string[];
  /** The length of the longest history. */
  readonly #processes: number;
  readonly #counts = new Map<Process, number>();
  /** The count that a machine's state file has to bring back. */
  readonly #saved = new Map<Machine, number>();
  readonly #backups = new Map<Machine, number>();
  /** The ready members at the start of each process, and their lowest count. */
  readonly #owed = new Map<Process, { readonly elders: readonly Process[]; readonly count: number }>();

  constructor(run: Context) {
    this.#run = run;
    this.#counters = Array.from({ length: run.history.age!.counters }, (_, i) => oldCounter(i));
    this.#processes = Math.max(...run.history.nodes.map(({ formerProcesses = 0 }) => formerProcesses));
  }

  onStart(process: Process): void {
    const { machine, name } = process;
    const saved = this.#saved.get(machine) ?? (machine.spec.hasStateFile ? (machine.spec.formerProcesses ?? 0) : 0);
    this.#saved.set(machine, saved);
    const count = this.#look(process);
    if (count < saved) this.#run.report("old counters: state file", `${name} starts with ${count} of ${saved}`);
    const elders = eldersOf(this.#run, process);
    if (elders.some((elder) => this.#run.reaches(process, elder, true)))
      this.#owed.set(process, { elders, count: Math.min(...elders.map((elder) => this.#look(elder))) });
  }

  onReady(process: Process): void {
    const lack = this.#lackOf(process);
    if (lack && (isCalmSince(this.#run, process.startedAt) || !isNotSynced(process)))
      this.#run.report("old counters: ready", `${process.name} is ready with ${lack}`);
  }

  onEnd(process: Process, ended: Promise<boolean>): void {
    const run = this.#run;
    const { machine, name, ending } = process;
    const [count, since, heirs] = [this.#look(process), run.pool.now(), eldersOf(run, process)];
    const hasHeir = heirs.some((heir) => run.reaches(process, heir, true));
    void ended.then((isOrderly) => {
      if (isOrderly && machine.spec.hasStateFile) this.#saved.set(machine, count);
      if (!isOrderly || ending !== "leave" || heirs.length === 0 || heirs.some((heir) => heir.ending)) return;
      const kept = Math.max(...zoneOf(run.nodes, process).map((other) => this.#look(other)));
      if (kept < count && ((hasHeir && isCalmSince(run, since)) || !hasWarned(machine, "may be lost")))
        run.report("old counters: leave", `${name} has left, and a count of ${count} has become ${kept}`);
    });
  }

  onFiles(step: "back-up" | "restore", machine: Machine): void {
    const [from, to] = step === "back-up" ? [this.#saved, this.#backups] : [this.#backups, this.#saved];
    to.set(machine, from.get(machine) ?? 0);
  }

  check(): void {
    for (const process of this.#run.nodes) {
      const lack = this.#lackOf(process);
      if (lack && process.api.health().ready && !isNotSynced(process))
        this.#run.report("old counters: health", `${process.name} has ${lack}, and health() does not say so`);
    }
  }

  *unmet(): Iterable<Violation> {
    const { nodes } = this.#run;
    for (const process of nodes) {
      const { name, api } = process;
      const count = this.#look(process);
      const most = Math.max(...zoneOf(nodes, process).map((other) => this.#look(other)));
      if (count < most) yield { kind: "old counters: differ", text: `${name} has ${count} of ${most}` };
      if (isNotSynced(process)) yield { kind: "old counters: warning stays", text: `${name} reports not-synced` };
      // The histories are unsigned, so nodes that enforce signed claims need not attribute them.
      if (count === 0 || count < this.#processes || this.#run.history.signedClaims) continue;
      for (const member of [0, count >> 1, count - 1].map(formerMember)) {
        const part = api.counter(this.#counters.at(-1)!).contribution(member);
        if (part !== 1n) yield { kind: "old counters: contribution", text: `${name} has ${part} for ${member}` };
      }
    }
  }

  /** Describes the count of a process, if it is below that of all ready members at its start, and these still run. */
  #lackOf(process: Process): string | undefined {
    const [count, owed] = [this.#look(process), this.#owed.get(process)];
    return owed && count < owed.count && !owed.elders.some(({ ending }) => ending)
      ? `${count} of ${owed.count}`
      : undefined;
  }

  /** The lowest value among the counters of a process. */
  #look(process: Process): number {
    const values = this.#counters.map((counter) => Number(process.api.counter(counter).value()));
    const [count, before = 0] = [Math.min(...values), this.#counts.get(process)];
    if (count < before) this.#run.report("old counters: lost", `${process.name} has ${count} after ${before}`);
    if (Math.max(...values) > this.#processes)
      this.#run.report("old counters: counted twice", `${process.name} has ${values} of ${this.#processes}`);
    this.#counts.set(process, count);
    return count;
  }
}
