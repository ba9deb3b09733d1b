/** Saves programs of the manual as projects that use the built package, and runs them as a user would. */
import type { ChildProcess } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { bringNode, nodeVersions } from "../../scripts/peers.mjs";
import { mendedMs, Pool, waitFor } from "../harness.ts";

/** A Node.js that runs TypeScript. */
const typedNode = await bringNode(nodeVersions.fast);

export interface Terminal {
  readonly child: ChildProcess;
  /** Standard output and standard error. */
  output: string;
}

/** The text of a page from its mention of a file on. */
export const textAfter = (page: string, file: string) =>
  readFileSync(join(root, page), "utf8").split(`\`${file}\`:`)[1]!;

export async function shows(terminal: Terminal, text: string): Promise<void> {
  const isShown = () => {
    if (terminal.child.exitCode !== null) throw new Error(`the program has ended:\n${terminal.output}`);
    return terminal.output.includes(text);
  };
  await waitFor(isShown, mendedMs, () => terminal.output);
}

/** The projects and their processes end with the test file. */
export function printedPrograms(title: string) {
  const pool = new Pool(title);
  const folder = mkdtempSync(join(tmpdir(), `hearsay-${title}-`));
  mkdirSync(join(folder, "node_modules"));
  symlinkSync(root, join(folder, "node_modules/hearsay"));
  for (const name of ["express", "express-rate-limit", "socket.io", "socket.io-client"])
    symlinkSync(join(root, "node_modules", name), join(folder, "node_modules", name));

  afterAll(async () => {
    await pool[Symbol.asyncDispose]();
    rmSync(folder, { recursive: true });
  });

  const projectOf = (file: string) => join(folder, `project of ${file}`);

  /** Saves the first program of a text as a project, with a loopback address of its own, and returns that address. */
  function save(file: string, text: string): string {
    const { address } = pool.place("program");
    mkdirSync(projectOf(file));
    writeFileSync(join(projectOf(file), "package.json"), "{}");
    writeFileSync(join(projectOf(file), file), /```[jt]s\n(.*?)```/s.exec(text)![1]!.replaceAll("127.0.0.1", address));
    return address;
  }

  /** Adds a file to the project of a saved program. */
  function saveBeside(project: string, file: string, program: string): void {
    writeFileSync(join(projectOf(project), file), program);
  }

  function launch(project: string, variables: readonly string[], file: string, args: readonly string[]): Terminal {
    const program = file.endsWith(".mts") ? typedNode : process.execPath;
    // These tests may run in a container, and after a build, which sets NODE_ENV.
    const node = [
      "env",
      "-C",
      projectOf(project),
      "-u",
      "NODE_ENV",
      ...variables,
      program,
      "--disable-warning=HEARSAY_CONTAINER_ALONE",
    ];
    const terminal = { child: pool.run([...node, file, ...args]), output: "" };
    for (const stream of [terminal.child.stdout!, terminal.child.stderr!])
      stream.on("data", (data) => (terminal.output += data));
    return terminal;
  }

  const start = (file: string, ...args: string[]) => launch(file, [], file, args);

  /** Starts a command such as `PORT=3001 node server.mjs alice` with the files of a project. */
  function startIn(project: string, command: string): Terminal {
    const words = command.split(" ");
    if (!words.includes("node")) throw new Error(`the command must start node: ${command}`);
    const [file, ...args] = words.slice(words.indexOf("node") + 1);
    return launch(project, words.slice(0, words.indexOf("node")), file!, args);
  }

  return { save, saveBeside, start, startIn, projectOf };
}
