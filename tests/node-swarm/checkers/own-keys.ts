/**
 * A member's own keys (docs/guides/replicated-state.md): all members get the keys of its present process, no read and no watch shows
 * them while it is failed or has left, and a key with a time to live expires everywhere.
 */
import {
  type Checker,
  type Context,
  idOf,
  type Process,
  turnMsSince,
  type Violation,
  valueFor,
  zoneOf,
} from "../checker.ts";
import { type Call, has } from "../history.ts";

/** Longest time that a value travels in the network. A copy may expire later by this, and by its waits at paused processes: ms. */
const TRANSIT_MS = 50;

/** A pause of a process that lacked a value, during which a packet with the value may have waited. */
interface Wait {
  readonly process: Process;
  readonly from: number;
  readonly until: number;
}

/** A value with a time to live. */
interface Expiring {
  readonly setAt: number;
  readonly waits: Wait[];
  /** The latest end of each copy. It is fixed when the copy arrives: later pauses do not delay it. */
  readonly ends: Map<Process, number>;
}

export class OwnKeyChecker implements Checker {
  readonly #run: Context;
  /** By the id of a value: when it expires. */
  readonly #expiries: number[] = [];
  readonly #expiring = new Map<number, Expiring>();
  /** By the id of a value. */
  readonly #writers: Process[] = [];
  /** The ids of each process's values, by key. */
  readonly #written = new Map<Process, Map<string, number>>();
  /** The keys that each process has according to a watch, by owner. */
  readonly #watched = new Map<Process, Map<string, Set<string>>>();

  constructor(run: Context) {
    this.#run = run;
  }

  onStart(process: Process): void {
    this.#written.set(process, new Map());
    void this.#watch(process);
  }

  async #watch(process: Process): Promise<void> {
    const owners = new Map<string, Set<string>>();
    this.#watched.set(process, owners);
    for await (const { member, key, after } of process.api.state.watch("", { initial: true })) {
      const keys = owners.get(member) ?? new Set();
      keys[after === undefined ? "delete" : "add"](key);
      if (keys.size > 0) owners.set(member, keys);
      else owners.delete(member);
    }
  }

  onCall(call: Call, process: Process): void {
    const run = this.#run;
    const written = this.#written.get(process)!;
    if (call.do === "set-own") {
      const { key, ttl, bytes } = call;
      const id = this.#expiries.push(run.pool.now() + (ttl ?? Number.POSITIVE_INFINITY)) - 1;
      written.set(key, id);
      this.#writers[id] = process;
      if (ttl)
        this.#expiring.set(id, {
          setAt: run.pool.now(),
          waits: [],
          ends: new Map([[process, this.#expiries[id]! + TRANSIT_MS]]),
        });
      void run.call(
        process,
        `state.set ${key}=${id}`,
        process.api.state.set(key, valueFor(id, bytes), ttl ? { ttl } : {}),
      );
    } else if (call.do === "delete-own") {
      written.delete(call.key);
      void run.call(process, `state.delete ${call.key}`, process.api.state.delete(call.key));
    }
  }

  check(): void {
    const { nodes, pool, history } = this.#run;
    this.#checkWriters();
    this.#checkDeparted();
    if (has(history, "clock") || this.#expiring.size === 0) return;
    const now = pool.now();
    for (const process of nodes) {
      const { name, api, machine } = process;
      const isPaused = machine.pausedUntil > now;
      for (const owner of api.state.members())
        for (const [key, id] of this.#read(api.state.of(owner))) {
          const ends = this.#expiring.get(id)?.ends;
          if (!ends) continue;
          if (!ends.has(process)) ends.set(process, this.#latestEnd(id));
          if (!isPaused && ends.get(process)! + turnMsSince(machine, this.#expiries[id]!) < now)
            this.#run.report(
              "own keys: ttl",
              `${name} has ${key}=${id} of ${owner} ${now - this.#expiries[id]!} ms after its end`,
            );
        }
      if (isPaused) this.#notePause(process);
    }
  }

  *unmet(): Iterable<Violation> {
    const { nodes, pool } = this.#run;
    for (const process of nodes) {
      const { state } = process.api;
      const watched = [...this.#watched.get(process)!].flatMap(([owner, keys]) =>
        [...keys].map((key) => `${owner} ${key}`),
      );
      const read = state.members().flatMap((owner) =>
        state
          .of(owner)
          .entries()
          .map(({ key }) => `${owner} ${key}`),
      );
      if (`${watched.sort()}` !== `${read.sort()}`)
        yield {
          kind: "own keys: watch differs",
          text: `${process.name} has [${read}], and its watch has [${watched}]`,
        };
    }
    for (const owner of nodes) {
      const living = [...this.#written.get(owner)!].filter(([, id]) => this.#expiries[id]! > pool.now());
      const expected = living.sort().join(" ");
      for (const { name, api } of zoneOf(nodes, owner)) {
        const found = this.#read(api.state.of(owner.machine.name)).join(" ");
        if (found !== expected)
          yield {
            kind: "own keys: differ",
            text: `${name} has [${found}] of ${owner.name}, which has set [${expected}]`,
          };
      }
    }
  }

  /** No node shows the keys of an earlier process together with the `processId` of a later one. */
  #checkWriters(): void {
    const { nodes, started } = this.#run;
    for (const { name, api } of nodes)
      for (const { name: owner, processId } of api.alive()) {
        const keys = this.#read(api.state.of(owner));
        const shown = keys.length > 0 && processId && started.find((one) => one.api.local().processId === processId);
        for (const [key, id] of shown ? keys : [])
          if (this.#writers[id]!.startedAt < (shown as Process).startedAt)
            this.#run.report("own keys: earlier process", `${name} shows ${key}=${id} of ${this.#writers[id]!.name}`);
      }
  }

  #checkDeparted(): void {
    for (const process of this.#run.nodes) {
      const { name, api, machine } = process;
      const hasDeparted = (owner: string) => ["failed", "left"].includes(api.member(owner)?.status ?? "");
      for (const owner of api.state.members().filter(hasDeparted))
        this.#run.report("own keys: departed member", `${name} shows the keys of ${owner}`);
      // The changes of a process with slow turns wait for their turn.
      if (machine.turnMs > 0) continue;
      for (const owner of [...this.#watched.get(process)!.keys()].filter(hasDeparted))
        this.#run.report("own keys: watch not told", `the watch of ${name} still has keys of ${owner}`);
    }
  }

  #notePause(process: Process): void {
    const [from, until] = [this.#run.pool.now(), process.machine.pausedUntil];
    for (const [id, { waits, ends }] of this.#expiring) {
      const isNoted = waits.some((wait) => wait.process === process && wait.until === until);
      if (!isNoted && !ends.has(process) && from < this.#latestEnd(id)) waits.push({ process, from, until });
    }
  }

  /** For a copy that arrives now, by way of any of the processes that were paused or slow. */
  #latestEnd(id: number): number {
    // `pausedUntil` is 1 ms after the end of the pause.
    const over = this.#expiring.get(id)!.waits.filter(({ until }) => until - 1 <= this.#run.pool.now());
    const machines = new Set(this.#run.started.map(({ machine }) => machine));
    // A message waits for the next turn of its sender, and of its receiver.
    const slowMs = [...machines].reduce((sum, one) => sum + 2 * turnMsSince(one, this.#expiring.get(id)!.setAt), 0);
    return over.reduce((end, { from, until }) => end + until - from, this.#expiries[id]! + TRANSIT_MS + slowMs);
  }

  /** Leaves out the keys of roll-outs. */
  #read(state: ReturnType<Process["api"]["state"]["of"]>): [key: string, id: number][] {
    return state.entries().flatMap(({ key, value }) => (key.length === 1 ? [[key, idOf(value)!]] : []));
  }
}
