/**
 * The tarball in the projects of users: in Jest, in the NestJS example, and under `exactOptionalPropertyTypes`.
 * Jest 29 and 30 load the package as CommonJS and as ES modules.
 */
import { once } from "node:events";
import { cpSync, readFileSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { io } from "socket.io-client";
import { describe, expect, onTestFinished, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { fullOnly } from "../../tests/tiers.ts";
import { hasFrameworks, jestRuns, Projects, postAcrossSignal, run, runJest, type Server, serve } from "./projects.ts";

const projects = new Projects();
const node = process.execPath;
/** A route for the NestJS example, which uses the node and the gateway when the request's body has ended. */
const slowRoute = `app.use("/slow", (request, response) => request.resume().on("end", async () => {
  const node = app.get(require("./hearsay.module").HEARSAY);
  await node.shared.set("slow", true);
  app.get(require("./chat.gateway").ChatGateway).say("last");
  response.end(node.local().status);
}));`;
/** An application with only the example's module, and a job of three seconds. */
const mailer = `
  const { setTimeout: sleep } = require("node:timers/promises");
  const { HEARSAY, HearsayModule } = require("./dist/hearsay.module");
  require("@nestjs/core").NestFactory.create(HearsayModule, { logger: false }).then(async (app) => {
    require("hearsay/app").schedule(app.get(HEARSAY), "mails", { everyMs: 4000 }, async ({ time }) => {
      console.log("began", time.getTime());
      await sleep(3000);
      console.log("finished", time.getTime());
    });
    await app.enableShutdownHooks().listen(0, "127.0.0.1");
    console.log(await app.getUrl());
  });`;

test("the tarball has at most 4.5 MB", () => {
  expect(statSync(projects.tarball).size).toBeLessThanOrEqual(4_500_000);
});

test("options accept undefined, in their types and when the program runs", async () => {
  const folder = await projects.with();
  cpSync(join(root, "interop/package/options"), folder, { recursive: true });
  symlinkSync(join(root, "node_modules/@types"), join(folder, "node_modules/@types"));
  const flags = ["--noEmit", "--strict", "--exactOptionalPropertyTypes", "--skipLibCheck", "--types", "node"];
  expect(await run(folder, node, join(root, "node_modules/typescript/bin/tsc"), ...flags, "types.mts")).toBe("");
  expect(await run(folder, node, "program.mjs")).toBe("");
});

describe.skipIf(!hasFrameworks)("frameworks", () => {
  test("in Node.js, import and require give one copy of each entry point", async () => {
    const program = `
      const entries = Object.keys(require("hearsay/package.json").exports).filter((path) => path !== "./package.json");
      Promise.all(entries.map(async (path) => {
        const name = "hearsay" + path.slice(1);
        const imported = Object.entries(await import(name));
        return imported.length > 0 && imported.every(([key, value]) => require(name)[key] === value);
      })).then((results) => console.log(results.join()));`;
    expect(await run(await projects.with("nestjs"), node, "--no-warnings", "-e", program)).toMatch(
      /^true(,true){5,}\n$/,
    );
  });

  test.each(jestRuns)("Jest %i runs tests that are %s", async (version, form) => {
    expect(await projects.jest(version, form)).toMatch(/^Tests: +10 passed, 10 total$/m);
  });

  async function nestExample(): Promise<string> {
    const folder = await projects.with("nestjs");
    cpSync(join(root, "examples/nestjs"), folder, { recursive: true });
    return folder;
  }

  test("the NestJS example passes its own tests", async () => {
    expect(await runJest(await nestExample(), node)).toMatch(/^Tests: +2 passed, 2 total$/m);
  });

  test.each([2, ...fullOnly(10)])("a NestJS job of three seconds repeats no tick in %i deploys", async (deploys) => {
    const folder = await nestExample();
    await run(folder, node, join(root, "node_modules/typescript/bin/tsc"));
    const start = () => serve(folder, ["-e", mailer]);
    const servers = [await start()];
    const ticks = (event: string, of = servers) =>
      of.flatMap((server) => server.output().match(new RegExp(`(?<=^${event} )\\d+$`, "gm")) ?? []).sort();
    const isRunning = (server: Server) => ticks("began", [server]).length > ticks("finished", [server]).length;
    async function nextRunner(): Promise<Server> {
      const count = ticks("began").length;
      await expect.poll(() => ticks("began").length > count && servers.some(isRunning)).toBe(true);
      return servers.find(isRunning)!;
    }
    for (let i = 0; i < deploys; i++) {
      servers.push(await start());
      const runner = await nextRunner();
      runner.process.kill("SIGTERM");
      await once(runner.process, "close");
    }
    await nextRunner();
    expect(ticks("began")).toEqual([...new Set(ticks("began"))]);
    expect(ticks("finished")).toEqual(ticks("began").slice(0, -1));
  });

  test("three processes of the NestJS example share the gateway and the limit, and one saves and leaves", async () => {
    const folder = await nestExample();
    await run(folder, node, join(root, "node_modules/typescript/bin/tsc"));
    // A busy machine must not cause local counts.
    const module = join(folder, "dist/app.module.js");
    const patient = readFileSync(module, "utf8").replace(
      "nestStorage)(node)",
      "nestStorage)(node, { timeoutMs: 30000 })",
    );
    writeFileSync(module, patient.replace("ttl: 60_000", "ttl: 600_000"));
    const main = join(folder, "dist/main.js");
    writeFileSync(main, readFileSync(main, "utf8").replace("await app.listen", `${slowRoute} $&`));
    const servers = [];
    for (let i = 0; i < 3; i++) servers.push(await serve(folder, ["dist/main.js"]));
    for (const server of servers)
      await expect.poll(() => server.statuses("/members")).toEqual(["alive", "alive", "alive"]);

    const clients = servers.map(({ url }) => io(url, { transports: ["websocket"] }));
    onTestFinished(() => {
      for (const client of clients) client.close();
    });
    const heard = new Set<number>();
    for (const [i, client] of clients.entries()) client.on("said", () => heard.add(i));
    await expect.poll(() => clients[0]!.emit("say", "hello") && heard.size, { interval: 200 }).toBe(3);

    const answers = [];
    for (const { url } of [...servers, ...servers]) answers.push((await fetch(`${url}/hello`)).status);
    expect(answers).toEqual([200, 200, 200, 200, 200, 429]);

    const [leaving, ...others] = servers;
    let saved = "";
    leaving!.process.stdout!.on("data", (text) => (saved += text));
    for (let page = 0; page < 60; page++) await fetch(`${leaving!.url}/views/page-${page}`, { method: "POST" });
    const texts: string[] = [];
    clients[1]!.on("said", (text) => texts.push(text));
    expect(await postAcrossSignal(leaving!, "/slow", "SIGTERM")).toBe("alive");
    await expect.poll(() => leaving!.process.signalCode).toBe("SIGTERM");
    await expect.poll(() => texts).toContain("last");
    await expect.poll(() => saved).toMatch(/^database: page-\d+ \+= 1$/m);
    for (const server of others)
      await expect.poll(() => server.statuses("/members")).toEqual(["alive", "alive", "left"]);
  });
});
