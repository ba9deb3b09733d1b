/**
 * Aggregates (docs/guides/counters.md, docs/fleets/data-centres.md). A reading that states a small error is near the figures of the
 * members that had a value at its age or since. After the recovery, contributors and readers have such a reading of all values.
 */
import type { Aggregate, AggregateReading } from "hearsay";
import { type Checker, type Context, type Machine, type Process, type Violation, zoneOf } from "../checker.ts";

const NAME = "load";
/** A reading whose errors are at most this claims to be exact, and may then be wrong by `TOLERANCE`. */
const EXACT = 0.02;
const TOLERANCE = 0.06;
/** A new process takes part from the next epoch on: the length of an epoch, and the rounds in which it listens, in ms. */
const ENTRY_MS = 60_000;
/** The members of an epoch take their values within this time: ms. */
const SKEW_MS = 10_000;

export class AggregateChecker implements Checker {
  readonly #run: Context;
  readonly #scope: "zone" | "all";
  readonly #open = new Map<Process, Aggregate>();
  readonly #endedAt = new Map<Process, number>();

  constructor(run: Context) {
    this.#run = run;
    this.#scope = run.history.nodes[0]!.zone ? "all" : "zone";
  }

  onStart(process: Process): void {
    const { value } = process.machine.spec;
    if (value !== undefined)
      this.#open.set(
        process,
        process.api.aggregate(NAME, () => value, { scope: this.#scope }),
      );
  }

  onEnd(process: Process): void {
    this.#endedAt.set(process, this.#run.pool.now());
  }

  check(): void {
    for (const process of this.#run.nodes) {
      const reading = this.#read(process);
      if (reading && isExact(reading) && !this.#possibleValues(process, reading).some((one) => isNear(reading, one)))
        this.#run.report("aggregates: wrong but exact", `${process.name} reads ${textOf(reading)}`);
    }
  }

  *unmet(): Iterable<Violation> {
    const values = this.#run.nodes.flatMap(({ machine }) => machine.spec.value ?? []);
    for (const process of this.#run.nodes) {
      const reading = this.#read(process);
      if (reading && isExact(reading) && isNear(reading, values)) continue;
      yield { kind: "aggregates: no exact result", text: `${process.name} reads ${reading && textOf(reading)}` };
    }
  }

  #read(process: Process): AggregateReading | undefined {
    const aggregate = this.#open.get(process);
    return aggregate ? aggregate.read() : process.api.readAggregate(NAME, { scope: this.#scope });
  }

  /** Each list has one value of each machine that must be counted, and of some of the machines that may be. */
  #possibleValues(reader: Process, { age }: AggregateReading): number[][] {
    const takenAt = this.#run.pool.now() - age;
    const counts = new Map<Machine, "must" | "may">();
    for (const process of this.#open.keys()) {
      const endedAt = this.#endedAt.get(process);
      if (endedAt !== undefined && endedAt < takenAt - SKEW_MS) continue;
      const isSteady = endedAt === undefined && process.startedAt < takenAt - ENTRY_MS;
      counts.set(process.machine, isSteady && !this.#hasFailed(process, reader) ? "must" : "may");
    }
    let lists: number[][] = [[]];
    for (const [{ spec }, count] of counts) {
      const longer = lists.map((list) => [...list, spec.value!]);
      lists = count === "must" ? longer : [...longer, ...lists];
    }
    return lists;
  }

  /** Within a zone, a member behind a partition cannot be told from a crashed one. A lost zone has no such excuse. */
  #hasFailed(process: Process, reader: Process): boolean {
    const isFailed = reader.api
      .members()
      .some(({ name, status }) => name === process.machine.name && status === "failed");
    return isFailed && zoneOf([process], reader).length > 0;
  }
}

const isExact = ({ meanError, countError }: AggregateReading) => Math.max(meanError, countError) <= EXACT;

function isNear({ count, mean }: AggregateReading, values: readonly number[]): boolean {
  const trueMean = values.reduce((sum, value) => sum + value, 0) / values.length;
  return Math.abs(count / values.length - 1) <= TOLERANCE && Math.abs(mean / trueMean - 1) <= TOLERANCE;
}

const textOf = ({ count, mean, age, meanError, countError }: AggregateReading) =>
  `a count of ${count} ± ${countError} and a mean of ${mean} ± ${meanError}, ${Math.round(age)} ms old`;
