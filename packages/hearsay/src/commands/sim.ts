/** `hearsay sim`: lists the simulator's experiments and runs them. */

import { suggestion } from "@hearsay/agent/cli/argv";
import { commandHelp } from "@hearsay/agent/cli/help";
import { HELP } from "@hearsay/agent/cli/main";
import { json, table } from "@hearsay/agent/cli/output";
import { parseCommand } from "@hearsay/agent/cli/parse";
import { type Call, type FlagSpec, UsageError } from "@hearsay/agent/cli/spec";
import { experiments } from "@hearsay/experiments/registry";
import type { Experiment } from "@hearsay/sim";
import { explained, runCommand, simSpec } from "./sim/run.ts";
import { flagName } from "./sim/settings.ts";

/** @param known the available experiments. Tests pass their own. */
export async function run(call: Call, known: readonly Experiment[] = experiments): Promise<number> {
  const [verb, ...words] = call.args;
  if (verb === undefined) throw new UsageError("missing subcommand: list or run");
  if (HELP.has(verb)) {
    call.io.out(commandHelp(call.command, call.io.columns));
    return 0;
  }
  if (verb === "list") return list(call, words, known);
  if (verb === "run") return runCommand(call, words, known);
  throw new UsageError(`the subcommand must be list or run, received "${verb}"${suggestion(verb, ["list", "run"])}`);
}

const JSON_FLAG: FlagSpec = { name: "json", help: "Print JSON, including the settings of each experiment." };

const LIST_SPEC = simSpec("list", "", "Lists the experiments.", [JSON_FLAG]);

async function list({ io }: Call, words: readonly string[], known: readonly Experiment[]): Promise<number> {
  if (words.some((word) => HELP.has(word))) {
    io.out(commandHelp(LIST_SPEC, io.columns));
    return 0;
  }
  const { flags } = await explained("list", async () => parseCommand(LIST_SPEC, words));
  if (flags.on("json")) {
    io.out(json(known.map(({ name, summary, settings }) => ({ name, summary, settings: settings.map(jsonSetting) }))));
    return 0;
  }
  io.out(table(known.map(({ name, summary }) => [name, summary])));
  io.out(
    '\n"hearsay sim run NAME -h" shows the settings of an experiment. For scenario files see docs/internals/scenarios.md.\n',
  );
  return 0;
}

function jsonSetting(setting: Experiment["settings"][number]): unknown {
  return { flag: flagName(setting), ...setting };
}
