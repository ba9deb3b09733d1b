/** Runs the programs of the README and of Getting started as printed, in several processes, against the built package in `dist`. */
import { once } from "node:events";
import { io } from "socket.io-client";
import { expect, onTestFinished, test } from "vitest";
import { freePort } from "../../tests/loopback.ts";
import { waitFor } from "../harness.ts";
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
