/** `hearsay validate`: checks configuration files without starting an agent. */
import type { Program } from "../../agent/feature.ts";
import { validate } from "../../agent/validate.ts";
import { oneLine } from "../../rpc/commands/join-error.ts";
import { printable } from "../output.ts";
import type { Call } from "../spec.ts";

export async function run({ args, io }: Call, program: Program): Promise<number> {
  const { problems, warnings } = await validate(args, program, io.env);
  for (const warning of warnings) io.out(`warning: ${printable(oneLine(warning))}\n`);
  for (const problem of problems) io.err(`${printable(oneLine(problem))}\n`);
  if (problems.length > 0) return 1;
  io.out("The configuration is valid\n");
  return 0;
}
