/**
 * Runs the program of the guide to presence as printed, through a kill and a deploy, against the built package in `dist`.
 * Runs alone: a killed server's users must be gone within a second.
 */
import { once } from "node:events";
import { get } from "node:http";
import { expect, onTestFinished, test } from "vitest";
import { freePort } from "../../tests/loopback.ts";
import { sleep } from "../harness.ts";
import { commandsOf, firstSection } from "./first-programs.ts";
import { printedPrograms, shows, type Terminal, textAfter } from "./printed-programs.ts";

const { save, startIn } = printedPrograms("lobby");
const guide = textAfter("docs/guides/presence.md", "lobby.mts");
const QUICKLY = { interval: 5, timeout: 30_000 };

/** A client of the lobby, as `curl -sN`. */
function connect(url: string) {
  const request = get(url, { agent: false }, (response) => response.on("data", (data) => (client.output += data)));
  const client = {
    output: "",
    /** Resolves when the server has ended the stream. */
    ended: new Promise((resolve) => request.on("close", resolve)),
    close: () => void request.destroy(),
    events: () => Array.from(client.output.matchAll(/^data: (.*)/gm), ([, json]) => JSON.parse(json!)),
    sees: (event: object) => expect.poll(() => client.events().at(-1), QUICKLY).toEqual(event),
  };
  request.on("error", () => {});
  onTestFinished(client.close);
  return client;
}

/** Saves a program as a project. Returns a function that starts a server of that project. */
function lobbyOf(file: string, text: string) {
  const address = save(file, text);
  return async (name: string) => {
    const port = await freePort("0.0.0.0");
    const terminal = startIn(file, `node ${file} ${name} ${port}`);
    await shows(terminal, "is running");
    return { terminal, enter: (path: string) => connect(`http://${address}:${port}/${path}`) };
  };
}

/** A clean stop prints nothing. */
async function stop(terminal: Terminal): Promise<void> {
  terminal.child.kill("SIGTERM");
  expect([await once(terminal.child, "close"), terminal.output]).toEqual([
    [0, null],
    expect.stringMatching(/^\w+ is running\n$/),
  ]);
}

test("the program prints what the guide shows, and a killed server's users are gone within a second", async () => {
  const section = await firstSection("presence");
  const address = save("lobby.mts", section);
  const commands = commandsOf(section.replaceAll("127.0.0.1", address));
  const servers: Terminal[] = [];
  for (const { line, output } of commands.slice(0, 2)) {
    servers.push(startIn("lobby.mts", line));
    await shows(servers.at(-1)!, output);
  }
  const [annUrl, benUrl] = commands.slice(2).map(({ line }) => line.replace("curl -sN ", "http://"));
  const ann = connect(annUrl!);
  await ann.sees({ joined: "ann" });
  // A reader takes this long to reach the next terminal.
  await sleep(1000);
  const ben = connect(benUrl!);
  await Promise.all([ann.sees({ joined: "ben" }), ben.sees({ joined: "ben" })]);

  const killedAt = performance.now();
  servers[1]!.child.kill("SIGKILL");
  await ann.sees({ left: "ben" });
  expect(performance.now() - killedAt).toBeLessThan(1000);
  expect([...servers, ann, ben].map(({ output }) => output.trimEnd())).toEqual(commands.map(({ output }) => output));
  await stop(servers[0]!);
});

test("a user counts once in each room, and a deploy shows only the leaves and joins of the moved users", async () => {
  const startServer = lobbyOf("deployed.mts", guide);
  const [alice, bob] = [await startServer("alice"), await startServer("bob")];
  const ann = alice.enter("chess/ann");
  await ann.sees({ joined: "ann" });
  const ben = bob.enter("chess/ben");
  await ann.sees({ joined: "ben" });
  await bob.enter("go/cy").sees({ joined: "cy" });
  await expect.poll(bob.enter("chess/ann").events, QUICKLY).toHaveLength(1);

  await stop(bob.terminal);
  await ben.ended;
  await ann.sees({ left: "ben" });
  const newBob = await startServer("bob");
  const newBen = newBob.enter("chess/ben");
  await Promise.all([ann.sees({ joined: "ben" }), newBen.sees({ joined: "ben" })]);
  expect(newBen.events()[0]).toEqual({ users: ["ann"] });
  expect(ann.events().slice(1)).toEqual([{ joined: "ann" }, { joined: "ben" }, { left: "ben" }, { joined: "ben" }]);

  ann.close();
  await newBen.sees({ left: "ann" });
  for (const { terminal } of [alice, newBob]) await stop(terminal);
});

test("with delayed leaves, a user who reconnects during a deploy stays in the room", async () => {
  const [, delayed, delayMs] = /`(if \(before\) setTimeout\(count, (\d+),.*?)`/.exec(guide)!;
  const startServer = lobbyOf("delayed.mts", guide.replace("if (before) count(before, -1);", delayed!));
  const [alice, bob] = [await startServer("alice"), await startServer("bob")];
  const ann = alice.enter("chess/ann");
  await ann.sees({ joined: "ann" });
  const ben = bob.enter("chess/ben");
  await ann.sees({ joined: "ben" });
  bob.enter("chess/cy");
  await ann.sees({ joined: "cy" });

  const stopped = stop(bob.terminal);
  await ben.ended;
  const endedAt = performance.now();
  alice.enter("chess/ben");
  await ann.sees({ left: "cy" });
  expect(performance.now() - endedAt).toBeGreaterThan(Number(delayMs) / 2);
  await sleep(500);
  expect(ann.events().slice(4)).toEqual([{ left: "cy" }]);
  await stopped;
  await stop(alice.terminal);
});
