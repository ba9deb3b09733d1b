/** The installed package with real loggers and with wrong ones: the warning about a wrong seed must be readable under each. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { findFramework } from "../../scripts/peers.mjs";
import { loopback } from "../../tests/loopback.ts";
import { needs } from "../../tests/needs.ts";
import { Projects, run } from "./projects.ts";

const projects = new Projects();
const hasLoggers = findFramework("nestjs") !== undefined && findFramework("loggers") !== undefined;

const WINSTON = 'require("winston").createLogger({ transports: [new (require("winston").transports.Console)()]';
/** The seed's port belongs to a server of the program that has closed. */
const SEED_TEXT = String.raw`[^"\n]*${loopback}:\d+[^"\n]*refused`;
const winstonLine = (level: string) => new RegExp(`"level":"${level}","message":"${SEED_TEXT}`);

/** A logger's expression, and its line about the seed. */
const loggers = {
  pino: ['require("pino")()', new RegExp(`"level":40,.*"msg":"${SEED_TEXT}`)],
  bunyan: ['require("bunyan").createLogger({ name: "web" })', new RegExp(`"level":40,.*"msg":"${SEED_TEXT}`)],
  winston: [`${WINSTON} })`, winstonLine("warn")],
  NestJS: ['new (require("@nestjs/common").Logger)("Hearsay")', new RegExp(String.raw`WARN \[Hearsay\] ${SEED_TEXT}`)],
} as const;

const variants = {
  "a child of winston": [`${WINSTON} }).child({ part: "pool" })`, winstonLine("warn")],
  "winston with pino's levels": [
    `${WINSTON}, levels: { error: 0, warn: 1, info: 2, debug: 3, trace: 4 } })`,
    winstonLine("warn"),
  ],
  "winston with syslog's levels": [
    `${WINSTON}, levels: require("winston").config.syslog.levels })`,
    winstonLine("warning"),
  ],
  "the module winston": [
    '(require("winston").add(new (require("winston").transports.Console)()), require("winston"))',
    winstonLine("warn"),
  ],
  "an adapter that inherits from winston": [
    `Object.assign(Object.create(${WINSTON} })), { warn(fields, message) { this.log("warn", message, fields); } })`,
    winstonLine("warn"),
  ],
  "NestJS's ConsoleLogger": ['new (require("@nestjs/common").ConsoleLogger)()', new RegExp(`WARN ${SEED_TEXT}`)],
  "a LoggerService that takes a context": [
    'new (class { log() {} error() {} warn(message, context) { console.log("WARN", message); } })()',
    new RegExp(`WARN ${SEED_TEXT}`),
  ],
  "a subclass of NestJS's ConsoleLogger": [
    'new (class extends require("@nestjs/common").ConsoleLogger { error(message, stack) { super.error(message, stack); } })()',
    new RegExp(`WARN ${SEED_TEXT}`),
  ],
  "a subclass of NestJS's ConsoleLogger that filters log": [
    'new (class extends require("@nestjs/common").ConsoleLogger { log(message, context) { if (!context) super.log(message); } })()',
    new RegExp(`^(?![^]*condition)[^]*WARN ${SEED_TEXT}`),
  ],
  "a logger that rejects": [
    '{ async warn() { throw new Error("closed"); } }',
    new RegExp(String.raw`\[HEARSAY_LOGGER\].*\(closed\)${SEED_TEXT}`),
  ],
} as const;

describe("a wrong seed", needs("NestJS and the loggers", hasLoggers), () => {
  let folder = "";
  beforeAll(async () => {
    folder = await projects.with("nestjs", "loggers");
  });

  function outputOf(body: string): Promise<string> {
    writeFileSync(join(folder, "main.cjs"), `const hearsay = require("hearsay");\n(async () => { ${body} })();`);
    return run(folder, process.execPath, "main.cjs");
  }

  const outputWith = (logger: string, create = "createNode", more = "") =>
    outputOf(`
      const server = require("node:net").createServer().listen(0, "${loopback}");
      await require("node:events").once(server, "listening");
      const seeds = ["${loopback}:" + server.address().port];
      await new Promise((resolve) => server.close(resolve));
      const node = await hearsay.${create}({ bind: "${loopback}:0", seeds, logger: ${logger}, ${more} });
      await node.close();`);

  describe.each([false, true])("with isolate: %s", (isolate) => {
    test.each(Object.entries(loggers))("%s prints the warning", async (_, [logger, line]) => {
      const output = await outputWith(logger, "createNode", `isolate: ${isolate}`);
      expect(output).toMatch(line);
      expect(output).not.toMatch(/HearsayWarning|\[object Object\]|Object\(\d+\)/);
    });

    test("logger: true leaves the process warnings on", async () => {
      const output = await outputWith("true", "createNode", `isolate: ${isolate}`);
      expect(output.match(/\[HEARSAY_LOGGER\]/g)).toHaveLength(1);
      expect(output).toContain("[HEARSAY_NEVER_JOINED]");
    });
  });

  test.each(Object.entries(variants))("%s prints the warning", async (_, [logger, line]) => {
    expect(await outputWith(logger)).toMatch(line);
  });

  test.each(["createMemberlist", "createDevice"])("%s checks its logger, too", async (create) => {
    expect(await outputWith("true", create)).toContain("[HEARSAY_LOGGER]");
  });

  test("a test pool with a disk recognises the logger", async () => {
    const output = await outputOf(`
      const nodes = [{ logger: ${loggers.winston[0]} }, { name: "b", logger: true }];
      const pool = await require("hearsay/testing").createTestPool({ disk: "memory", nodes });
      await pool.close();`);
    expect(output).toContain('"message":"member-join: b ');
    expect(output).toContain("[HEARSAY_LOGGER]");
  });
});
