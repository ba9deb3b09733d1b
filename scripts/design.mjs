// @ts-check
/**
 * `npm run design NAME`: builds the package if necessary, then runs a demo of `examples/designs`. Node.js 20 cannot run TypeScript,
 * so the designs are compiled into a temporary project.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from "node:fs";
import { constants, tmpdir } from "node:os";
import { join } from "node:path";
import { root, run, runMain, SetupError } from "./bootstrap.mjs";
import { build } from "./build.mjs";

const designs = join(root, "examples/designs");

await runMain(async () => {
  const name = process.argv[2];
  const names = readdirSync(designs).filter((folder) => existsSync(join(designs, folder, "demo.ts")));
  if (!names.includes(name)) throw new SetupError(`usage: npm run design ${names.join("|")}`);
  await build();

  /** @type {import("node:child_process").ChildProcess | undefined} */
  let child;
  let signalExitCode = 0;
  for (const signal of /** @type {const} */ (["SIGINT", "SIGTERM", "SIGHUP"])) {
    process.on(signal, () => {
      signalExitCode = 128 + constants.signals[signal];
      // On Windows the console's signals reach the child directly, and `kill` would prevent its clean-up.
      if (process.platform !== "win32") child?.kill(signal);
    });
  }

  const project = mkdtempSync(join(tmpdir(), "hearsay-designs-"));
  try {
    cpSync(join(designs, "package.json"), join(project, "package.json"));
    symlinkSync(join(root, "node_modules"), join(project, "node_modules"), "junction");
    const tsc = join(root, "node_modules/typescript/bin/tsc");
    const compiled = await run(process.execPath, [tsc, "-p", designs, "--outDir", project]);
    if (signalExitCode) return signalExitCode;
    if (compiled.code !== 0) throw new SetupError(`the designs do not compile:\n${compiled.output.trim()}`);
    child = spawn(process.execPath, [join(project, name, "demo.js")], { stdio: "inherit" });
    const [code] = await once(child, "exit");
    return signalExitCode || (code ?? 1);
  } finally {
    rmSync(project, { recursive: true });
  }
});
