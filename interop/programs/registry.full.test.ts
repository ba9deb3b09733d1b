/** Runs the program of the guide to a service registry as printed, through a failing check and a kill, against the built package in `dist`. */
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { freePort } from "../../tests/loopback.ts";
import { waitFor } from "../harness.ts";
import { printedPrograms, shows, type Terminal, textAfter } from "./printed-programs.ts";

const { save, startIn, projectOf } = printedPrograms("registry");
const FILE = "registry.mts";
const address = save(FILE, textAfter("docs/guides/service-registry.md", FILE));

async function startServer(name: string) {
  const port = await freePort("0.0.0.0");
  const terminal = startIn(FILE, `node ${FILE} ${name} ${port}`);
  await shows(terminal, "other healthy servers");
  return { terminal, url: `http://${address}:${port}` };
}

const lists = (terminal: Terminal, names: string) =>
  waitFor(
    () =>
      terminal.output
        .match(/^other healthy servers: .*/gm)!
        .at(-1)!
        .endsWith(`: ${names}`),
    undefined,
    () => terminal.output,
  );

/** The servers that answer these requests, or the wrong answers. */
async function answering(urls: readonly string[]): Promise<string[]> {
  const texts = new Set<string>();
  for (const url of urls) texts.add(await (await fetch(url)).text());
  return [...texts].map((text) => text.replace("Hello from ", "").trim()).sort();
}

test("requests avoid a server while its check fails, and none fails when a server is killed", async () => {
  const [alice, bob, carol] = [await startServer("alice"), await startServer("bob"), await startServer("carol")];
  const balanced = Array.from({ length: 6 }, () => alice.url);
  const byUser = Array.from({ length: 30 }, (_, user) => `${alice.url}/users/${user}`);
  const bothReach = async (...names: string[]) =>
    expect([await answering(balanced), await answering(byUser)]).toEqual([names, names]);
  await lists(alice.terminal, "bob, carol");
  await bothReach("alice", "bob", "carol");

  const downFile = join(projectOf(FILE), "bob.down");
  writeFileSync(downFile, "");
  await lists(alice.terminal, "carol");
  await bothReach("alice", "carol");
  rmSync(downFile);
  await lists(alice.terminal, "bob, carol");
  await bothReach("alice", "bob", "carol");

  carol.terminal.child.kill("SIGKILL");
  await once(carol.terminal.child, "exit");
  expect(await answering(balanced)).toEqual(["alice", "bob"]);
  await lists(alice.terminal, "bob");
  await lists(bob.terminal, "alice");
  await bothReach("alice", "bob");
});
