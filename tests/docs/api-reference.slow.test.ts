/** The pages in `docs/api` are current, and describe every export. These tests read the built declarations in `dist`. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { referencePages } from "../../scripts/api-reference.mjs";
import { root } from "../../scripts/bootstrap.mjs";

const read = (path: string) => readFileSync(join(root, path), "utf8");
const entryPoints = readdirSync(join(root, "dist")).flatMap((file) => /^(.*)\.d\.ts$/.exec(file)?.[1] ?? []);
const pageOf = (entry: string) =>
  entry === "index"
    ? read("docs/api/hearsay.md") + read("docs/api/node.md")
    : read(`docs/api/${entry.replace(".", "-")}.md`);

test("the pages equal the declarations", () => {
  const pages = referencePages();
  expect(readdirSync(join(root, "docs/api")).sort()).toEqual([...Object.keys(pages), "README.md"].sort());
  const outdated = Object.keys(pages).filter((name) => read(`docs/api/${name}`) !== pages[name]);
  expect(outdated, "run node scripts/api-reference.mjs").toEqual([]);
});

test.each(entryPoints)("each export of %s has an entry with a description", (entry) => {
  const names = /^export \{(.*)\}/m.exec(read(`dist/${entry}.d.cts`))![1]!.match(/\w+(?=,| $)/g)!;
  const page = pageOf(entry);
  const isDescribed = (name: string) =>
    new RegExp(
      `^## \\w+ ${name}\\n\\n(\`\`\`ts\\n(?:(?!\`\`\`).*\\n)*\`\`\`\\n\\n)?(?!\`\`\`|Types:|As in |[|#*-])\\S`,
      "m",
    ).test(page);
  const missing = names.filter((name) => !isDescribed(name));
  expect(missing, "give each a doc comment, and run node scripts/api-reference.mjs").toEqual([]);
});

const pages = readdirSync(join(root, "docs/api")).map((name) => ({ name, text: read(`docs/api/${name}`) }));

test("no row of a table lacks its description", () => {
  const bare = pages.flatMap(({ name, text }) => (text.match(/^\|.*\| +\|$/gm) ?? []).map((row) => `${name}: ${row}`));
  expect(bare, "give each a doc comment, and run node scripts/api-reference.mjs").toEqual([]);
});

/** The code of each example, by the name in its heading, such as `createNode` or `node.request`. */
const examples = new Map(
  pages
    .flatMap(({ text }) => text.split(/^#{2,3} (?:function )?/m))
    .flatMap((section) => {
      const [, name, code] = /^(\S+)\n.*^Example:\n\n```js\n(.*?)^```/ms.exec(section) ?? [];
      return name && code ? [[name, code] as const] : [];
    }),
);

test("each main call has an example that uses it", () => {
  const functions = `createNode createMemberlist createDevice createClient createTestPool createAdapter expressStore fastifyStore
    nestStorage metricsText registerMetrics rendezvous plan runScenario`;
  const ofNode = `aggregate alive channel counter events fetchFile handle health join leave members owner publishFile query ready
    request ring rollout rollouts setTags shared state userEvent why`;
  const calls = [...functions.split(/\s+/), ...ofNode.split(/\s+/).map((name) => `node.${name}`)];
  expect(
    calls.filter((call) => !examples.get(call)?.includes(call)),
    "end its doc comment with @example",
  ).toEqual([]);
});

test("the examples compile against the published types", () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-api-examples-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  symlinkSync(join(root, "node_modules"), join(folder, "node_modules"));
  const imports = entryPoints.map((entry) => {
    const names = [...pageOf(entry).matchAll(/^## (?:function|class) (\w+)/gm)].map(([, name]) => name);
    return `import { ${names.join(", ")} } from ${JSON.stringify(join(root, `dist/${entry}.js`))};`;
  });
  const context = `
    import fastifyRateLimit from "@fastify/rate-limit";
    import { rateLimit } from "express-rate-limit";
    import { register } from "prom-client";
    declare const node: Awaited<ReturnType<typeof createNode>>;
    declare const app: import("express").Express;
    declare const fastify: import("fastify").FastifyInstance;
    declare const io: import("socket.io").Server;`;
  const blocks = [...examples.values()].map((code) => `{\n${code}}`);
  writeFileSync(join(folder, "examples.mts"), [...imports, context, ...blocks].join("\n"));
  const flags = ["--noEmit", "--strict", "--skipLibCheck", "--module", "nodenext", "--types", "node"];
  const tsc = join(root, "node_modules/typescript/bin/tsc");
  const { status, stdout } = spawnSync(process.execPath, [tsc, ...flags, "examples.mts"], {
    cwd: folder,
    encoding: "utf8",
  });
  expect({ status, stdout }).toEqual({ status: 0, stdout: "" });
});
