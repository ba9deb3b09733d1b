/** Runs the feature switches of the guide to replicated state as printed, through a rolling restart, against the built package in `dist`. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { printedPrograms, shows, type Terminal, textAfter } from "./printed-programs.ts";

const { save, start, projectOf } = printedPrograms("key-programs");
const PAGE = "docs/guides/replicated-state.md";

async function startOne(file: string, lastLine: string): Promise<Terminal> {
  const terminal = start(file);
  await shows(terminal, lastLine);
  return terminal;
}

/** A clean stop prints nothing. */
async function stop(terminal: Terminal): Promise<void> {
  const before = terminal.output;
  terminal.child.kill("SIGTERM");
  expect([await once(terminal.child, "close"), terminal.output]).toEqual([[0, null], before]);
}

function shell(file: string, expression: string) {
  const options = { cwd: projectOf(file), env: { ...process.env, NODE_ENV: undefined } };
  return promisify(execFile)(process.execPath, [join(root, "dist/bin.js"), "shell", "-e", expression], options);
}

test("a switch keeps its value through a rolling restart, and returns to its default when it is deleted", async () => {
  const text = textAfter(PAGE, "switches.mjs");
  save("switches.mjs", text);
  const [turnOff, restore] = Array.from(text.matchAll(/^npx hearsay shell -e '(.*)'$/gm), ([, code]) => code!);
  const startServer = () => startOne("switches.mjs", "feature/chat");
  const servers = [await startServer(), await startServer(), await startServer()];
  const allPrint = async (...lines: string[]) => {
    for (const server of servers) await shows(server, lines.at(-1)!);
    for (const { output } of servers) expect(output.trim().split("\n")).toEqual(lines);
  };

  await shell("switches.mjs", turnOff!);
  await allPrint("feature/search is on", "feature/chat is off", "feature/search is off");
  for (const [i, server] of servers.entries()) {
    await stop(server);
    servers[i] = await startServer();
  }
  await shell("switches.mjs", restore!);
  await allPrint("feature/search is off", "feature/chat is off", "feature/search is on");
  for (const server of servers) await stop(server);
});
