/**
 * Shared keys and counters (docs/guides/replicated-state.md, docs/guides/counters.md): an awaited change is there, or its loss was reported. A process never loses
 * a change; the state file, `leave()` and `close()` keep what they promise; a ready node has the data (docs/production/health-checks.md); all members agree in the end.
 */
import type { Counter } from "hearsay";
import {
  type Checker,
  type Context,
  hasWarned,
  type Machine,
  type Process,
  turnMsSince,
  type Violation,
  valueFor,
  zoneOf,
} from "../checker.ts";
import { type Call, RESET, type Scope } from "../history.ts";
import { describe, type Holding, type Item, Ledger, lacking } from "./ledger.ts";

/** `close()` hands the data of a scope over within this time of a write: ms. */
const RECENT_MS = 5000;
/** The warnings of a leave and of a close that no member has confirmed. */
const LOSS_WARNINGS = ["may be lost unless they are in its state file", "its latest writes may be lost"];

/** The data that a machine's state file has to bring back. */
interface Saved {
  /** At the latest save. */
  readonly synced: Holding;
  /** The awaited writes, deletions and additions, which only a power cut may lose. */
  readonly logged: Holding;
  /** By scope: the additions that awaited resets have removed, and that only a power cut may bring back. */
  readonly resets: Map<Scope, bigint>;
}

export class SharedDataChecker implements Checker {
  readonly #run: Context;
  readonly #ledger: Ledger;
  readonly #held = new Map<Process, Holding>();
  readonly #saved = new Map<Machine, Saved>();
  /** The data of each process when it became ready. */
  readonly #atReady = new Map<Process, { readonly at: number; readonly holding: Holding }>();
  /** By the time of a check: the data of the processes that were ready. */
  readonly #past: { readonly at: number; readonly holdings: Map<Process, Holding> }[] = [];
  /** The counters that a process has deleted, with the additions that it knew. */
  readonly #deleted: { readonly process: Process; readonly counter: Counter; readonly value: bigint }[] = [];
  /** When each process began its latest write in each scope. */
  readonly #writtenAt = new Map<Process, Map<Scope, number>>();
  #endings = 0;

  constructor(run: Context) {
    this.#run = run;
    this.#ledger = new Ledger(run.history);
  }

  onStart(process: Process): void {
    const holding = this.#look(process);
    const saved = this.#saved.get(process.machine);
    const lost = saved && (lacking(holding, saved.synced) ?? lacking(holding, saved.logged));
    if (lost) this.#run.report("shared data: state file", `${process.name} starts with ${lost}`);
    for (const [scope, removed] of saved?.resets ?? [])
      if ((process.api.counter(RESET, { scope }).value() & removed) !== 0n)
        this.#run.report("shared data: state file", `${process.name} starts with additions that it has deleted`);
    // A saved deletion also wins against the earlier writes that arrive later.
    for (const [item, held] of [...(saved?.logged ?? []), ...(saved?.synced ?? [])])
      if (typeof held === "object" && held.id === undefined && !holding.has(item)) holding.set(item, held);
  }

  onCall(call: Call, process: Process): void {
    const run = this.#run;
    const { api, machine } = process;
    const calledAt = run.pool.now();
    if (call.do === "set" || call.do === "delete") {
      const { key, scope } = call;
      const held = this.#look(process);
      const [item, write] = this.#ledger.write(process, key, scope, held, run.pool.now(), call.do === "delete");
      const writing =
        call.do === "set"
          ? api.shared.set(key, valueFor(write.id!, call.bytes), { scope })
          : api.shared.delete(key, { scope });
      void run.call<unknown>(process, `shared.${call.do} ${describe(item, write)}`, writing).then((result) => {
        if (result && !process.ending) this.#onWritten(process, scope, calledAt);
        if (result && !process.ending) this.#held.set(process, new Map(this.#held.get(process)).set(item, write));
        if (result && machine.spec.hasStateFile) this.#savedOn(machine).logged.set(item, write);
      });
    } else if (call.do === "add") {
      const [item, amount] = this.#ledger.add(process, call.counter, call.scope);
      if (amount === 0n) return;
      const adding = api.counter(call.counter, { scope: call.scope }).add(Number(amount));
      void run.call(process, `counter.add ${describe(item, amount)}`, adding).then((result) => {
        if (result && !process.ending) this.#onWritten(process, call.scope, calledAt);
        // An addition that was not saved counts, too.
        if (!process.ending) this.#held.set(process, include(new Map(this.#held.get(process)), item, amount));
        if (result && machine.spec.hasStateFile) include(this.#savedOn(machine).logged, item, amount);
      });
    } else if (call.do === "add-expiring") {
      void run.call(process, "counter.add with a ttl", api.counter("expiring").add(1, { ttl: call.ttl }));
    } else if (call.do === "reset") {
      const counter = api.counter(RESET, { scope: call.scope });
      const value = counter.value();
      this.#ledger.reset(process, RESET, call.scope, value);
      void run.call(process, `counter.delete ${call.scope}`, counter.delete()).then((result) => {
        if (result && value > 0n && !process.ending) this.#onWritten(process, call.scope, calledAt);
        if (result) this.#deleted.push({ process, counter, value });
        if (result && machine.spec.hasStateFile) this.#savedOn(machine).resets.set(call.scope, value);
      });
    } else if (call.do === "save" && machine.spec.hasStateFile) {
      const holding = this.#look(process);
      void run.call(process, "saveState", api.saveState()).then((result) => {
        if (result) this.#onSaved(machine, holding);
      });
    }
  }

  onEnd(process: Process, ended: Promise<boolean>): void {
    const { machine, ending } = process;
    const holding = this.#look(process);
    const endings = ++this.#endings;
    const endingAt = this.#run.pool.now();
    const mates = zoneOf(this.#run.nodes, process).filter(
      (mate) => process.api.member(mate.machine.name)?.status === "alive" && this.#atReady.has(mate),
    );
    if (ending === "power-cut") {
      this.#savedOn(machine).logged.clear();
      this.#savedOn(machine).resets.clear();
    }
    void ended.then((isOrderly) => {
      if (!isOrderly) return;
      if (machine.spec.hasStateFile && machine.fullUntil < endingAt) this.#onSaved(machine, holding);
      // Otherwise the member that took the data may have ended since.
      if (endings !== this.#endings || LOSS_WARNINGS.some((words) => hasWarned(machine, words))) return;
      const isRecent = ({ scope }: Item) =>
        endingAt < (this.#writtenAt.get(process)?.get(scope) ?? Number.NEGATIVE_INFINITY) + RECENT_MS;
      if (ending === "leave") this.#checkCopies(process, holding, mates, endingAt);
      else if (mates.length > 0)
        this.#checkCopies(process, new Map([...holding].filter(([item]) => isRecent(item))), mates, endingAt);
    });
  }

  /**
   * One member has the data of a process that has ended without a warning. In a calm pool, two members have them.
   * @param mates the ready members of its zone that the process knew to be alive
   */
  #checkCopies(process: Process, holding: Holding, mates: readonly Process[], endingAt: number): void {
    const run = this.#run;
    const others = run.nodes.map((other) => this.#look(other));
    const isCalm = run.disturbedAt < endingAt && process.leaveTimeoutMs === undefined;
    const responds = (mate: Process) => run.reaches(process, mate) && turnMsSince(mate.machine, endingAt) === 0;
    const needsTwo = isCalm && mates.length >= 2 && mates.every(responds);
    for (const datum of holding) {
      const copies = others.filter((other) => !lacking(other, new Map([datum]))).length;
      const text = `${process.name} has ended by ${process.ending}() without a warning, and ${copies} members have ${describe(...datum)}`;
      if (others.length > 0 && copies === 0) run.report(`shared data: ${process.ending}`, text);
      else if (needsTwo && copies < 2) run.report("shared data: second copy", text);
    }
  }

  #onWritten(process: Process, scope: Scope, at: number): void {
    this.#writtenAt.set(process, new Map(this.#writtenAt.get(process)).set(scope, at));
  }

  onFiles(step: "back-up" | "restore", machine: Machine): void {
    if (step === "restore") this.#saved.delete(machine);
  }

  check(): void {
    const { nodes, pool } = this.#run;
    for (const { process, counter, value } of this.#deleted)
      if (!process.ending && (counter.value() & value) !== 0n)
        this.#run.report("shared data: deleted counter", `${process.name} has additions that it has deleted`);
    const holdings = new Map(nodes.map((process) => [process, this.#look(process)]));
    for (const process of nodes) if (!this.#atReady.has(process)) holdings.delete(process);
    this.#past.push({ at: pool.now(), holdings });
  }

  *unmet(): Iterable<Violation> {
    const first = new Map<Item, [Process, string]>();
    const items = new Set(this.#run.nodes.flatMap((process) => [...this.#look(process).keys()]));
    for (const process of this.#run.nodes)
      for (const item of items) {
        if (item.scope === "zone" && item.zone !== process.machine.spec.zone) continue;
        const text = describe(item, this.#held.get(process)!.get(item));
        const [other, otherText] = first.get(item) ?? [process, text];
        first.set(item, [other, otherText]);
        if (text !== otherText)
          yield { kind: "shared data: differ", text: `${process.name} has ${text}, ${other.name} has ${otherText}` };
      }
  }

  /** Reads the data of a process, and compares them with those that it had. */
  #look(process: Process): Holding {
    const before: Holding = this.#held.get(process) ?? new Map();
    const holding = this.#ledger.read(process, before);
    const lost = lacking(holding, before);
    if (lost) this.#run.report("shared data: lost", `${process.name} has ${lost}`);
    for (const [item, held] of holding) {
      const last = before.get(item);
      if (typeof held === "bigint" && (held & ~item.sum) !== 0n)
        this.#run.report("shared data: counted twice", `${process.name} has ${describe(item, held)}`);
      if (typeof held === "object" && typeof last === "object" && held !== last && !lost) this.#ledger.beat(held, last);
    }
    this.#held.set(process, holding);
    return holding;
  }

  /** The node has to have the data that one ready member had when the node began to start, or when that member became ready. */
  onReady(process: Process): void {
    const run = this.#run;
    const holding = this.#look(process);
    const mates = zoneOf(run.started, process).filter(({ machine }) => machine !== process.machine);
    const atStart = this.#past.findLast(({ at }) => at < process.startedAt)?.holdings;
    const sources = mates.flatMap((mate) => {
      const ready = this.#atReady.get(mate);
      const isLater = ready && ready.at >= process.startedAt;
      return atStart?.get(mate) ?? (isLater || (ready && !mate.ending) ? ready.holding : []);
    });
    this.#atReady.set(process, { at: run.pool.now(), holding });
    if (!atStart || hasWarned(process.machine, "initial sync timed out")) return;
    // A seed that is leaving answers, and is not listed.
    if (mates.length > 0 && process.api.members().length === 1 && !mates.some(({ ending }) => ending === "leave"))
      run.report("ready: alone", `${process.name} is ready, and no seed has answered`);
    // If all members that it knows have just started, too, their data are enough.
    const elder = mates.find(
      (mate) => atStart.has(mate) && !mate.ending && process.api.member(mate.machine.name)?.status === "alive",
    );
    if (elder && sources.every((source) => lacking(holding, source, "zone")))
      run.report(
        "ready: data",
        `${process.name} is ready with ${lacking(holding, atStart.get(elder)!, "zone")} of ${elder.name}`,
      );
  }

  #savedOn(machine: Machine): Saved {
    if (!this.#saved.has(machine))
      this.#saved.set(machine, { synced: new Map(), logged: new Map(), resets: new Map() });
    return this.#saved.get(machine)!;
  }

  #onSaved(machine: Machine, holding: Holding): void {
    for (const [item, held] of holding) this.#savedOn(machine).synced.set(item, held);
  }
}

const include = (holding: Holding, item: Item, amount: bigint): Holding =>
  holding.set(item, ((holding.get(item) as bigint | undefined) ?? 0n) | amount);
