/** `hearsay completion`: prints a completion script for a shell, generated from the list of commands. */
import { suggestion } from "../argv.ts";
import { bashScript } from "../completion/bash.ts";
import { fishScript } from "../completion/fish.ts";
import { completionModel } from "../completion/model.ts";
import { zshScript } from "../completion/zsh.ts";
import { type Call, UsageError, withFlags } from "../spec.ts";

const SCRIPTS = { bash: bashScript, zsh: zshScript, fish: fishScript };

export async function run({ commands, args, io }: Call): Promise<number> {
  const shell = args[0]!;
  if (!isKnown(shell))
    throw new UsageError(
      `the shell must be bash, zsh or fish, received "${shell}"${suggestion(shell, Object.keys(SCRIPTS), String)}`,
    );
  io.out(SCRIPTS[shell](completionModel(await Promise.all(commands.map(withFlags)))));
  return 0;
}

function isKnown(shell: string): shell is keyof typeof SCRIPTS {
  return Object.hasOwn(SCRIPTS, shell);
}
