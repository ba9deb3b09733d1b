/**
 * The result of a scenario: its transcript, and the same data as tables and a plot. It is filled during the run, so that
 * a stopped run keeps what has happened up to then.
 */
import { Report, type Series, type Table } from "../report/report.ts";
import type { Command, Scenario } from "./scenario.ts";
import { nodesText } from "./syntax.ts";
import { type UpdateLine, updateText } from "./update-log.ts";

/** An expectation that was not met. */
export interface Failure {
  /** Line number in the scenario file. */
  readonly line: number;
  /** The command and the actual state. */
  readonly what: string;
}

/** Width of the column with times. */
const timeWidth = 10;
/** Most event lines under one command, to keep the transcript readable. */
const maxNewsLines = 20;

/** The transcript, the failed expectations and the report of a scenario. `runScenario` fills it. */
export class ScenarioResult {
  /** The parsed scenario. */
  readonly scenario: Scenario;
  /** The run's tables and plots. */
  readonly report: Report;
  /** Lines without line ends. */
  readonly transcript: string[] = [];
  /** The failed expectations. */
  readonly failures: Failure[] = [];
  readonly #commands: Table;
  readonly #events: Table;
  readonly #most: Series;
  readonly #fewest: Series;
  readonly #running: Series;
  /** When the last command ended: virtual ms. */
  lastMs = 0;
  #copied = 0;

  /** @param name name of the report */
  constructor(scenario: Scenario, name: string, seed = scenario.settings.seed) {
    this.scenario = scenario;
    const { config, ...settings } = scenario.settings;
    const flat = Object.fromEntries(Object.entries(config).map(([key, value]) => [key, plain(value)]));
    this.report = new Report(name, seed, { ...settings, ...flat, seed });
    this.#commands = this.report.table("commands", "What was done, and what came of it", [
      { key: "line", title: "line" },
      { key: "atMs", title: "at, ms" },
      { key: "command", title: "command" },
      { key: "tookMs", title: "took, ms" },
      { key: "result", title: "result" },
    ]);
    this.#events = this.report.table("events", "What the nodes said of each other", [
      { key: "line", title: "line" },
      { key: "firstMs", title: "first, ms" },
      { key: "lastMs", title: "last, ms" },
      { key: "kind", title: "event" },
      { key: "about", title: "about" },
      { key: "by", title: "by" },
    ]);
    const plot = this.report.plot(
      "members",
      "Members that the nodes see alive",
      { title: "time, s" },
      { title: "members" },
    );
    this.#running = this.report.series(plot, "processes that run", "theory");
    this.#most = this.report.series(plot, "the most that a node sees");
    this.#fewest = this.report.series(plot, "the fewest that a node sees");
  }

  /** Whether an expectation was not met. */
  get failed(): boolean {
    return this.failures.length > 0;
  }

  /** The transcript as one string. */
  text(): string {
    const end = this.report.complete ? "" : "INCOMPLETE: the run was interrupted.\n";
    return `${this.transcript.join("\n")}\n${end}`;
  }

  toJSON(): object {
    return { ...this.report.toJSON(), failures: this.failures, transcript: this.transcript };
  }

  // Called during a run

  /** @internal Writes the command's line, after the comments before it. */
  begin(command: Command, nowMs: number): void {
    this.#asidesBefore(command.line);
    this.transcript.push(`${timeText(nowMs).padStart(timeWidth)}  ${command.text}`);
  }

  /** @internal Writes the outcome of the command that has just ended. */
  end(command: Command, beganMs: number, nowMs: number, updates: readonly UpdateLine[], outcome: Outcome): void {
    for (const { kind, about, by, firstMs, lastMs } of updates) {
      const cells = { kind, about: nodesText(about, 100), by: nodesText(by, 100) };
      this.#events.rows.push({ line: command.line, firstMs: rounded(firstMs), lastMs: rounded(lastMs), ...cells });
    }
    this.#detail(updates.slice(0, maxNewsLines).map(updateRow));
    if (updates.length > maxNewsLines) this.#detail([`and ${updates.length - maxNewsLines} lines more like these`]);
    this.#detail(outcome.lines);
    if (outcome.failure !== undefined) {
      this.failures.push({ line: command.line, what: `${command.text}: ${outcome.failure}` });
      this.#detail([`FAILED: ${outcome.failure}`]);
    }
    this.lastMs = nowMs;
    this.#commands.rows.push({
      line: command.line,
      atMs: rounded(beganMs),
      command: command.text,
      tookMs: rounded(nowMs - beganMs),
      result: outcome.failure ?? outcome.lines.join("; "),
    });
  }

  /** @internal */
  sample(nowMs: number, running: number, fewest: number, most: number): void {
    const seconds = rounded(nowMs) / 1000;
    this.#running.points.push([seconds, running]);
    this.#fewest.points.push([seconds, fewest]);
    this.#most.points.push([seconds, most]);
  }

  /** @internal */
  finish(): void {
    this.#asidesBefore(Number.POSITIVE_INFINITY);
    while (this.transcript.at(-1) === "") this.transcript.pop();
  }

  #asidesBefore(line: number): void {
    for (const [at, text] of this.scenario.asides) {
      if (at <= this.#copied || at >= line) continue;
      this.#copied = at;
      // Empty lines separate paragraphs; several become one.
      if (text === "" && (this.transcript.length === 0 || this.transcript.at(-1) === "")) continue;
      const indent = text === "" || text.startsWith("#") ? "" : " ".repeat(timeWidth + 2);
      this.transcript.push(`${indent}${text}`);
    }
  }

  #detail(lines: readonly string[]): void {
    for (const line of lines) this.transcript.push(`${" ".repeat(timeWidth + 4)}${line}`);
  }
}

/** Outcome of a command: lines to print under it, and the reason if it failed. */
export interface Outcome {
  readonly lines: readonly string[];
  readonly failure?: string | undefined;
}

function updateRow(line: UpdateLine): string {
  const first = timeText(line.firstMs);
  const last = timeText(line.lastMs);
  const times = first === last ? first : `${first} to ${last}`;
  return `${times.padEnd(2 * timeWidth + 2)}  ${updateText(line)}`;
}

/** `70.000`: seconds of the scenario with three decimals. */
function timeText(ms: number): string {
  return (ms / 1000).toFixed(3);
}

/** Rounds to microseconds, to remove noise of floating-point sums. */
function rounded(ms: number): number {
  return Math.round(ms * 1000) / 1000;
}

function plain(value: number | boolean): number | string {
  return typeof value === "boolean" ? (value ? "on" : "off") : value;
}
