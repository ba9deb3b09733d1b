/** A member's own keys (docs/state.md): all members get those of its present process, and a key with a time to live expires everywhere. */
import { type Checker, type Context, idOf, type Process, type Violation, valueFor, zoneOf } from "../checker.ts";
import { type Call, has } from "../history.ts";

/** Longest time that a value travels, by which another member's copy may expire later: ms. */
const TRANSIT_MS = 50;

export class OwnKeyChecker implements Checker {
  readonly #run: Context;
  /** By the id of a value: when it expires. */
  readonly #expiries: number[] = [];
  /** The ids of each process's values, by key. */
  readonly #written = new Map<Process, Map<string, number>>();

  constructor(run: Context) {
    this.#run = run;
  }

  onStart(process: Process): void {
    this.#written.set(process, new Map());
  }

  onCall(call: Call, process: Process): void {
    const run = this.#run;
    const written = this.#written.get(process)!;
    if (call.do === "set-own") {
      const { key, ttl, bytes } = call;
      const id = this.#expiries.push(run.pool.now() + (ttl ?? Number.POSITIVE_INFINITY)) - 1;
      written.set(key, id);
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
    if (has(history, "clock") || !this.#expiries.some(Number.isFinite)) return;
    for (const { name, api, machine } of nodes) {
      if (machine.pausedUntil > pool.now()) continue;
      for (const owner of api.state.members())
        for (const [key, id] of this.#read(api.state.of(owner)))
          if (this.#expiries[id]! + TRANSIT_MS < pool.now())
            this.#run.report(
              "own keys: ttl",
              `${name} has ${key}=${id} of ${owner} ${pool.now() - this.#expiries[id]!} ms after its end`,
            );
    }
  }

  *unmet(): Iterable<Violation> {
    const { nodes, pool } = this.#run;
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

  /** Leaves out the keys of roll-outs. */
  #read(state: ReturnType<Process["api"]["state"]["of"]>): [key: string, id: number][] {
    return state.entries().flatMap(({ key, value }) => (key.length === 1 ? [[key, idOf(value)!]] : []));
  }
}
