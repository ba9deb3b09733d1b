/**
 * Reads the settings of an experiment with their types and checks them: a RangeError names the wrong setting. Also
 * derives the seeds of single runs.
 */
import { Rng } from "@hearsay/core";
import type { Experiment, Setting, Settings } from "@hearsay/sim/report/experiment";

export class SettingReader {
  readonly #settings: Settings;
  readonly #known: readonly Setting[];

  constructor(experiment: Pick<Experiment, "settings">, settings: Settings) {
    this.#known = experiment.settings;
    this.#settings = settings;
  }

  number(name: string): number {
    return this.#checked(name, this.#settings[name]);
  }

  text(name: string): string {
    const value = this.#settings[name];
    const { choices } = this.#of(name);
    if (typeof value !== "string" || (choices !== undefined && !choices.includes(value))) {
      throw new RangeError(
        `${name} must be ${choices ? `one of ${choices.join(", ")}` : "a string"}, received ${JSON.stringify(value)}`,
      );
    }
    return value;
  }

  flag(name: string): boolean {
    return this.#settings[name] === true;
  }

  /** Numbers separated by commas, at least one, each within the setting's bounds. A single number is allowed. */
  list(name: string): number[] {
    const value = this.#settings[name];
    const parts = typeof value === "string" ? value.split(",") : [value];
    return parts.map((part) =>
      this.#checked(name, typeof part === "string" && part.trim() !== "" ? Number(part) : part),
    );
  }

  #checked(name: string, value: unknown): number {
    const { kind, min = Number.NEGATIVE_INFINITY, max = Number.POSITIVE_INFINITY } = this.#of(name);
    const whole = kind === "integer";
    if (typeof value !== "number" || !(value >= min && value <= max) || (whole && !Number.isInteger(value))) {
      throw new RangeError(
        `${name} must be ${whole ? "an integer" : "a number"} from ${min} to ${max}, received ${JSON.stringify(value)}`,
      );
    }
    return value;
  }

  #of(name: string): Setting {
    const setting = this.#known.find((known) => known.name === name);
    if (setting === undefined) throw new RangeError(`unknown setting ${name}`);
    return setting;
  }
}

/** The seed of one run. The same label gives the same run, regardless of the other measurements. */
export function runSeed(seed: number, label: string): number {
  return new Rng(seed).fork(label).uint32();
}
