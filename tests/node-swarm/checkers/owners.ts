/** Runs the program of `tests/owner-model` on each node, and judges its records: hand-overs, the cache and scheduled jobs. */

import { brokenInvariants } from "../../../packages/features/src/ring/protocol/testing/invariants.ts";
import { LIMITS_MS } from "../../owner-model/cache.ts";
import { type Disturbance, JOBS, KEYS, type OwnerEvent, type OwnerFact } from "../../owner-model/facts.ts";
import { OwnerProgram } from "../../owner-model/program.ts";
import { AFTERMATH_MS, NEVER, Timeline } from "../../owner-model/timeline.ts";
import { findingsOf } from "../../owner-model/verdict.ts";
import type { Checker, Context, Process, Violation } from "../checker.ts";
import type { Call, Step, Use } from "../history.ts";
import { type HandOverStates, handOversOf } from "./hand-over-states.ts";

/** These findings compare with times that hold on a LAN. `RecoveryChecker` still demands that distant members run their jobs. */
const lanTimes = ["cache: slow call", "jobs: tick does not run"];

export class OwnerChecker implements Checker {
  readonly #run: Context;
  readonly #programs = new Map<Process, OwnerProgram>();
  readonly #handOvers = new Map<Process, () => HandOverStates[]>();
  readonly #events: OwnerEvent[] = [];
  /** A later step with the same `setting` ends a disturbance. */
  readonly #disturbances: (Disturbance & { to: number; readonly setting: string })[] = [];
  #lastAt = 0;
  #isProbed = false;

  constructor(run: Context) {
    this.#run = run;
  }

  onStart(process: Process): void {
    const { history, pool, library } = this.#run;
    const program = new OwnerProgram(process.api, library, {
      ...history.owners!,
      process: process.name,
      tags: {},
      record: (fact) => this.#record(process, fact),
      sleep: (ms) => this.#sleep(process, ms),
      wallNow: () => pool.now() + process.machine.clockOffsetMs,
    });
    this.#programs.set(process, program);
    const { parts } = history.owners!;
    process.service = {
      ring: parts.includes("documents") ? process.api.ring() : undefined,
      cache: this.#readsTimeOut ? undefined : program.cache,
      lastRuns: new Map(parts.includes("jobs") ? Object.keys(JOBS).map((job) => [job, 0]) : []),
    };
    this.#handOvers.set(process, handOversOf(process.api));
    process.api.on("member-join", () => this.#readAtReunion());
  }

  onEnd(process: Process, ended: Promise<boolean>): void {
    this.#record(process, { type: process.ending === "leave" ? "leaving" : "killed" });
    this.#endDisturbance(`pause ${process.machine.name}`);
    if (process.ending === "leave") void ended.then((hasLeft) => hasLeft && this.#record(process, { type: "left" }));
  }

  onKill(process: Process): void {
    if (process.ending === "leave") this.#record(process, { type: "killed" });
  }

  onCall(call: Call, process: Process): void {
    if (call.do === "use") void this.#use(process, call);
  }

  onFault(step: Step): void {
    const setting = "on" in step && step.do !== "cut" ? `${step.do} ${step.on}` : step.do;
    const begin = (kind: Disturbance["kind"], members: readonly string[], ms = NEVER) =>
      this.#disturbances.push({ kind, members, setting, from: this.#now(), to: this.#now() + ms });
    if (step.do !== "cut" && step.do !== "pause") this.#endDisturbance(setting);
    if (step.do === "heal") for (const ended of ["partition", "cut"]) this.#endDisturbance(ended);
    else if (step.do === "partition") begin("partition", step.side);
    else if (step.do === "cut") begin("cut", [step.on, step.from]);
    else if (step.do === "pause") begin("pause", [step.on], step.ms);
    else if (step.do === "clock" && step.offsetMs !== 0) begin("clock", [step.on]);
    else if ((step.do === "turn" && step.ms > 0) || (step.do === "link" && step.loss)) begin("delay", [step.on]);
  }

  check(): void {
    for (const process of this.#run.nodes) {
      this.#programs.get(process)!.recordMembers();
      for (const states of this.#handOvers.get(process)!())
        for (const text of brokenInvariants(states))
          this.#run.report("hand-over: broken invariant", `${process.name}: ${text}`);
    }
  }

  onHealed(): void {
    for (const { setting } of this.#disturbances) this.#endDisturbance(setting);
  }

  async *unmet(): AsyncIterable<Violation> {
    if (!this.#isProbed) await this.#probe();
    const findings = [...findingsOf(new Timeline(this.#events, this.#disturbances, this.#now()))];
    for (const { holds, kind, text } of findings)
      if (holds !== "eventually" && !this.#isDueToDistance(kind)) this.#run.report(kind, text);
    yield* findings.filter(({ holds }) => holds === "eventually");
  }

  /** `get` misses if the round trip to the owner exceeds its time limit. */
  get #readsTimeOut(): boolean {
    return (this.#run.history.roundTripMs ?? 0) >= LIMITS_MS.get;
  }

  #isDueToDistance(kind: string): boolean {
    if (kind === "cache: entry lost") return this.#readsTimeOut;
    return this.#run.history.roundTripMs !== undefined && lanTimes.includes(kind);
  }

  /** The promise of the cache holds from the instant at which the last member list is complete. */
  #readAtReunion(): void {
    const { nodes, pool } = this.#run;
    if (!this.#disturbances.some(({ kind }) => kind === "partition")) return;
    if (nodes.some(({ api }) => api.alive().length < nodes.length - 1)) return;
    for (const process of nodes)
      if (process.machine.pausedUntil <= pool.now() && this.#programs.has(process))
        void this.#use(process, { call: "get" });
  }

  /** Uses all keys when the members have met again, and once more when the row "Calm" applies. */
  async #probe(): Promise<void> {
    this.#isProbed = true;
    const { nodes, pool, isOrderly } = this.#run;
    const useAll = async (...calls: Use["call"][]) => {
      for (const call of calls) {
        for (const process of call === "set" ? nodes.slice(0, 1) : nodes) void this.#use(process, { call });
        await pool.advance(600);
      }
    };
    await useAll("get", "edit");
    if (!isOrderly) await pool.advance(AFTERMATH_MS);
    await useAll("fetch", "set", "get", "edit");
  }

  async #use(process: Process, { call, keys = KEYS.join(""), ms = 0, times = 1, everyMs = 0 }: Use): Promise<void> {
    const program = this.#programs.get(process)!;
    for (let i = 0; i < times && !process.ending; i++) {
      program.recordMembers();
      for (const key of ["clear", "drain", "tag"].includes(call) ? [""] : keys) program.call(call, key, ms);
      if (i + 1 < times) await this.#sleep(process, everyMs);
    }
  }

  /** A timer of the process. After a pause it fires before the node has read its sockets. */
  async #sleep({ machine }: Process, ms: number): Promise<void> {
    const { pool } = this.#run;
    for (let leftMs = ms; leftMs > 0; leftMs = machine.pausedUntil - 1 - pool.now()) await pool.advance(leftMs);
  }

  #endDisturbance(setting: string): void {
    for (const one of this.#disturbances) if (one.setting === setting) one.to = Math.min(one.to, this.#now());
  }

  #record({ name, service }: Process, fact: OwnerFact): void {
    if (fact.type === "began" && fact.is === "run") service!.lastRuns.set(fact.job, this.#run.pool.now());
    if (fact.type === "began" && fact.is === "drain") service!.hasDrained = true;
    this.#events.push({ ...fact, process: name, at: this.#now() });
    this.#run.note(`${name} ${Object.values(fact).join(" ")}`);
  }

  /** The time since the start of the history. Fractions keep the order within a millisecond. */
  #now(): number {
    const { pool, started } = this.#run;
    this.#lastAt = Math.max(pool.now() - started[0]!.startedAt, this.#lastAt + 1e-6);
    return this.#lastAt;
  }
}
