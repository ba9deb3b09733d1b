/** Runs the README's program and commands as printed, against the built package in `dist`. */
import { once } from "node:events";
import { expect, test } from "vitest";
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
