import { expect, test } from "vitest";
import { jsonRecord } from "./json-record.ts";

const write = (fields: object, message = "m") =>
  jsonRecord({ level: "INFO", time: 1_780_000_000_123, component: "serf", fields, message });

test("level, time and component come first, then the fields, then the message", () => {
  expect(write({ peer: "x", count: 2, none: undefined, nan: Number.NaN }, 'two\nlines "quoted"')).toBe(
    '{"level":30,"time":1780000000123,"component":"serf","peer":"x","count":2,"nan":null,"msg":"two\\nlines \\"quoted\\""}\n',
  );
  const levels = (["TRACE", "DEBUG", "INFO", "WARN", "ERR"] as const).map(
    (level) => JSON.parse(jsonRecord({ level, time: 0, component: "agent", fields: {}, message: "" })).level,
  );
  expect(levels).toEqual([10, 20, 30, 40, 50]);
});

test("an error has its type, the messages and stacks of all its causes, and its own fields", () => {
  const inner = Object.assign(new TypeError("inner"), { stack: "inner stack" });
  const error = Object.assign(new Error("outer", { cause: inner }), { stack: "outer stack", code: "EIO" });
  expect(write({ err: error })).toContain(
    '"err":{"type":"Error","message":"outer: inner","stack":"outer stack\\ncaused by: inner stack","code":"EIO"},',
  );
  const many = Object.assign(new AggregateError([error, "text"], "many"), { stack: "" });
  expect(JSON.parse(write({ err: many })).err).toMatchObject({
    type: "AggregateError",
    aggregateErrors: [{ message: "outer: inner", code: "EIO" }, "text"],
  });
  expect(write({ err: "no error object" })).toContain('"err":"no error object"');
});

test("circular errors and values are written up to the repetition", () => {
  const error = new Error("a", { cause: new Error("b") }) as Error & { cause: Error; self: unknown };
  error.cause.cause = error;
  error.self = error;
  expect(JSON.parse(write({ err: error })).err).toMatchObject({ message: "a: b: a: ..." });
  const loop: Record<string, unknown> = { big: 5n };
  loop.loop = loop;
  expect(JSON.parse(write({ loop })).loop).toEqual({ big: 5, loop: "[Circular]" });
});

test("a repeated value is written twice; an unreadable or too large value becomes text", () => {
  const part = { inner: { a: 1 } };
  const value = { one: part, two: [part, part.inner], big: 2n ** 64n };
  expect(JSON.parse(write({ value })).value).toEqual({ ...value, big: "18446744073709551616" });
  const unreadable = {
    get field() {
      throw new Error("no");
    },
  };
  expect(JSON.parse(write({ unreadable, peer: "x" }))).toMatchObject({
    unreadable: "[cannot be serialized: no]",
    peer: "x",
    msg: "m",
  });
});

test("no key appears twice, whatever the names of the fields", () => {
  const line = write({ component: "agent.ipc", level: "x", time: 5, msg: "y", peer: "z" }, "text");
  const keys = [...line.matchAll(/"([\w.]+)":/g)].map(([, key]) => key);
  expect(new Set(keys).size).toBe(keys.length);
  expect(JSON.parse(line)).toMatchObject({
    component: "agent.ipc",
    level: 30,
    msg: "text",
    peer: "z",
    "fields.msg": "y",
  });
});
