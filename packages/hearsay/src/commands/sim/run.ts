/** `hearsay sim run`: runs an experiment by name or a scenario from a file, then prints and writes the results. */
import { readFileSync, statSync } from "node:fs";
import { basename, extname } from "node:path";
import { suggestion } from "@hearsay/agent/cli/argv";
import { commandHelp } from "@hearsay/agent/cli/help";
import { HELP } from "@hearsay/agent/cli/main";
import { json } from "@hearsay/agent/cli/output";
import { parseCommand } from "@hearsay/agent/cli/parse";
import {
  type Call,
  CommandError,
  type CommandSpec,
  type FlagSpec,
  type Flags,
  type Io,
  UsageError,
} from "@hearsay/agent/cli/spec";
import { wrap } from "@hearsay/core";
import { decodeText, TextFileError } from "@hearsay/node/disk/text-file";
import {
  type Cell,
  type Experiment,
  type Progress,
  parseScenario,
  Report,
  reportText,
  runScenario,
  ScenarioError,
  ScenarioResult,
  SettingError,
  type Settings,
} from "@hearsay/sim";
import { reportWidth } from "@hearsay/sim/report/report-text";
import { drive } from "./drive.ts";
import { fileNames, type Output, prepare, reason, writeOutput } from "./files.ts";
import { nodesIn, runWithMoreHeap } from "./heap.ts";
import { ProgressLine, spanText } from "./progress.ts";
import { acceptedFlags, kebab, readSettings, settingFlags } from "./settings.ts";

const now = () => performance.now();

/** Ending of an experiment's text file. */
const textEnding = ".txt";
/** Ending of a scenario's text file. `.txt` might overwrite the scenario itself. */
const transcriptEnding = ".transcript";

const RUN_FLAGS: readonly FlagSpec[] = [
  { name: "seed", value: "N", help: "Seed of all random choices. The same seed gives the same output. Default 1." },
  { name: "json", help: "Print JSON instead of text." },
  { name: "out", value: "DIR", help: "Also write JSON, text and pictures (SVG) to this directory." },
];

export async function runCommand(call: Call, words: readonly string[], known: readonly Experiment[]): Promise<number> {
  const wantsHelp = words.some((word) => HELP.has(word));
  const name = subject(words, known);
  if (name === undefined) {
    if (wantsHelp) {
      call.io.out(
        commandHelp(
          simSpec("run", "NAME|FILE", "Runs an experiment, or a scenario from a file.", RUN_FLAGS),
          call.io.columns,
        ),
      );
      return 0;
    }
    throw new CommandError('NAME or FILE is missing (see "hearsay sim list")');
  }
  const experiment = known.find((one) => one.name === name);
  const flags = experiment ? acceptedFlags(experiment.settings) : [];
  if (wantsHelp) {
    const about = experiment
      ? `${experiment.summary.replace(/\.?$/, ".")}`
      : "Runs a scenario, see docs/internals/scenarios.md.";
    const shown = experiment ? settingFlags(experiment.settings) : [];
    call.io.out(
      commandHelp(simSpec("run", experiment ? name : "FILE", about, [...shown, ...RUN_FLAGS]), call.io.columns),
    );
    return 0;
  }
  return explained(`run ${name}`, async () => {
    if (experiment === undefined) checkIsFile(name, known);
    const parsed = parseCommand(simSpec("run", "NAME|FILE", "", [...flags, ...RUN_FLAGS]), words);
    return experiment ? runExperiment(call.io, experiment, parsed.flags) : runFile(call.io, name, parsed.flags);
  });
}

/**
 * The first word that is neither a flag nor a flag's value. Flags may come first; the experiment decides which take a value.
 */
function subject(words: readonly string[], known: readonly Experiment[]): string | undefined {
  const switches = new Set([
    "json",
    ...known.flatMap((one) => one.settings.filter(isSwitch).map((s) => kebab(s.name))),
  ]);
  for (let i = 0; i < words.length; i++) {
    const word = words[i]!;
    if (word === "--") return words[i + 1];
    const [, flag, value] = /^--?([^=]+)(=.*)?$/s.exec(word) ?? [];
    if (flag === undefined) return word;
    if (value === undefined && !switches.has(flag) && !HELP.has(word)) i++;
  }
  return undefined;
}

const isSwitch = ({ kind }: Experiment["settings"][number]) => kind === "flag";

export function simSpec(verb: string, args: string, about: string, flags: readonly FlagSpec[]): CommandSpec {
  const load = () => Promise.reject(new Error('this subcommand cannot be run directly; use "hearsay sim"'));
  return { name: `sim ${verb}`, args, summary: "", about, flags, load };
}

/** Adds to a usage error the command that prints the help. */
export async function explained<T>(words: string, act: () => Promise<T>): Promise<T> {
  try {
    return await act();
  } catch (error) {
    if (error instanceof UsageError) throw new CommandError(`${error.message} (see "hearsay sim ${words} -h")`);
    throw error;
  }
}

/** Checks `-out` before the run starts. Throws CommandError. */
function prepareOut(flags: Flags, output: Pick<Output, "name" | "textEnding">, source?: string): void {
  const directory = flags.text("out");
  if (directory !== undefined) prepare(directory, output, source);
}

async function runExperiment(io: Io, experiment: Experiment, flags: Flags): Promise<number> {
  const settings = readSettings(experiment.settings, flags);
  const report = new Report(experiment.name, readSeed(flags) ?? 1, cells(settings));
  const elsewhere = await runWithMoreHeap(io, nodesIn(experiment.settings, settings), experiment.heapMb?.(settings));
  if (elsewhere !== undefined) return elsewhere;
  prepareOut(flags, { name: experiment.name, textEnding });
  const run = {
    name: experiment.name,
    textEnding,
    steps: experiment.run(report, settings),
    report,
    result: report,
    text: () => reportText(report),
  };
  const code = await finish(io, flags, run).catch((error: unknown) => {
    throw error instanceof SettingError ? new UsageError(`-${error.message}`) : error;
  });
  for (const failure of report.failures) io.err(`failed: ${failure}\n`);
  return code ?? (report.failures.length > 0 ? 1 : 0);
}

async function runFile(io: Io, file: string, flags: Flags): Promise<number> {
  const scenario = parseFile(file);
  const name = basename(file, extname(file));
  const result = new ScenarioResult(scenario, name, readSeed(flags));
  const elsewhere = await runWithMoreHeap(io, scenario.settings.nodes);
  if (elsewhere !== undefined) return elsewhere;
  prepareOut(flags, { name, textEnding: transcriptEnding }, file);
  const run = {
    name,
    textEnding: transcriptEnding,
    source: file,
    steps: runScenario(result),
    report: result.report,
    result,
    text: () => result.text(),
    speed: (wallMs: number) =>
      `; ${virtualText(result.lastMs)} of virtual time, ${ratio(result.lastMs, wallMs)} real time`,
  };
  const code = await finish(io, flags, run);
  for (const { line, what } of result.failures) io.err(`${file}:${line}: ${what}\n`);
  return code ?? (result.failed ? 1 : 0);
}

interface Running {
  readonly name: string;
  readonly textEnding: string;
  readonly source?: string;
  readonly steps: Generator<Progress, void, void>;
  readonly report: Report;
  /** The data of the JSON output. */
  readonly result: object;
  text(): string;
  speed?(wallMs: number): string;
}

/** Runs to the end or until a signal, then prints and writes the results. Returns the exit code if it was a signal. */
async function finish(io: Io, flags: Flags, run: Running): Promise<number | undefined> {
  const directory = flags.text("out");
  const line = new ProgressLine(io, now);
  const code = await drive(run.steps, line, now);
  const wallMs = line.elapsedMs;
  if (code !== undefined) run.report.complete = false;
  const { name, textEnding, report, result } = run;
  const output: Output = { name, textEnding, json: json(result), text: run.text(), plots: report.plots };
  if (flags.on("json")) io.out(output.json);
  else {
    io.out(output.text);
    const hint = `-out=DIR would save this output as ${fileNames(output).join(", ")}.`;
    if (directory === undefined) io.out(`\n${wrap(hint, reportWidth).join("\n")}\n`);
  }
  if (directory !== undefined) io.err(`written: ${writeOutput(directory, output, run.source).join(", ")}\n`);
  const memory = Math.round(process.resourceUsage().maxRSS / 1024);
  const how = code === undefined ? "took" : "interrupted after";
  io.err(`${how} ${(wallMs / 1000).toFixed(1)} s${run.speed?.(wallMs) ?? ""}; at most ${memory} MB of memory\n`);
  return code;
}

function virtualText(ms: number): string {
  return ms < 90_000 ? `${(ms / 1000).toFixed(1)} s` : spanText(ms);
}

function ratio(virtualMs: number, wallMs: number): string {
  const times = virtualMs / Math.max(1, wallMs);
  return `${times < 10 ? times.toFixed(1) : times.toFixed(0)} times`;
}

function parseFile(file: string) {
  try {
    return parseScenario(decodeText(readFileSync(file), file), file);
  } catch (error) {
    if (error instanceof ScenarioError || error instanceof TextFileError) throw new CommandError(error.message);
    throw new CommandError(`${file}: ${reason(error as NodeJS.ErrnoException)}`);
  }
}

/** Throws CommandError for a name that is neither an experiment nor a file. */
function checkIsFile(name: string, known: readonly Experiment[]): void {
  if (statSync(name, { throwIfNoEntry: false }) !== undefined) return;
  if (/[./\\]/.test(name)) throw new CommandError(`${name}: no such file`);
  throw new CommandError(`unknown experiment or file "${name}"${suggestion(name, known)} (see "hearsay sim list")`);
}

function readSeed(flags: Flags): number | undefined {
  const text = flags.text("seed");
  if (text === undefined) return undefined;
  const seed = Number(text);
  if (/^\d+$/.test(text) && Number.isSafeInteger(seed)) return seed;
  throw new UsageError(`-seed must be an integer from 0 to ${Number.MAX_SAFE_INTEGER}, received "${text}"`);
}

/** The settings for the report, with switches as "on" or "off". */
function cells(settings: Settings): Record<string, Cell> {
  return Object.fromEntries(
    Object.entries(settings).map(([name, value]) => [
      name,
      typeof value === "boolean" ? (value ? "on" : "off") : value,
    ]),
  );
}
