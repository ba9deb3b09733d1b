/** The command description of `hearsay sim`, usable without loading the simulator. Each experiment defines its own flags. */
import type { CommandSpec } from "./spec.ts";

export const SIM_SPEC: CommandSpec = {
  name: "sim",
  args: "list | run NAME|FILE",
  choices: ["list", "run"],
  summary: "Runs experiments in the simulator",
  about: `Runs simulated pools of real nodes, up to ten thousand, in virtual time. The same seed and settings give
the same output, byte for byte.

  hearsay sim list                lists the experiments
  hearsay sim run NAME -h         explains an experiment and its settings
  hearsay sim run NAME [flags]    runs an experiment and prints its tables
  hearsay sim run FILE [flags]    runs a scenario, see docs/scenarios.md

Ctrl-C ends a run early and keeps the measurements made so far.`,
  flags: [],
  ownWords: true,
  load: () => import("./commands/sim.ts"),
};
