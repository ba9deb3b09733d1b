/** The Next.js example with the installed tarball: three servers of `next start`, and `next dev`. */
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { freePort, loopback } from "../../tests/loopback.ts";
import { Projects, run, type Server, serve } from "../package/projects.ts";

const projects = new Projects();
const next = "node_modules/next/dist/bin/next";
const timeout = 900_000;
let folder: string;

beforeAll(async () => {
  folder = await projects.with();
  cpSync(join(root, "examples/nextjs"), folder, { recursive: true });
  await projects.install(folder);
}, timeout);

async function start(command: "start" | "dev"): Promise<Server> {
  const args = [
    command === "start" ? "run-next.js" : next,
    command,
    "--hostname",
    loopback,
    "--port",
    String(await freePort()),
  ];
  return serve(folder, args, {});
}

const newsOf = async ({ url }: Server) => /News of [^<]+/.exec(await (await fetch(url)).text())![0];

test("revalidateTag reaches three servers, and a server leaves on SIGTERM", { timeout }, async () => {
  await run(folder, process.execPath, next, "build");
  const servers = [await start("start"), await start("start"), await start("start")];
  for (const server of servers)
    await expect.poll(() => server.statuses("/api/members")).toEqual(["alive", "alive", "alive"]);

  // Twice from one server: the first message of a process may clear the whole cache, whatever its tags.
  for (const caller of [servers[0]!, servers[0]!, servers[1]!]) {
    const before = await Promise.all(servers.map(newsOf));
    expect(await Promise.all(servers.map(newsOf))).toEqual(before);
    await fetch(`${caller.url}/api/revalidate`, { method: "POST" });
    for (const [i, server] of servers.entries()) await expect.poll(() => newsOf(server)).not.toBe(before[i]);
  }

  const [leaving, ...others] = servers;
  leaving!.process.kill("SIGTERM");
  for (const server of others)
    await expect.poll(() => server.statuses("/api/members")).toEqual(["alive", "alive", "left"]);
  await expect.poll(() => leaving!.process.exitCode).toBe(0);
  for (const server of servers) expect(server.output()).not.toMatch(/HEARSAY_|Error/);
});

test("next dev keeps one node through three saves", { timeout }, async () => {
  const server = await start("dev");
  expect(await server.statuses("/api/members")).toEqual(["alive"]);
  const [library, route] = [join(folder, "lib/hearsay.js"), join(folder, "app/api/members/route.js")];
  const original = readFileSync(library, "utf8");
  // The route reports which version of the library's file it runs.
  const reporting = readFileSync(route, "utf8")
    .replace("{ getNode }", "{ getNode, save }")
    .replace("({ name, status }))", "({ name, status: status + save }))");
  for (const save of [1, 2, 3]) {
    writeFileSync(library, `${original}export const save = ${save};\n`);
    writeFileSync(route, reporting);
    await expect.poll(() => server.statuses("/api/members"), { interval: 500 }).toEqual([`alive${save}`]);
  }
  expect(server.output()).not.toContain("HEARSAY_");
});
