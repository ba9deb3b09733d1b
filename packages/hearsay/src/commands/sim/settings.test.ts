/** The settings of an experiment as flags: their help, and the values that they accept. */

import { parseCommand } from "@hearsay/agent/cli/parse";
import type { Setting } from "@hearsay/sim";
import { expect, test } from "vitest";
import { SIM_SPEC } from "../specs.ts";
import { reason } from "./files.ts";
import { acceptedFlags, readSettings, settingFlags } from "./settings.ts";

const setting = (kind: Setting["kind"], fields: Partial<Setting> = {}): Setting => ({
  name: "someMs",
  help: "A setting.",
  kind,
  default: 0,
  ...fields,
});

test.each<[Setting, string]>([
  [setting("duration", { default: 1500, min: 1 }), "-some=TIME: A setting. Default 1.5s; at least 1ms."],
  [setting("duration", { default: 999, max: 60_000 }), "-some=TIME: A setting. Default 999ms; at most 60s."],
  [setting("share", { default: 0.07, min: 0.001, max: 1 }), "-some-ms=SHARE: A setting. Default 7%; 0.1% to 100%."],
  [setting("text", { default: "", choices: ["a", "b", "c"] }), "-some-ms=WORD: A setting. Default none; a, b or c."],
  [setting("flag", { default: true, help: "Without a point" }), "-some-ms=undefined: Without a point. Default on."],
  [setting("list", { default: "1,2" }), "-some-ms=N,N...: A setting. Default 1,2."],
])("help of %j", (one, text) => {
  expect(settingFlags([one]).map(({ name, value, help }) => `-${name}=${value}: ${help}`)).toEqual([text]);
});

const read = (one: Setting, ...words: string[]) => {
  const spec = { ...SIM_SPEC, args: "", flags: acceptedFlags([one]) };
  return readSettings([one], parseCommand(spec, words).flags).someMs;
};

test.each<[Setting, string, unknown]>([
  [setting("share"), "-some-ms=7%", 0.07],
  [setting("share"), "-some-ms=100%", 1],
  [setting("share"), "-some-ms=.5", 0.5],
  [setting("duration"), "-some=0", 0],
  [setting("duration"), "-some=1m30s", 90_000],
  [setting("duration"), "-some-ms=250", 250],
  [setting("integer", { min: 5, max: 9 }), "-some-ms=5", 5],
  [setting("integer", { min: 5, max: 9 }), "-some-ms=9", 9],
  [setting("number"), "-some-ms=-1.5e3", -1500],
  [setting("list", { whole: true }), "-some-ms=1, 2,3", "1,2,3"],
  [setting("flag", { default: true }), "-some-ms=false", false],
  [setting("text"), "-some-ms=any", "any"],
])("%j with %s", (one, word, value) => {
  expect(read(one, word)).toBe(value);
});

test.each<[Setting, string, string]>([
  [setting("share"), "-some-ms=101%", "-some-ms must be 0% to 100%, received 101%"],
  [setting("duration"), "-some=-1s", '-some must be a duration such as 500ms, 10s or 2m, received "-1s"'],
  [setting("integer", { max: 9 }), "-some-ms=10", "-some-ms must be at most 9, received 10"],
  [setting("list", { whole: true }), "-some-ms=1,2.5", '-some-ms must be comma-separated integers, received "2.5"'],
])("%j refuses %s", (one, word, message) => {
  expect(() => read(one, word)).toThrow(message);
});

test("the last of several values counts, and the default without any", () => {
  expect(read(setting("duration"), "-some=1s", "-some-ms=5", "-some=2s")).toBe(2000);
  expect(read(setting("duration", { default: 70 }))).toBe(70);
});

test.each([
  ["ENOENT", "no such file or directory"],
  ["EISDIR", "is a directory"],
  ["ENOTDIR", "exists but is not a directory"],
  ["EROFS", "read-only file system"],
  ["EACCES", "permission denied"],
  ["ENOSPC", "no space left"],
  ["EIO", "disk error"],
])("%s in words", (code, text) => {
  expect(reason(Object.assign(new Error("disk error"), { code }))).toBe(text);
});
