/**
 * Results of an experiment as data: tables and plots. The report is filled during the run, so that a stopped experiment
 * keeps what it has measured. `report-text.ts` prints it and `report-svg.ts` draws its plots.
 */

/** A column of a table. */
export interface Column {
  /** Name in rows and in JSON, in camelCase with the unit: `everyoneMs`. */
  readonly key: string;
  /** Heading in text output: "everyone knows, s". */
  readonly title: string;
  /** Number of decimals. Default 0. */
  readonly digits?: number;
  /** "exponent": `7.2e-12`, for values over many orders of magnitude. */
  readonly style?: "exponent";
}

/** A value in a table or a setting. Null: no value. */
export type Cell = number | string | null;
/** A row of a table: its values by `Column.key`. */
export type Row = Readonly<Record<string, Cell>>;

/** A table of a report. */
export interface Table {
  /** Name in file names and in JSON: "spread-by-size". */
  readonly name: string;
  /** The heading. */
  readonly title: string;
  /** The column definitions. */
  readonly columns: readonly Column[];
  /** The measured rows. */
  readonly rows: Row[];
}

/** An axis of a plot. */
export interface Axis {
  /** The axis label. */
  readonly title: string;
  /** Default "linear". */
  readonly scale?: "linear" | "log";
}

/** One line of a plot. */
export interface Series {
  /** Label in the legend. */
  readonly name: string;
  /** Measured values are drawn as points with a line, theory as a dashed line. */
  readonly kind: "measured" | "theory";
  /** The data points. */
  readonly points: (readonly [x: number, y: number])[];
}

/** A diagram of a report. `plotSvg` draws it. */
export interface Plot {
  /** Name in file names and in JSON. */
  readonly name: string;
  /** The heading. */
  readonly title: string;
  /** The horizontal axis. */
  readonly x: Axis;
  /** The vertical axis. */
  readonly y: Axis;
  /** The plotted lines. */
  readonly series: Series[];
}

/** The results of an experiment: conclusions, tables, plots and notes. A stopped run keeps the results measured so far. */
export class Report {
  /** The experiment's name. */
  readonly experiment: string;
  /** The run's random seed. */
  readonly seed: number;
  /** All settings, including defaults. */
  readonly settings: Readonly<Record<string, Cell>>;
  /** The main results in a few sentences, computed at the end of the run. Empty if the run was stopped. */
  readonly conclusions: string[] = [];
  /** The measured tables. */
  readonly tables: Table[] = [];
  /** The diagrams. */
  readonly plots: Plot[] = [];
  /** Explanations for the reader: what was compared, what a column means, what was left out. */
  readonly notes: string[] = [];
  /** Failed checks of the experiment. The experiment has failed if there are any. */
  readonly failures: string[] = [];
  /** False when the run was stopped. */
  complete = true;

  constructor(experiment: string, seed: number, settings: Readonly<Record<string, Cell>>) {
    this.experiment = experiment;
    this.seed = seed;
    this.settings = settings;
  }

  /** Adds an empty table. */
  table(name: string, title: string, columns: readonly Column[]): Table {
    const table: Table = { name, title, columns, rows: [] };
    this.tables.push(table);
    return table;
  }

  /** Adds an empty plot. */
  plot(name: string, title: string, x: Axis, y: Axis): Plot {
    const plot: Plot = { name, title, x, y, series: [] };
    this.plots.push(plot);
    return plot;
  }

  /** The series with this name in a plot, created on first use. */
  series(plot: Plot, name: string, kind: Series["kind"] = "measured"): Series {
    const known = plot.series.find((series) => series.name === name);
    if (known) return known;
    const series: Series = { name, kind, points: [] };
    plot.series.push(series);
    return series;
  }

  /** Plain data in a fixed order: equal reports give equal bytes. */
  toJSON(): object {
    const { experiment, seed, settings, complete, conclusions, tables, plots, notes, failures } = this;
    const concluded = conclusions.length > 0 ? { conclusions } : {};
    const failed = failures.length > 0 ? { failures } : {};
    return { experiment, seed, settings, complete, ...concluded, tables, plots, notes, ...failed };
  }
}
