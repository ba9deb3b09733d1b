import { expect, test } from "vitest";
import { AgentLog, timestamp } from "./agent-log.ts";

function make(format: "text" | "json" = "text") {
  const lines: string[] = [];
  return { lines, log: new AgentLog({ level: "INFO", format, write: (line) => lines.push(line) }) };
}

test("lines in Serf's form, filtered by level, held back until `open`", () => {
  const { lines, log } = make();
  log.child("serf").info({}, "EventMemberJoin: a 10.0.0.1");
  expect(lines).toEqual([]);
  log.open();
  log.child("serf").debug({}, "unseen");
  log.child("agent").warn({}, "two\nlines \u001b[2J");
  expect(lines).toHaveLength(2);
  expect(lines[0]).toMatch(/^ {4}\d{4}\/\d\d\/\d\d \d\d:\d\d:\d\d \[INFO\] serf: EventMemberJoin: a 10\.0\.0\.1\n$/);
  expect(lines[1]).toMatch(/\[WARN\] agent: two\\u000alines \\u001b\[2J\n$/);
  expect(log.buffer.history().map(({ level }) => level)).toEqual(["INFO", "DEBUG", "WARN"]);
  log.level = "ERR";
  log.child("agent").warn({}, "no more");
  log.child("agent").error({}, "this");
  expect(lines).toHaveLength(3);
});

test("trace lines are kept only if they are shown, since they would push out all others", () => {
  const { lines, log } = make();
  log.open();
  log.child("node").trace({}, "unseen");
  log.level = "TRACE";
  log.child("node").trace({}, "seen");
  expect([lines.length, log.buffer.history().map(({ text }) => text.slice(20))]).toEqual([1, ["[TRACE] node: seen"]]);
});

test("when too many lines are held back, the oldest are dropped", () => {
  const { lines, log } = make("text");
  for (let i = 0; i < 5000; i++) log.child("agent").info({}, `line ${i}`);
  log.open();
  expect(lines).toHaveLength(4096);
  expect([lines[0], lines.at(-1)]).toEqual([
    expect.stringMatching(/line 904\n$/),
    expect.stringMatching(/line 4999\n$/),
  ]);
});

test("lost lines stay in the ring buffer, which also reports the loss", () => {
  const lines: string[] = [];
  let unread = 0;
  const write = (line: string, done: () => void) => {
    lines.push(line);
    done();
  };
  const log = new AgentLog({ level: "ERR", format: "text", write, unread: () => unread });
  log.open();
  log.child("serf").error({}, "one");
  unread = 5 * 1024 * 1024;
  for (const text of ["two", "three"]) log.child("serf").error({}, text);
  unread = 0;
  log.child("serf").error({}, "four");
  expect(lines.map((line) => line.trim().slice(20))).toEqual([
    "[ERR] serf: one",
    "[WARN] agent: 2 log lines were lost: the process reading the log cannot keep up",
    "[ERR] serf: four",
  ]);
  expect(log.buffer.history().map(({ text }) => text.slice(20))).toEqual([
    "[ERR] serf: one",
    "[ERR] serf: two",
    '[WARN] agent: log lines are being dropped: the process reading the log cannot keep up; run "hearsay monitor" to see recent lines',
    "[ERR] serf: three",
    "[ERR] serf: four",
    "[WARN] agent: 2 log lines were lost: the process reading the log cannot keep up",
  ]);
});

test("with format json, each line is a record", () => {
  const { lines, log } = make("json");
  log.open();
  log.child("serf").info({ peer: "x" }, "hello");
  expect(JSON.parse(lines[0]!)).toMatchObject({ level: 30, component: "serf", peer: "x", msg: "hello" });
  expect(log.buffer.history()[0]!.text).toMatch(/ \[INFO\] serf: hello$/);
});

test("the time of a line, in local time", () => {
  expect(timestamp(new Date(2026, 0, 2, 3, 4, 5, 999))).toBe("2026/01/02 03:04:05");
});
