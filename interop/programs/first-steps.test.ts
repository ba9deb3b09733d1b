/** Runs the programs of the README and of Getting started as printed, in several processes, against the built package in `dist`. */
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { io } from "socket.io-client";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { freePort } from "../../tests/loopback.ts";
import { mendedMs, Pool, waitFor } from "../harness.ts";

const pool = new Pool("first-steps");
const folder = mkdtempSync(join(tmpdir(), "hearsay-first-steps-"));
mkdirSync(join(folder, "node_modules"));
symlinkSync(root, join(folder, "node_modules/hearsay"));
for (const name of ["express", "express-rate-limit", "socket.io"])
  symlinkSync(join(root, "node_modules", name), join(folder, "node_modules", name));

afterAll(async () => {
  await pool[Symbol.asyncDispose]();
  rmSync(folder, { recursive: true });
});

/** The text of a page from its mention of a file on. */
const textAfter = (page: string, file: string) => readFileSync(join(root, page), "utf8").split(`\`${file}\`:`)[1]!;

const projectOf = (file: string) => join(folder, `project of ${file}`);

/** Saves the first program of a text as a project, with a loopback address of its own, and returns that address. */
function save(file: string, text: string): string {
  const { address } = pool.place("program");
  mkdirSync(projectOf(file));
  writeFileSync(join(projectOf(file), "package.json"), "{}");
  writeFileSync(join(projectOf(file), file), /```js\n(.*?)```/s.exec(text)![1]!.replaceAll("127.0.0.1", address));
  return address;
}

interface Terminal {
  readonly child: ChildProcess;
  /** Standard output and standard error. */
  output: string;
}

function start(file: string, ...args: string[]): Terminal {
  // These tests may run in a container, and after a build, which sets NODE_ENV.
  const node = ["env", "-u", "NODE_ENV", process.execPath, "--disable-warning=HEARSAY_CONTAINER_ALONE"];
  const terminal = { child: pool.run([...node, join(projectOf(file), file), ...args]), output: "" };
  for (const stream of [terminal.child.stdout!, terminal.child.stderr!])
    stream.on("data", (data) => (terminal.output += data));
  return terminal;
}

async function shows(terminal: Terminal, text: string): Promise<void> {
  const isShown = () => {
    if (terminal.child.exitCode !== null) throw new Error(`the program has ended:\n${terminal.output}`);
    return terminal.output.includes(text);
  };
  await waitFor(isShown, mendedMs, () => terminal.output);
}

test("the README's two terminals print what the README shows", async () => {
  const text = textAfter("README.md", "hello.mjs");
  save("hello.mjs", text);
  const rows = /```console\n.*?\n(.*?)\n```/s.exec(text)![1]!.split("\n");
  const column = (index: number) => rows.map((row) => `${row.split(/ {2,}/)[index]}\n`).join("");
  const alice = start("hello.mjs", "alice");
  await shows(alice, "is running");
  const bob = start("hello.mjs", "bob");
  await shows(bob, "Hello");
  bob.output += "^C";
  bob.child.kill("SIGINT");
  expect(await once(bob.child, "close")).toEqual([0, null]);
  await shows(alice, "has left");
  expect([alice.output, bob.output]).toEqual([column(0), column(1)]);
});

test("the README's program survives a peer that cannot answer", async () => {
  save("mute.mjs", textAfter("README.md", "hello.mjs").replace('handle("greet"', 'handle("other"'));
  await shows(start("mute.mjs", "alice"), "is running");
  const bob = start("mute.mjs", "bob");
  await shows(bob, "NO_HANDLER");
  bob.child.kill("SIGINT");
  expect(await once(bob.child, "close")).toEqual([0, null]);
});

test("the web servers of Getting started share a rate limit and their broadcasts", async () => {
  const text = textAfter("docs/start/getting-started.md", "web.mjs");
  // On a busy machine, the owner of the count can miss the default time limit.
  const address = save("web.mjs", text.replace("expressStore(node)", "expressStore(node, { timeoutMs: 30_000 })"));
  const ports = new Map<string, number>();
  for (const printed of ["3001", "3002"]) {
    const port = await freePort(address);
    ports.set(printed, port);
    await shows(start("web.mjs", String(port)), "is listening");
  }
  const local = (printed: string) => printed.replace(/300[12]/, (port) => String(ports.get(port)));
  const news: string[] = [];
  const client = io(local(`http://${address}:3001`)).on("news", (line: string) => news.push(line));
  onTestFinished(() => void client.close());
  await waitFor(() => news.includes(local("connected to web-3001")));
  const steps = [...text.matchAll(/^\| `curl 127\.0\.0\.1:(\d+)` \| `(.*?)` \|(?: `(.*?)`)?/gm)];
  expect(steps).toHaveLength(3);
  for (const [, port, answer, broadcast] of steps) {
    const response = await fetch(local(`http://${address}:${port}`));
    expect((await response.text()).trim()).toBe(answer);
    if (broadcast) await waitFor(() => news.includes(local(broadcast)));
  }
});
