/**
 * Compiles the samples of the README and of the guides' first parts as strict TypeScript, against the declarations in `dist`.
 * The same run of the compiler checks the common errors of docs/guides/typescript.md, and their cures.
 */
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { findFramework } from "../../scripts/peers.mjs";
import { needs } from "../../tests/needs.ts";
import { firstPartOf, guides, modulesOf, READERS_DECLARATIONS, read, samplesOf } from "./guide-types.ts";

const [nestjs, loggers] = [findFramework("nestjs"), findFramework("loggers")];

/** The names that the table of common errors uses. */
const GIVEN = `
  import { createNode, type HearsayNode, NodeError } from "hearsay";
  import { createCache } from "hearsay/cache";

  interface Order { id: number }
  interface Tags { role: string }
  interface User { born: Date }
  declare const node: HearsayNode, order: Order, tags: Tags, error: unknown;
`;

const DATES_IN_CACHES = `
  const options = { name: "users", maxBytes: 0 };
  const born: Date | undefined = (await createCache<User>(node, options).get("1"))?.born;
`;

/** The loggers of docs/reference/options.md. */
const LOGGERS = `
  import { ConsoleLogger, Logger, type LoggerService } from "@nestjs/common";
  import { createDevice, createMemberlist, createNode } from "hearsay";
  import pino from "pino";
  import winston from "winston";
  declare const service: LoggerService;
  const ignore = () => {};
  await createNode({ logger: console });
  await createNode({ logger: pino() });
  await createNode({ logger: winston });
  await createNode({ logger: winston.createLogger() });
  await createNode({ logger: new Logger("Hearsay") });
  await createNode({ logger: new ConsoleLogger() });
  await createMemberlist({ logger: service });
  await createDevice({ seeds: [], logger: service });
  await createNode({ logger: { trace: ignore, debug: ignore, info: ignore, error: ignore, warn: (_, message) => message.length } });
  // @ts-expect-error A function is no logger.
  await createNode({ logger: console.log });
  // @ts-expect-error With info, the logger would receive the fields first.
  await createNode({ logger: { ...service, info(message: string) {} } });
`;

const rows = read("docs/guides/typescript.md").matchAll(/^\| `(.*?)` \| (.*?) \| `(.*?)` \|$/gm);
const commonErrors = Array.from(rows, ([, wrong, message, cure], index) => ({
  wrong: wrong!,
  message: message!,
  cure: cure!.replaceAll("\\|", "|"),
  index,
}));

function createProject(folder: string): void {
  const link = (name: string, target: string) => {
    const path = join(folder, "node_modules", name);
    mkdirSync(dirname(path), { recursive: true });
    symlinkSync(target, path, "junction");
  };
  const linkFrom = (owner: string, ...names: string[]) => {
    for (const name of names) link(name, join(owner, "node_modules", name));
  };
  link("hearsay", root);
  linkFrom(root, "@types", "@fastify", "fastify", "express-rate-limit", "cache-manager", "keyv");
  linkFrom(root, "socket.io", "socket.io-client");
  linkFrom(nestjs!, "@nestjs");
  linkFrom(loggers!, "winston", "pino");

  const compilerOptions = { module: "nodenext", types: ["node"], strict: true, skipLibCheck: true, noEmit: true };
  const files = [
    ["package.json", JSON.stringify({ type: "module" })],
    ["tsconfig.json", JSON.stringify({ compilerOptions })],
    ["reader.d.ts", READERS_DECLARATIONS],
    ["readme.ts", samplesOf(read("README.md"))[0]!],
    ["dates-in-caches.ts", GIVEN + DATES_IN_CACHES],
    ["loggers.ts", LOGGERS],
    ...Object.keys(guides).flatMap(modulesOf),
    ...commonErrors.map(({ wrong, index }) => [`wrong-${index}.ts`, GIVEN + wrong]),
    ...commonErrors.map(({ cure, index }) => [`cure-${index}.ts`, GIVEN + cure]),
  ];
  for (const [file, text] of files) writeFileSync(join(folder, file!), text!);
}

test("each guide with a first part is compiled, and links the page on TypeScript", () => {
  const names = readdirSync(join(root, "docs/guides")).map((file) => file.replace(/\.md$/, ""));
  const withFirstPart = names.filter((name) => read(`docs/guides/${name}.md`).includes("\n## Exact behaviour\n"));
  expect(Object.keys(guides).sort()).toEqual(withFirstPart.sort());
  expect(withFirstPart.filter((guide) => !firstPartOf(guide).includes("](typescript.md)"))).toEqual([]);
});

describe("strict TypeScript", needs("NestJS and the loggers", nestjs !== undefined && loggers !== undefined), () => {
  let folder = "";
  /** The compiler's messages. Each begins with its file's name. */
  let errors: string[] = [];

  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), "hearsay-guide-types-"));
    createProject(folder);
    const command = [join(root, "node_modules/typescript/bin/tsc"), "--pretty", "false"];
    const { stdout, stderr } = spawnSync(process.execPath, command, { cwd: folder, encoding: "utf8" });
    errors = (stdout + stderr).split(/^(?=\S)/m).filter((error) => error !== "");
  });
  afterAll(() => rmSync(folder, { recursive: true }));

  test("the samples, the cures and the loggers compile", () => {
    expect(commonErrors.length).toBeGreaterThanOrEqual(5);
    expect(errors.filter((error) => !error.startsWith("wrong-"))).toEqual([]);
  });

  test.each(commonErrors)("$wrong is refused with the page's message", ({ message, index }) => {
    expect(errors.filter((error) => error.startsWith(`wrong-${index}.ts`)).join("")).toContain(message);
  });
});
