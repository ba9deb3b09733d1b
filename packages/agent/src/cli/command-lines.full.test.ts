/** The command lines of README and docs are valid: their commands, flags and arguments, and the settings of agents. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { COMMAND_SPECS, loadConfig, main } from "../../test/composed.ts";
import { parseCommand } from "./parse.ts";
import { Flags } from "./spec.ts";

const root = fileURLToPath(new URL("../../../../", import.meta.url));
const docs = readdirSync(join(root, "docs"), { recursive: true });
const pages = ["README.md", ...docs.map((name) => `docs/${name}`)].filter((name) => name.endsWith(".md"));
const key = Buffer.alloc(32, 1).toString("base64");
const lines = pages.flatMap(commandLines);

interface CommandLine {
  readonly page: string;
  readonly text: string;
  /** Without the program's name. */
  readonly words: readonly string[];
  /** The line after it: the output, in a transcript. */
  readonly next: string;
}

test("all pages are read", () => {
  expect(lines.length).toBeGreaterThan(100);
  expect(new Set(lines.map(({ page }) => page)).size).toBeGreaterThan(8);
});

test.each(lines.map((line) => [`${line.page}: ${line.text}`, line] as const))("%s", async (_, { words, next }) => {
  const [name, verb] = words;
  const first = COMMAND_SPECS.find((spec) => spec.name === name);
  const second = first?.verbs?.find((spec) => spec.name === `${name} ${verb}`);
  const spec = second ?? first;
  expect(spec, `command ${name}`).toBeDefined();
  if (name === "plan" && !words.includes("-verify")) {
    const errors: string[] = [];
    const io = { out() {}, err: (text: string) => void errors.push(text), env: {} };
    expect([await main(words, io), errors]).toEqual([0, []]);
  }
  if (spec!.ownWords) return;
  const { flags } = parseCommand(spec!, words.slice(second === undefined ? 1 : 2));
  // Files of the examples are not there.
  if (name !== "agent" || words.some((word) => /^-(config|keyring|tags)/.test(word))) return;
  const problem = await loadConfig(flags).then(
    () => undefined,
    (error: Error) => `==> ${error.message}`,
  );
  if (problem !== undefined) expect(next).toBe(problem);
});

test("the configuration file in agent/configuration.md", async () => {
  const [, file] = /```json\n(.*?)```/s.exec(readFileSync(join(root, "docs/agent/configuration.md"), "utf8"))!;
  const folder = mkdtempSync(join(tmpdir(), "hearsay-docs-"));
  try {
    const path = join(folder, "agent.json");
    writeFileSync(path, file!);
    const { config } = await loadConfig(new Flags([["config-file", path]]));
    expect(config).toMatchObject({ nodeName: "web-1", tags: { rack: "r1" }, leaveOnTerminate: true });
  } finally {
    rmSync(folder, { recursive: true });
  }
});

/** Lines of code blocks that call `hearsay`, but for those that show a command's syntax in brackets. */
function commandLines(page: string): CommandLine[] {
  const text = readFileSync(join(root, page), "utf8").replaceAll("\\\n", " ");
  const blocks = [...text.matchAll(/^ *```(\w*)\n(.*?)^ *```/gms)]
    .filter(([, language]) => language === "" || language === "sh")
    .map(([, , block]) => block!.split("\n"));
  return blocks.flatMap((block) =>
    block.flatMap((line, at) => {
      const [, command] = /^\s*(?:\$ )?(?:HEARSAY_ENCRYPT_KEY=\S+ )?(?:npx )?hearsay (.*)$/.exec(line) ?? [];
      if (command === undefined || (/(^| )\[-/.test(command) && !line.startsWith("$ "))) return [];
      const words = shellWords(command.replace(/\$\{HEARSAY_ENCRYPT_KEY:\?\}/, key));
      return [{ page, text: command, words, next: block[at + 1] ?? "" }];
    }),
  );
}

/** Up to a comment, a pipe or a redirection; quotes are removed, substitutions stay as text. */
function shellWords(command: string): string[] {
  const words: string[] = [];
  const token = /\s*((?:'[^']*'|"(?:\$\([^)]*\)|[^"])*"|\$\([^)]*\)|[^\s'"|<>;&#]|(?<=\S)#)+)/y;
  for (let match = token.exec(command); match !== null; match = token.exec(command)) {
    words.push(match[1]!.replaceAll(/'([^']*)'|"((?:\$\([^)]*\)|[^"])*)"/g, (_, single, double) => single ?? double));
  }
  return words;
}
