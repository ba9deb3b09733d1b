/**
 * Runs each `npm install` of other packages in the manual, and then its sample, on the newest Node.js. The commands name no versions, and
 * npm chooses them by the version of Node.js, so a reader can get other packages than the pinned ones of all other tests.
 */
import { cpSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { needsLinux } from "../../tests/needs.ts";
import { Projects, run } from "./projects.ts";

interface Sample {
  /** Code before and after the sample. The part after it checks that the installed packages work. */
  readonly before?: string;
  readonly after: string;
  /** The file of the program. Default: the first block of JavaScript after the command. */
  readonly program?: string;
  /** A file that the sample imports. */
  readonly imports?: string;
  /** Packages that a reader of the sample already has. */
  readonly beside?: readonly string[];
}

const prelude = `
  import assert from "node:assert/strict";
  import { once } from "node:events";
  const urlOf = async (server) => {
    if (!server.listening) await once(server, "listening");
    return "http://127.0.0.1:" + server.address().port;
  };
  const statusesOf = async (url, count, options) => {
    const statuses = [];
    while (statuses.length < count) statuses.push((await fetch(url, options)).status);
    return statuses;
  };`;
const withNode = `
  import { createNode } from "hearsay";
  const node = await createNode({ name: "alice", bind: "127.0.0.1:0" });`;
const withPool = `
  import { createTestPool } from "hearsay/testing";
  const pool = await createTestPool(2);
  const [node, other] = pool.nodes;`;

/** By the packages of the command. */
const samples: Record<string, Sample> = {
  "express express-rate-limit": {
    after: `assert.deepEqual(await statusesOf(await urlOf(app.listen(0, "127.0.0.1")), 3), [200, 200, 429]);`,
  },
  "fastify @fastify/rate-limit": {
    before: withNode,
    after: `
      const url = await app.listen({ host: "127.0.0.1", port: 0 });
      assert.deepEqual((await statusesOf(url + "/login", 6, { method: "POST" })).slice(4), [200, 429]);`,
  },
  "@nestjs/throttler": {
    beside: ["@nestjs/platform-express"],
    before: withNode,
    after: `
      import { Controller, Get, Module } from "@nestjs/common";
      import { APP_GUARD, NestFactory } from "@nestjs/core";
      import { ThrottlerGuard } from "@nestjs/throttler";
      class Home { get() {} }
      Get()(Home.prototype, "get", Object.getOwnPropertyDescriptor(Home.prototype, "get"));
      Controller()(Home);
      class App {}
      Module({ imports: [throttler], controllers: [Home], providers: [{ provide: APP_GUARD, useClass: ThrottlerGuard }] })(App);
      const app = await NestFactory.create(App);
      const url = await urlOf(await app.listen(0, "127.0.0.1"));
      assert.deepEqual((await statusesOf(url, 101)).slice(99), [200, 429]);`,
  },
  "cache-manager keyv@5": {
    before: `${withNode} import { createCache } from "hearsay/cache";`,
    after: `assert.equal(await manager.wrap("/", async () => "rendered again"), "<h1>Hello</h1>");`,
  },
  "socket.io socket.io-client": {
    after: `
      import { io as connect } from "socket.io-client";
      const client = connect(await urlOf(io.httpServer)).emit("chat", "Hello");
      assert.deepEqual(await once(client, "chat"), [{ text: "Hello", server: node.name }]);`,
  },
  "express express-rate-limit socket.io": {
    program: "deploy/app/app.mjs",
    before: `Object.assign(process.env, { HOST: "127.0.0.1", METRICS: "127.0.0.1:0" });`,
    after: `
      const url = await urlOf(io.httpServer);
      assert.deepEqual((await statusesOf(url + "/jobs/1", 21, { method: "POST" })).slice(19), [200, 429]);`,
  },
  croner: {
    before: `${withPool}
      import { schedule } from "hearsay/app";
      await other.close();
      const lines = [];
      console.log = (line) => lines.push(line);`,
    after: `
      await pool.advance("3h");
      assert.deepEqual(lines, ["backup of 2026-01-01T02:30:00.000Z"]);`,
  },
  yjs: {
    imports: "examples/replicated/document.mjs",
    before: `${withPool}
      const copy = await pool.until(openDocument(other, "notes"));
      const passing = pool.advance("10s");`,
    after: `
      await passing;
      assert.equal(copy.doc.getText("title").toString(), "Hello");`,
  },
};

const read = (path: string) => readFileSync(join(root, path), "utf8");
const pages = readdirSync(join(root, "docs"), { recursive: true, encoding: "utf8" }).map((name) => join("docs", name));
const commands = ["README.md", ...pages.filter((name) => name.endsWith(".md"))].flatMap((page) =>
  [...read(page).matchAll(/npm install (?!-g)([^`#\n]+)/g)].flatMap(({ 1: words, index, input }) => {
    // A path stands for Hearsay itself.
    const packages = words!.split(" ").filter((word) => word !== "" && !word.startsWith("/"));
    const code = /```js\n(.*?)```/s.exec(input.slice(index))?.[1];
    return packages.length > 0 ? { page, packages: packages.join(" "), code } : [];
  }),
);

const projects = new Projects();
/** The variable that puts the newest Node.js first, also for npm. */
let path = "";

beforeAll(async () => {
  if (process.platform !== "linux") return;
  const node = `node-linux-${process.arch}`;
  const folder = await projects.with();
  await projects.install(folder, `${node}@latest`);
  path = `PATH=${join(folder, "node_modules", node, "bin")}${delimiter}${process.env.PATH}`;
});

test("each command has a sample in this file", () => {
  expect(commands.map(({ packages }) => packages).sort()).toEqual(Object.keys(samples).sort());
});

test.for(commands)("$page: npm install $packages", needsLinux("Node.js from npm"), async ({ packages, code }) => {
  const { before = "", after, program, imports, beside = [] } = samples[packages]!;
  const folder = await projects.with();
  const flags = ["--ignore-scripts", "--no-audit", "--no-fund"];
  await run(folder, "env", path, "npm", "install", ...flags, projects.tarball, ...packages.split(" "), ...beside);
  if (imports) cpSync(join(root, imports), join(folder, imports.split("/").at(-1)!));
  const parts = [prelude, before, program ? read(program) : code, after, 'process.stdout.write("checked");'];
  writeFileSync(join(folder, "main.mjs"), `${parts.join("\n")}\nprocess.exit();`);
  // The samples take their argument as a name or as a port.
  expect(await run(folder, "env", path, "node", "main.mjs", "0")).toMatch(/checked/);
});
