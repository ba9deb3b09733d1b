/**
 * Runs the first program of a guide as printed, and compares its output with the guide.
 *
 * The program follows the words "Save this as `FILE`:". Each `console` block up to the next heading is a terminal. The first two
 * terminals start a copy of the program each. Further terminals run `curl URL`, or another file that the section saves, to its end.
 * After that, `^C` in the output of a copy stands for Ctrl-C. The ports 3000 to 3009 are replaced by free ports.
 * A line `...` stands for repeats of the line before it. Only one copy at a time may print such lines.
 */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { freePort } from "../../tests/loopback.ts";
import { mayEnd, sleep, waitFor } from "../harness.ts";
import { printedPrograms, type Terminal } from "./printed-programs.ts";

const { save, saveBeside, startIn } = printedPrograms("guides");
const PORTS = /\b300\d\b/g;
/** Time in which a program can print lines that the guide lacks. */
const QUIET_MS = 1000;
const REPEATS = "\n...";

interface Command {
  readonly line: string;
  readonly output: string;
}

/** The text of a guide from its first program to the next heading, with free ports. */
export async function firstSection(guide: string): Promise<string> {
  const page = readFileSync(join(root, `docs/guides/${guide}.md`), "utf8");
  const section = /Save this as `[\w-]+\.m[jt]s`:\n\n```[jt]s\n.*?(?=^#+ )/ms.exec(page);
  expect(section?.index, "the first program").toBeLessThan(page.search(/```[jt]s/));
  const ports = new Map<string, number>();
  for (const printed of new Set(section![0].match(PORTS))) ports.set(printed, await freePort("0.0.0.0"));
  return section![0].replace(PORTS, (printed) => String(ports.get(printed)));
}

export function commandsOf(section: string): Command[] {
  const blocks = Array.from(section.matchAll(/^```console\n(.*?)^```/gms), ([, block]) => block!);
  return blocks
    .flatMap((block) => block.split(/^\$ /m).slice(1))
    .map((text) => {
      const [line, ...output] = text.split("\n");
      return { line: line!, output: output.join("\n").trimEnd() };
    });
}

/** The output of a terminal as a guide prints it. */
function shown({ output }: Terminal, text: string): string {
  return text.includes(REPEATS) ? output.replace(/^(.+)(\n\1$)+/gm, `$1${REPEATS}`) : output;
}

/** Waits until the terminal shows the text, and fails as soon as it shows something else. */
async function begins(terminal: Terminal, text: string): Promise<void> {
  const printed = () => shown(terminal, text);
  const isDecided = () => printed().length >= text.length || !text.startsWith(printed());
  await waitFor(isDecided, undefined, () => `expected:\n${text}\nprinted:\n${terminal.output}`);
  if (!printed().startsWith(text)) expect(printed()).toBe(text);
}

/** Waits for two more lines of a terminal, and checks that no other terminal has printed meanwhile. */
async function repeatsAlone(terminal: Terminal, all: readonly Terminal[]): Promise<void> {
  const others = () => all.filter((other) => other !== terminal).map(({ output }) => output);
  const lines = () => terminal.output.split("\n").length;
  const before = { others: others(), lines: lines() };
  await waitFor(() => lines() >= before.lines + 2);
  expect(others()).toEqual(before.others);
}

async function interrupt({ child }: Terminal): Promise<void> {
  child.kill("SIGINT");
  expect(await once(child, "close")).toEqual([0, null]);
}

async function outputOf(project: string, line: string): Promise<string> {
  const [, url] = /^curl "?([^\s"]+)"?$/.exec(line) ?? [];
  if (url) return (await fetch(url.includes("://") ? url : `http://${url}`)).text();
  const terminal = startIn(project, line);
  mayEnd(terminal.child);
  expect(await once(terminal.child, "close"), terminal.output).toEqual([0, null]);
  return terminal.output;
}

export async function checkFirstProgram(guide: string): Promise<void> {
  const section = await firstSection(guide);
  const [first, ...others] = section.matchAll(/`([\w-]+\.m[jt]s)`:\n\n```[jt]s\n(.*?)^```/gms);
  const project = first![1]!;
  const address = save(project, first![0]);
  const local = (text: string) => text.replaceAll("127.0.0.1", address);
  for (const [, file, program] of others) saveBeside(project, file!, local(program!));
  const commands = commandsOf(local(section));
  expect(commands.slice(0, 2).map(({ line }) => line.includes(`node ${project}`))).toEqual([true, true]);

  const copies: { terminal: Terminal; output: string }[] = [];
  for (const { line, output } of commands.slice(0, 2)) {
    const terminal = startIn(project, line);
    await begins(terminal, `${output.split("\n")[0]}\n`);
    copies.push({ terminal, output });
  }
  for (const { line, output } of commands.slice(2))
    expect((await outputOf(project, line)).trimEnd(), line).toBe(output);
  const terminals = copies.map(({ terminal }) => terminal);
  for (const { terminal, output } of copies.filter(({ output }) => output.includes("^C")).reverse()) {
    await begins(terminal, output.split("^C")[0]!);
    if (output.includes(REPEATS)) await repeatsAlone(terminal, terminals);
    else await sleep(QUIET_MS);
    terminal.output += "^C";
    await interrupt(terminal);
  }

  for (const { terminal, output } of copies) await begins(terminal, output);
  await sleep(QUIET_MS);
  const printed = copies.map(({ terminal, output }) => shown(terminal, output).trimEnd());
  expect(printed).toEqual(copies.map(({ output }) => output));
  for (const { terminal, output } of copies) if (!output.includes("^C")) await interrupt(terminal);
}
