/**
 * Command lines that are refused, and the values next to them that are accepted. After an intended change,
 * `npm test -- cli/commands/refused -u` writes the new messages.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from "vitest";
import { CliStand } from "../../../test/cli.ts";
import { COMMAND_SPECS, main } from "../../../test/composed.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-refused-"));
const KEY = "K".repeat(43);
beforeAll(async () => {
  writeFileSync(join(folder, "notes"), "some notes\n");
  await main(["identity", "init", join(folder, "authority")], { out: () => {}, err: () => {}, env: {} });
});
afterAll(() => rmSync(folder, { recursive: true }));

let stand: CliStand;
beforeEach(async () => {
  stand = await CliStand.open();
});
afterEach(() => stand[Symbol.asyncDispose]());

/** `FOLDER` has the files `notes` and `authority`. `""` is an empty word. */
const wordsOf = (line: string) =>
  line.split(" ").map((word) => (word === '""' ? "" : word.replace("FOLDER", folder).replace("KEY", KEY)));

const LINES = `
aggregate set -round=0.5ms load 1
aggregate set -round=0s load 1
aggregate set -epoch=0 load 1
aggregate set -epoch=1.5 load 1
aggregate set load Infinity
aggregate set load 1e999
counter add hits 9007199254740992
counter add hits 1e3
counter add -ttl=0.9ms hits
debug -out=FOLDER/notes
debug -out=FOLDER/none/report
files -remove=a -withdraw=b
files -version=2
identity issue a KEY
identity issue -authority=FOLDER/authority "" KEY
identity issue -authority=FOLDER/authority ${"é".repeat(128)} KEY
identity issue -authority=FOLDER/authority -valid=0s a KEY
identity revoke KEY
identity revoke -authority=FOLDER/authority short
info -serf-names
info -format=json -serf-names
keys -list -format=xml
owner -count=1000000000 key
owner -tag=role=cache -tag=dc=eu key
owner -tag=role=cache key
plan -nodes=9 -verify -zones=2
publish -
publish FOLDER
publish FOLDER/none
publish -scope=region FOLDER/notes
query -relay-factor=256 load
query -relay-factor=-1 load
rollout start -stages=0%,100% app 2
rollout start -stages=50%,100.1% app 2
rollout start -at-least=1.5 app 2
rollout start -apply-timeout=5 app 2
rollout start -most==1 app 2
state get -scope=region -member=n1 k
state set -ttl=0.9ms k v
tags -set=a=b -set==c
why n1 n2
`
  .trim()
  .split("\n");

test("limits, values that do not fit together, and files", async () => {
  let record = "";
  for (const line of LINES) {
    const { code, out, err } = await stand.run(wordsOf(line));
    record += `$ ${line}\n${out}${err}`;
    expect([line, code]).toEqual([line, 1]);
  }
  expect(stand.pool.calls).toEqual([]);
  await expect(record.replaceAll(folder, "FOLDER")).toMatchFileSnapshot("refused.txt");
});

test.each([
  ["aggregate set -round=1ms -epoch=10 load 1", undefined],
  ["counter add hits 9007199254740991", undefined],
  ["counter add hits +1", undefined],
  ["state set -ttl=1ms k v", undefined],
  ["tags -set=a=b", undefined],
  ["tags -delete=role", undefined],
  ["owner -count=999999999 key", undefined],
  ["query -relay-factor=255 load", { relayFactor: 255 }],
  ["rollout start -stages=0.1%,100% -healthy=100% app 2", { stages: [0.001, 1], healthy: 1 }],
  ["rollout start -require-files=false app 2", { requireFiles: false }],
  ["rollout start -at-least=1 -most=errors=-0.5 app 2", { atLeast: 1, aggregate: { name: "errors", most: -0.5 } }],
])("accepted: %s", async (line, sent) => {
  await stand.node.rollout("app", { version: "1", apply: () => {} });
  expect(await stand.run(wordsOf(line))).toMatchObject({ code: 0, err: "" });
  if (sent !== undefined) expect(stand.pool.calls[0]!.at(-1)).toMatchObject(sent);
});

const specs = COMMAND_SPECS.flatMap((spec) => spec.verbs ?? [spec]);
const withFlag = (flag: string) => specs.filter(({ flags }) => flags.some(({ name }) => name === flag));

/** Arguments that any command accepts. */
const argsOf = ({ args = "" }: { readonly args?: string }) =>
  args
    .split(" ")
    .flatMap((word) => (word === "" || word.startsWith("[") ? [] : [word === "FILE" ? join(folder, "notes") : "1"]));

test("each command with -format and -scope refuses unknown ones", async () => {
  const formats = withFlag("format").filter(({ name }) => name !== "agent");
  const scopes = withFlag("scope");

  expect(Math.min(formats.length, scopes.length)).toBeGreaterThan(10);
  for (const spec of formats) {
    const flags = spec.name === "keys" ? ["-list"] : [];
    const line = [...spec.name.split(" "), ...flags, "-format=xml", ...argsOf(spec)];
    expect(await stand.fails(...line)).toMatch(/^1 Invalid output format "xml": use -format=text or -format=json /);
  }
  for (const spec of scopes) {
    const value = spec.name === "state set" ? ["v"] : [];
    const line = [...spec.name.split(" "), "-scope=world", ...argsOf(spec), ...value];
    expect(await stand.fails(...line)).toMatch(/^1 -scope must be zone, region or all, received "world" /);
  }
  expect(stand.pool.calls).toEqual([]);
});
