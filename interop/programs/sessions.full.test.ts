/** Runs the program of the guide to sessions as printed, against the built package in `dist`. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { commandsOf, firstSection } from "./first-programs.ts";
import { printedPrograms, shows, type Terminal } from "./printed-programs.ts";

const { save, startIn, projectOf } = printedPrograms("sessions");

test("the program prints what the guide shows, and no request overtakes a login or a logout", async () => {
  const section = await firstSection("sessions");
  const address = save("sessions.mts", section);
  const commands = commandsOf(section.replaceAll("127.0.0.1", address));
  const servers: Terminal[] = [];
  for (const { line, output } of commands.slice(0, 2)) {
    servers.push(startIn("sessions.mts", line));
    await shows(servers.at(-1)!, output);
  }
  for (const { line, output } of commands.slice(2)) {
    const args = ["--noproxy", "*", ...line.split(" ").slice(1)];
    const { stdout } = await promisify(execFile)("curl", args, { cwd: projectOf("sessions.mts") });
    expect(stdout).toBe(`${output}\n`);
  }

  const urls = commands.slice(0, 2).map(({ line }) => `http://${address}:${line.split(" ").at(-1)}`);
  for (let i = 0; i < 50; i++) {
    const [first, second] = i % 2 === 0 ? urls : urls.toReversed();
    const login = await fetch(`${first}/login/ann`, { method: "POST" });
    const headers = { cookie: login.headers.get("set-cookie")!.split(";")[0]! };
    expect((await fetch(second!, { headers })).status).toBe(200);
    await fetch(`${second}/logout`, { method: "POST", headers });
    expect((await fetch(first!, { headers })).status).toBe(401);
  }

  for (const { child } of servers) {
    child.kill("SIGTERM");
    expect(await once(child, "close")).toEqual([0, null]);
  }
  expect(servers.map(({ output }) => output.trimEnd())).toEqual(commands.slice(0, 2).map(({ output }) => output));
});
