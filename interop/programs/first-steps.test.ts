/** Runs the README's program and commands as printed, against the built package in `dist`. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { needs } from "../../tests/needs.ts";
import { canNetns, mayEnd, Pool } from "../harness.ts";
import { Network } from "../network.ts";
import { printedPrograms, shows, type Terminal, textAfter } from "./printed-programs.ts";

const { save, start } = printedPrograms("first-steps");

test("the README's two terminals print what the README shows", async () => {
  const text = textAfter("README.md", "hello.mjs");
  save("hello.mjs", text);
  const rows = /```console\n.*?\n(.*?)\n```/s.exec(text)![1]!.split("\n");
  const column = (index: number) => rows.flatMap((row) => row.split(/ {2,}/)[index] ?? []);
  const linesOf = ({ child, output }: Terminal, pid: string) =>
    output.replace(String(child.pid), pid).trimEnd().split("\n");
  const alice = start("hello.mjs", "alice");
  await shows(alice, "Hello from alice");
  const bob = start("hello.mjs", "bob");
  for (const terminal of [alice, bob]) await shows(terminal, "Hello from bob");
  bob.child.kill("SIGKILL");
  await once(bob.child, "close");
  await shows(alice, "has failed");
  // The shell prints "Killed".
  expect([linesOf(alice, "4711"), [...linesOf(bob, "4712"), "Killed"]]).toEqual([column(0), column(1)]);
});

// The commands bind default ports, so each test has a network of its own.
describe("the README's commands", needs("network namespaces", canNetns), () => {
  const readme = readFileSync(join(root, "README.md"), "utf8");
  const lines = Array.from(readme.matchAll(/^```sh\n(.*?)^```/gms), ([, block]) => block!.split("\n")).flat();

  /** Starts the README's line that begins with these words, in the clone and without a terminal. */
  function type(pool: Pool, { hosts }: Network, beginning: string): Terminal {
    const line = lines.find((line) => line.startsWith(beginning))!;
    // npx does not pass signals on, so the agent would outlive the test.
    const command = line.replace(/^npx hearsay/, `"${process.execPath}" dist/bin.js`);
    const child = pool.run([...hosts[0]!.enter, "sh", "-c", `cd "${root}" && exec ${command}`]);
    const terminal = { child, output: "" };
    for (const stream of [child.stdout!, child.stderr!]) stream.on("data", (data) => (terminal.output += data));
    return terminal;
  }

  async function outputOf(terminal: Terminal): Promise<string> {
    mayEnd(terminal.child);
    expect(await once(terminal.child, "close"), terminal.output).toEqual([0, null]);
    return terminal.output;
  }

  test("the demo shows a crash, and ends by itself", async () => {
    await using network = new Network(1);
    await using pool = new Pool("readme-demo");
    expect(await outputOf(type(pool, network, "npm start"))).toContain("carol failed");
  });

  test("the agent lists itself, and logs the event", async () => {
    await using network = new Network(1);
    await using pool = new Pool("readme-agent");
    const agent = type(pool, network, "npx hearsay agent");
    await shows(agent, "agent running");
    expect(await outputOf(type(pool, network, "npx hearsay members"))).toMatch(/127\.0\.0\.1:7946 +alive/);
    await outputOf(type(pool, network, "npx hearsay event"));
    await shows(agent, "user-event: deploy");
  });
});
