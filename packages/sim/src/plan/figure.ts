/** Types of the figures in a plan: each has its unit, its formula and the source of the formula. */

/** The unit of a figure. */
export type FigureUnit = "bytes/s" | "packets/s" | "ms" | "bytes" | "per second" | "per day" | "share" | "count";

/** One prediction of a plan, with its formula and the source of the formula. */
export interface Figure {
  /** Name in JSON, in camelCase. */
  readonly key: string;
  /** Title in text output, such as "all have it". */
  readonly title: string;
  /** Null when there is no value, such as a time that is never reached or the rate of a disabled activity. */
  readonly value: number | null;
  /** Unit of `value`. */
  readonly unit: FigureUnit;
  /** The formula, on one line. */
  readonly formula: string;
  /** A section of a paper, or a source file of this repository. */
  readonly source: string;
}

/** The figures of a plan on one topic. */
export interface FigureGroup {
  /** Name in JSON. */
  readonly key: string;
  /** Heading in text output. */
  readonly title: string;
  /** The group's figures. */
  readonly figures: readonly Figure[];
}

/** Makes figures whose key is also the field of `values` that has their value. */
export function figuresOf<K extends string>(values: Readonly<Record<K, unknown>>) {
  return (key: K, title: string, unit: FigureUnit, formula: string, source: string): Figure => {
    return { key, title, value: values[key] as number | null, unit, formula, source };
  };
}

/** Papers, as the sources name them. */
export const papers = {
  swim: "SWIM (Das, Gupta, Motivala 2002)",
  lifeguard: "Lifeguard (Dadgar, Phillips, Currey 2018)",
  demers: "Demers et al. 1987",
  pittel: "Pittel 1987",
  rfc6298: "RFC 6298",
} as const;
