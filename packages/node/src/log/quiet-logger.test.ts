/** Tests what reaches the program's logger and its warnings. */
import { afterEach, expect, test, vi } from "vitest";
import type { Logger } from "../api/api.ts";
import { recordingLogger } from "../testing/recording-logger.ts";
import { MAX_WARNINGS, warnOfTakenName } from "./process-warning.ts";
import { quietLogger } from "./quiet-logger.ts";

afterEach(() => vi.restoreAllMocks());

const levels = ["trace", "debug", "info", "warn", "error"] as const;

test("a logger gets each line at its level", () => {
  const { logger, lines } = recordingLogger();
  const quiet = quietLogger(logger)!;
  for (const level of levels) quiet[level]({ level }, `a ${level}`);
  expect(lines).toEqual(levels.map((level) => ({ level, fields: { level }, message: `a ${level}` })));
});

/** The process warnings from now on, as `CODE message`. */
function recordWarnings(): string[] {
  const warnings: string[] = [];
  vi.spyOn(process, "emitWarning").mockImplementation((message, options) => {
    warnings.push(`${(options as { code?: string }).code} ${message}`);
  });
  return warnings;
}

test.each([undefined, null, false])("the logger %s is off, without a warning", (option) => {
  const warnings = recordWarnings();
  expect([quietLogger(option), warnings]).toEqual([undefined, []]);
});

test.each([
  [true, "true"],
  ["https://user:secret@logs", "a string"],
  [console.log, "a function"],
  [{ level: "info", token: "secret" }, "an object without logging methods"],
])("the logger %o is ignored with one warning", (option, received) => {
  const warnings = recordWarnings();
  expect([quietLogger(option), quietLogger(option)]).toEqual([undefined, undefined]);
  expect(warnings).toEqual([
    "HEARSAY_LOGGER logger must be console, or an object with methods such as warn(fields, message), " +
      `received ${received}; the option is ignored`,
  ]);
});

const fail = () => {
  throw new Error("the pipe is closed");
};

/** The lines that `console.error` prints from now on. */
function recordConsole(): string[] {
  const lines: string[] = [];
  vi.spyOn(console, "error").mockImplementation((line) => void lines.push(line));
  return lines;
}

/** Logs twice at each level, through a logger that has `method` for all levels but `info`. */
async function logTwice(method: unknown): Promise<void> {
  const info = vi.fn();
  const quiet = quietLogger({ trace: method, debug: method, info, warn: method, error: method })!;
  for (const level of [...levels, ...levels]) quiet[level]({}, `text of ${level}`);
  await Promise.resolve();
  expect(info.mock.calls).toEqual(new Array(2).fill([{}, "text of info"]));
}

const rescued = (prefix: string, problem: string) =>
  ["warn", "error"].map((at) => `${prefix} logger.${at} ${problem}, so this line was not logged: text of ${at}`);

test("warnings and errors become process warnings, once each, if the logger lacks their methods", async () => {
  const warnings = recordWarnings();
  await logTwice(undefined);
  expect(warnings).toEqual(rescued("HEARSAY_LOGGER", "is not a function"));
});

// A listener of process warnings could call the failing logger, and so end the process.
test.each([
  ["throws", fail],
  ["rejects", async () => fail()],
])("warnings and errors are printed once each, without an event, if the logger %s", async (_, method) => {
  const [warnings, printed] = [recordWarnings(), recordConsole()];
  await logTwice(method);
  expect(printed).toEqual(rescued("[HEARSAY_LOGGER] HearsayWarning:", "has failed (the pipe is closed)"));
  expect(warnings).toEqual([]);
});

test("a console that fails like the logger throws nothing at the node", () => {
  const printed = vi.spyOn(console, "error").mockImplementation(fail);
  quietLogger({ warn: fail })!.warn({}, "text");
  expect(printed).toHaveBeenCalledOnce();
});

test("a failing logger causes a bounded number of lines", () => {
  const printed = recordConsole();
  const quiet = quietLogger({ warn: fail })!;
  for (let i = 0; i < 2 * MAX_WARNINGS; i++) quiet.warn({}, `line ${i}`);
  expect(printed).toHaveLength(MAX_WARNINGS);
});

/** The prototypes by which the two libraries are recognised. Their methods take the message first. */
const winston = { transports: [], pipe: fail, isErrorEnabled: fail, warn: fail, error: fail };
const nest = { log: fail, verbose: fail, warn: fail, error: fail };
const heirOf = (prototype: object, warn: Logger["warn"]) => Object.assign(Object.create(prototype), { warn });
const proxyOf = (prototype: object, warn: Logger["warn"]) =>
  new Proxy(Object.create(prototype), { get: (target, name) => (name === "warn" ? warn : target[name]) });

test.each<[string, (warn: Logger["warn"]) => object]>([
  ["only warn", (warn) => ({ warn })],
  ["transports", (warn) => ({ warn, error: warn, transports: [] })],
  ["NestJS's methods beside pino's", (warn) => ({ warn, info: warn, log: fail, verbose: fail })],
  ["its own warn on top of winston", (warn) => heirOf(winston, warn)],
  ["its own warn on top of NestJS", (warn) => heirOf(nest, warn)],
  ["a proxy around winston", (warn) => proxyOf(winston, warn)],
  ["a proxy around NestJS", (warn) => proxyOf(nest, warn)],
  ["a function as its object", (warn) => Object.assign(() => {}, { warn })],
  ["a method for every name", (warn) => new Proxy({}, { get: () => warn })],
  ["an error for other names", (warn) => new Proxy({}, { get: (_, name) => (name === "warn" ? warn : fail()) })],
])("a logger with %s gets the fields first, as the receiver of the call", (_, make) => {
  const warn = vi.fn();
  const logger = make(warn);
  quietLogger(logger)!.warn({ n: 1 }, "text");
  expect(warn.mock.calls).toEqual([[{ n: 1 }, "text"]]);
  expect(warn.mock.contexts[0] === logger).toBe(true);
});

const winstonModule = { ...winston, createLogger: fail };
const withOwn = (method: string, base: object) => Object.create(Object.assign(Object.create(base), { [method]() {} }));
type MakeLogger = (method: Logger["warn"]) => object;

/** The calls that one line causes. The logger's method declares no parameter. */
function callsOf(make: MakeLogger, level: keyof Logger = "warn"): unknown[][] {
  const calls: unknown[][] = [];
  quietLogger(make((...args) => void calls.push(args)))![level]({ n: 1 }, "text");
  return calls;
}

// The tests of adapters prove nothing unless the libraries' stand-ins are recognised.
test.each<[string, MakeLogger, unknown[]]>([
  ["winston", (warn) => Object.create({ ...winston, warn }), ["text", { n: 1 }]],
  ["winston's module", (warn) => ({ ...winstonModule, warn }), ["text", { n: 1 }]],
  ["NestJS", (warn) => Object.create({ ...nest, warn }), ["text"]],
  ["a subclass of NestJS that replaces only log", (warn) => withOwn("log", { ...nest, warn }), ["text"]],
  ["a LoggerService whose base class has no log", (warn) => withOwn("log", { error: fail, warn }), ["text"]],
  [
    "a subclass of winston that replaces only isErrorEnabled",
    (warn) => withOwn("isErrorEnabled", { ...winston, warn }),
    ["text", { n: 1 }],
  ],
  ["a LoggerService in an object literal", (warn) => ({ log: fail, error: fail, warn }), ["text"]],
  [
    "a LoggerService whose error takes a stack",
    (warn) => Object.create({ ...nest, warn, error: (_message: string, _stack: string) => fail() }),
    ["text"],
  ],
])("%s gets the message first", (_, make, args) => {
  expect(callsOf(make)).toEqual([args]);
});

test.each<[string, keyof Logger, MakeLogger]>([
  ["on top of winston", "info", (info) => Object.assign(Object.create(winston), { info })],
  ["in a copy of winston's module", "info", (info) => ({ ...winstonModule, info })],
  ["on top of NestJS", "warn", (warn) => heirOf(nest, warn)],
  ["in a class with NestJS's methods", "info", (info) => Object.create({ ...nest, info })],
])("a method with two parameters %s gets the fields first", (_, level, make) => {
  const withTwoParameters: MakeLogger = (method) => make((fields, message) => method(fields, message));
  expect(callsOf(withTwoParameters, level)).toEqual([[{ n: 1 }, "text"]]);
});

test.each<[string, keyof Logger, MakeLogger]>([
  ["on top of winston", "info", (info) => Object.assign(Object.create(winston), { info })],
  ["on top of NestJS", "info", (info) => Object.assign(Object.create(nest), { info })],
  ["in a proxy around winston's module", "warn", (warn) => proxyOf(winstonModule, warn)],
  ["in an object literal with NestJS's methods", "info", (info) => ({ ...nest, info })],
])("a method with rest parameters %s gets the fields first", (_, level, make) => {
  expect(callsOf(make, level)).toEqual([[{ n: 1 }, "text"]]);
});

/** A function whose every property is that function, as in Comlink's remote objects. */
function chainable(method: Logger["warn"]): object {
  const proxy: object = new Proxy(method, { get: () => proxy });
  return proxy;
}

test.each<[string, MakeLogger]>([
  ["is a chainable proxy", chainable],
  ["has a chainable proxy as its method", (warn) => ({ warn: chainable(warn) })],
  ["has a method whose properties throw", (warn) => ({ warn: new Proxy(warn, { get: fail }) })],
  ["throws for the operator in", (warn) => new Proxy({ warn }, { has: fail })],
  ["hides its prototype", (warn) => new Proxy(Object.create({ ...nest, warn }), { getPrototypeOf: fail })],
])("a logger that %s cannot be inspected, and gets the fields first", (_, make) => {
  expect(callsOf(make)).toEqual([[{ n: 1 }, "text"]]);
});

test("a taken name is a process warning, once, unless the program learns of it otherwise", () => {
  const warned = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  const conflict = { name: "quiet", own: true, held: "10.0.0.1:1", claimed: "10.0.0.2:1" };
  const node = (listeners: number) => ({ listenerCount: () => listeners });
  warnOfTakenName(node(1), undefined, conflict);
  warnOfTakenName(node(0), recordingLogger().logger, conflict);
  warnOfTakenName(node(0), undefined, { ...conflict, own: false });
  expect(warned).not.toHaveBeenCalled();
  for (let i = 0; i < 2; i++) warnOfTakenName(node(0), undefined, conflict);
  expect(warned.mock.calls).toEqual([
    [
      'two nodes are named "quiet", at 10.0.0.1:1 and at 10.0.0.2:1, and only one can be a member; ' +
        "give each node a unique name: createNode({ name })",
      { type: "HearsayWarning", code: "HEARSAY_NAME_TAKEN" },
    ],
  ]);
});
