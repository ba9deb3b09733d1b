/**
 * Experiments: named, repeatable measurements with settings. An experiment runs as a generator that yields regularly, so
 * that its caller can show the progress, stop it (the report keeps what has been measured) and do other work in between.
 * The simulator itself never waits and uses no real clock.
 */
import type { Cell, Report } from "./report.ts";

/** A setting of an experiment: a command-line flag with its bounds. */
export interface Setting {
  /** Name in camelCase, with the unit if there is one; the flag is `--kebab-case`. */
  readonly name: string;
  /** The flag's help text. */
  readonly help: string;
  /** Type of the value. */
  readonly kind: "integer" | "number" | "share" | "duration" | "text" | "flag" | "list";
  /** Shares are 0 … 1, durations ms, lists comma-separated numbers as text. */
  readonly default: Cell | boolean;
  /** Smallest allowed value. */
  readonly min?: number;
  /** Largest allowed value. */
  readonly max?: number;
  /** For lists: only whole numbers are allowed. */
  readonly whole?: boolean;
  /** For texts: the allowed values. */
  readonly choices?: readonly string[];
}

/** The values of an experiment's settings, by name. */
export type Settings = Readonly<Record<string, Cell | boolean>>;

/** Settings that are valid alone but not together. An experiment throws it before its first measurement. */
export class SettingError extends RangeError {}

/** Progress of a run, 0 … 1, and its current activity. */
export interface Progress {
  /** Completed share of the run. */
  readonly share: number;
  /** The current activity. */
  readonly doing: string;
}

/** A named, repeatable measurement in the simulator. */
export interface Experiment {
  /** The name for `hearsay sim run`. */
  readonly name: string;
  /** Description in one line. */
  readonly summary: string;
  /** The accepted settings. */
  readonly settings: readonly Setting[];
  /** Heap that a run may need: MB. Only where it exceeds the memory for the member lists. */
  heapMb?(settings: Settings): number;
  /** Runs the experiment and fills the report. The same seed and settings give the same values. */
  run(report: Report, settings: Settings): Generator<Progress, void, void>;
}

/** The part of a world that these functions need, independent of its machines. */
export interface Steppable {
  readonly now: number;
  readonly nodes: { readonly length: number };
  run(ms: number): void;
}

/**
 * Virtual time simulated between two yields, for pools of `n` nodes: ms. It takes some ten to hundred ms of computing.
 */
export function stepMs(n: number): number {
  return Math.max(20, Math.min(1000, 200_000 / Math.max(1, n)));
}

/**
 * Remaining times below this are rounding errors: ms. Such a small step might not advance the clock, and the loop would
 * never end.
 */
const nothingMs = 1e-6;

/** A part of a run, which can be stopped after each step. It yields the size of the step, usually in virtual ms. */
export type Steps<T = void> = Generator<number, T, void>;

/** Runs a world for `ms`, in steps. */
export function* advance(world: Steppable, ms: number): Steps {
  const start = world.now;
  const step = stepMs(world.nodes.length);
  for (let left = ms; left > nothingMs; left = start + ms - world.now) {
    world.run(Math.min(step, left));
    yield Math.min(step, left);
  }
}

/** Runs until `done` holds, called every `everyMs` of virtual time. Returns the elapsed ms, or undefined at the limit. */
export function* advanceUntil(
  world: Steppable,
  done: () => boolean,
  limitMs: number,
  everyMs: number,
): Steps<number | undefined> {
  const start = world.now;
  while (!done()) {
    if (world.now - start >= limitMs - nothingMs) return undefined;
    world.run(Math.min(everyMs, start + limitMs - world.now));
    yield everyMs;
  }
  return world.now - start;
}

/**
 * Runs an experiment to its end and fills the report. Blocks the thread meanwhile.
 * @param settings from `settingsOf`
 */
export function runWhole(experiment: Experiment, report: Report, settings: Settings): void {
  const run = experiment.run(report, settings);
  while (!run.next().done) {
    // Continue.
  }
}

/** The default settings of an experiment with the given changes. */
export function settingsOf(experiment: Experiment, changes: Settings = {}): Settings {
  return { ...Object.fromEntries(experiment.settings.map((setting) => [setting.name, setting.default])), ...changes };
}
