/**
 * Declares the settings of an experiment with their types, and checks each value when it is read: a RangeError names the wrong
 * setting. Also derives the seeds of single runs.
 */

import { Rng } from "@hearsay/core";
import type { Experiment, Progress, Setting, Settings } from "@hearsay/sim/report/experiment";
import type { Report } from "@hearsay/sim/report/report";

export interface TypedSetting<T> extends Omit<Setting, "name"> {
  read(name: string, value: unknown): T;
}

type Declarations = Readonly<Record<string, TypedSetting<unknown>>>;

/** The checked values of the declared settings. */
export type ValuesOf<D extends Declarations> = { readonly [Name in keyof D]: ReturnType<D[Name]["read"]> };

interface Definition<D extends Declarations> extends Pick<Experiment, "name" | "summary"> {
  readonly settings: D;
  heapMb?(settings: ValuesOf<D>): number;
  run(report: Report, settings: ValuesOf<D>): Generator<Progress, void, void>;
}

export function defineExperiment<D extends Declarations>(definition: Definition<D>): Experiment {
  const { name, summary, heapMb, run } = definition;
  const declared = Object.entries(definition.settings);
  const valuesOf = (given: Settings) => {
    const getters = declared.map(([key, { read }]) => [key, { enumerable: true, get: () => read(key, given[key]) }]);
    return Object.defineProperties({}, Object.fromEntries(getters)) as ValuesOf<D>;
  };
  return {
    name,
    summary,
    settings: declared.map(([key, { read: _, ...rest }]) => ({ name: key, ...rest })),
    ...(heapMb && { heapMb: (given) => heapMb(valuesOf(given)) }),
    run: (report, given) => run(report, valuesOf(given)),
  };
}

type Bounds = readonly [min: number, max: number];

function numeric(kind: Setting["kind"]) {
  return (help: string, initial: number, [min, max]: Bounds): TypedSetting<number> => {
    const read = (name: string, value: unknown) => checked(name, value, [min, max], kind === "integer");
    return { help, kind, default: initial, min, max, read };
  };
}

/** Numbers separated by commas, at least one, each within the bounds. A single number is allowed. */
function list(help: string, initial: string, [min, max]: Bounds): TypedSetting<number[]> {
  const read = (name: string, value: unknown) =>
    (typeof value === "string" ? value.split(",") : [value]).map((part) =>
      checked(name, typeof part === "string" && part.trim() !== "" ? Number(part) : part, [min, max]),
    );
  return { help, kind: "list", default: initial, min, max, read };
}

function choice<const T extends string>(help: string, initial: NoInfer<T>, choices: readonly T[]): TypedSetting<T> {
  const read = (name: string, value: unknown) => {
    if (choices.includes(value as T)) return value as T;
    throw new RangeError(`${name} must be one of ${choices.join(", ")}, received ${JSON.stringify(value)}`);
  };
  return { help, kind: "text", default: initial, choices, read };
}

function flag(help: string, initial: boolean): TypedSetting<boolean> {
  return { help, kind: "flag", default: initial, read: (_, value) => value === true };
}

/** Each function takes the help text, the default, and the allowed values. */
export const setting = {
  integer: numeric("integer"),
  number: numeric("number"),
  share: numeric("share"),
  duration: numeric("duration"),
  list,
  integers: (...declaration: Parameters<typeof list>) => ({ ...list(...declaration), whole: true }),
  choice,
  flag,
};

function checked(name: string, value: unknown, [min, max]: Bounds, isWhole = false): number {
  if (typeof value === "number" && value >= min && value <= max && (!isWhole || Number.isInteger(value))) return value;
  throw new RangeError(
    `${name} must be ${isWhole ? "an integer" : "a number"} from ${min} to ${max}, received ${JSON.stringify(value)}`,
  );
}

/** The values of a list in ascending order, without duplicates. */
export function ascending(values: readonly number[]): number[] {
  return [...new Set(values)].sort((a, b) => a - b);
}

/** The pool sizes to measure. A single size is preceded by the smaller ones of `ladder`, which show the growth. */
export function sizesOf(nodes: readonly number[], ladder: readonly number[]): number[] {
  const given = ascending(nodes);
  return given.length === 1 ? [...ladder.filter((size) => size < given[0]!), ...given] : given;
}

/** The seed of one run. The same label gives the same run, regardless of the other measurements. */
export function runSeed(seed: number, label: string): number {
  return new Rng(seed).fork(label).uint32();
}
