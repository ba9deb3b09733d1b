/**
 * The Next.js example with the installed tarball: servers of `next start`, also beside the built-in cache, and `next dev`.
 * On SIGTERM, a server finishes its requests before it leaves.
 */
import { cpSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { freePort, loopback } from "../../tests/loopback.ts";
import { Projects, postAcrossSignal, run, type Server, serve } from "../package/projects.ts";

const projects = new Projects();
const next = "node_modules/next/dist/bin/next";
const timeout = 900_000;
/** The build names the handler's file, so this text in its place saves a second build. */
const builtInCache = `import cache from "next/dist/server/lib/incremental-cache/file-system-cache.js";
export default cache.default;`;
let folder: string;

beforeAll(async () => {
  folder = await projects.with();
  cpSync(join(root, "examples/nextjs"), folder, { recursive: true });
  cpSync(join(root, "interop/programs/nextjs"), folder, { recursive: true });
  await projects.install(folder);
  await run(folder, process.execPath, next, "build");
}, timeout);

async function runNext(cwd: string, command: "start" | "dev"): Promise<Server> {
  const args = [next, command, "--hostname", loopback, "--port", String(await freePort())];
  return serve(cwd, args, { HEARSAY_BIND: `${loopback}:7946-7953` });
}

/** Each server has its own copy of the build, as in a container. */
function start(cache: "handler" | "built-in" = "handler"): Promise<Server> {
  const copy = mkdtempSync(`${folder}-server-`);
  for (const name of [".next", "package.json", "next.config.js", "cache-handler.js"])
    cpSync(join(folder, name), join(copy, name), { recursive: true, preserveTimestamps: true });
  symlinkSync(join(folder, "node_modules"), join(copy, "node_modules"));
  if (cache === "built-in") writeFileSync(join(copy, "cache-handler.js"), builtInCache);
  return runNext(copy, "start");
}

const newsOf = async ({ url }: Server) => /News of [^<]+/.exec(await (await fetch(url)).text())![0];

test("revalidateTag reaches three servers, and a server leaves on SIGTERM", { timeout }, async () => {
  const servers = [await start(), await start(), await start()];
  for (const server of servers)
    await expect.poll(() => server.statuses("/api/members")).toEqual(["alive", "alive", "alive"]);

  for (const caller of [servers[0]!, servers[0]!, servers[1]!]) {
    const before = await Promise.all(servers.map(newsOf));
    expect(await Promise.all(servers.map(newsOf))).toEqual(before);
    await fetch(`${caller.url}/api/revalidate`, { method: "POST" });
    for (const [i, server] of servers.entries()) await expect.poll(() => newsOf(server)).not.toBe(before[i]);
  }

  const [leaving, ...others] = servers;
  const news = await newsOf(others[0]!);
  expect(await postAcrossSignal(leaving!, "/api/slow", "SIGTERM")).toBe("alive");
  await expect.poll(() => newsOf(others[0]!)).not.toBe(news);
  for (const server of others)
    await expect.poll(() => server.statuses("/api/members")).toEqual(["alive", "alive", "left"]);
  await expect.poll(() => leaving!.process.exitCode).toBe(143);
  others[0]!.process.kill("SIGINT");
  await expect.poll(() => others[1]!.statuses("/api/members")).toEqual(["alive", "left", "left"]);
  for (const server of servers) expect(server.output()).not.toMatch(/HEARSAY_|Error/);
});

const paths = ["/static", "/dynamic", "/posts/1", "/posts/2", "/feed", "/legacy"];
const stampsOf = ({ url }: Server) =>
  Promise.all(paths.map(async (path) => /stamp:[\w:-]+/.exec(await (await fetch(url + path)).text())![0]));
const prebuiltOf = (stamps: string[]) => paths.filter((_, i) => stamps[i]!.includes("built"));
const purge = ({ url }: Server, what: object) =>
  fetch(`${url}/api/purge`, { method: "POST", body: JSON.stringify(what) });

test("both servers with the handler renew the same pages as a server with the built-in cache", {
  timeout,
}, async () => {
  const [builtIn, caller, peer] = [await start("built-in"), await start(), await start()];
  const servers = [builtIn, caller, peer];
  for (const server of servers) {
    expect(prebuiltOf(await stampsOf(server))).toEqual(paths.filter((path) => path !== "/dynamic"));
    expect((await fetch(`${server.url}/posts/3`)).status).toBe(404);
    expect(await (await fetch(`${server.url}/edge`)).text()).toBe("edge");
  }
  const expectRenewed = async (what: object, expected: string[]) => {
    const before = await Promise.all(servers.map(stampsOf));
    await Promise.all([purge(builtIn, what), purge(caller, what)]);
    for (const [i, server] of servers.entries()) {
      const renewed = async () =>
        (await stampsOf(server)).flatMap((stamp, k) => (stamp === before[i]![k] ? [] : paths[k]));
      await expect.poll(renewed, { message: `server ${i}, ${JSON.stringify(what)}` }).toEqual(expected);
    }
  };
  await expectRenewed({ path: "/static" }, ["/static"]);
  await expectRenewed({ tag: "post-1" }, ["/posts/1"]);
  expect(prebuiltOf(await stampsOf(await start()))).toEqual(["/posts/2", "/feed", "/legacy"]);
  expect(prebuiltOf(await stampsOf(await start("built-in")))).toContain("/static");

  await expectRenewed({ path: "/dynamic" }, ["/dynamic"]);
  await expectRenewed({ tag: "dynamic" }, ["/dynamic"]);
  await expectRenewed({ path: "/feed" }, ["/feed"]);
  await expectRenewed({ path: "/posts/[id]", type: "page" }, ["/posts/1", "/posts/2"]);
  await expectRenewed({ path: "/", type: "layout" }, paths.slice(0, -1));
});

test("next dev keeps one node through three saves", { timeout }, async () => {
  const server = await runNext(folder, "dev");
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
