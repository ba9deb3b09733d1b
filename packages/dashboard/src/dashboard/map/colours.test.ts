import { expect, test } from "vitest";
import type { Member } from "../api/types.ts";
import { colouring, healthOf, type Tokens } from "./colours.ts";

/** Each token is its own name. */
const tokens = new Proxy({}, { get: (_, name) => name }) as Tokens;
const member = (more: Partial<Member>): Member => ({
  name: "m",
  address: "10.0.0.1",
  port: 7946,
  tags: {},
  status: "alive",
  state: "alive",
  since: "",
  incarnation: 1,
  capabilities: "",
  ...more,
});

test.each<[Partial<Member>, health: string, colour: string]>([
  [{}, "answers probes", "alive"],
  [{ state: "suspect" }, "suspected", "suspect"],
  [{ status: "failed", cause: "connection refused" }, "process has ended", "failed"],
  [{ status: "failed", cause: "timeout" }, "does not answer", "#aa4499"],
  [{ status: "failed", damped: true, stopping: true }, "flapping", "flapping"],
  [{ status: "alive", stopping: true }, "stopping", "leaving"],
  [{ status: "leaving" }, "leaving", "leaving"],
  [{ status: "left" }, "left", "left"],
  [{ status: "none" }, "left", "left"],
])("%j is %s", (more, health, colour) => {
  const one = member(more);
  expect(healthOf(one)).toBe(health);
  const colours = colouring("health", { members: [one], stateKeys: [], tokens, isDark: false });
  expect(colours.colourOf(one)).toBe(colour);
  expect(colours.legend).toEqual([{ colour, text: health, count: 1 }]);
});

test.each([true, false])("the eight most frequent values have colours of their own (dark: %s)", (isDark) => {
  // Value i occurs i times: 1 + 2 + … + 10 members, and two without the tag.
  const members = Array.from({ length: 10 }, (_, i) =>
    Array(i + 1).fill(member({ tags: { "a:b": `v${i + 1}` } })),
  ).flat();
  members.push(member({}), member({ tags: { other: "v10" } }));
  const { legend, colourOf } = colouring("tag:a:b", { members, stateKeys: [], tokens, isDark });
  expect(legend.map(({ text, count }) => `${text}: ${count}`)).toEqual([
    "v10: 10",
    "v9: 9",
    "v8: 8",
    "v7: 7",
    "v6: 6",
    "v5: 5",
    "v4: 4",
    "v3: 3",
    "other or none: 5",
  ]);
  expect(new Set(legend.map(({ colour }) => colour)).size).toBe(9);
  for (const { text, colour } of legend.slice(0, 8)) expect(colourOf(member({ tags: { "a:b": text } }))).toBe(colour);
  for (const text of ["v1", "v2", "unknown"]) expect(colourOf(member({ tags: { "a:b": text } }))).toBe("idle");
  expect(colourOf(member({}))).toBe("idle");
});

test("numbers have a continuous scale, and a failed member keeps the colour of its status", () => {
  const loads = ["0", "2.5", "10", "high", "99"];
  const members = loads.map((name) => member({ name, status: name === "99" ? "failed" : "alive" }));
  const stateKeys = loads.map((value) => ({ member: value, key: "load", value }));
  const { scale, legend, colourOf } = colouring("state:load", { members, stateKeys, tokens, isDark: false });
  expect(members.map(colourOf)).toEqual(["rgb(166 206 240)", "rgb(136 157 208)", "rgb(46 10 110)", "idle", "failed"]);
  expect([scale?.map(({ value }) => value), legend]).toEqual([
    [0, 10],
    [{ colour: "idle", text: "no number", count: 1 }],
  ]);
});

test.each([
  ["tag", "1.9 1.10 1.11", false],
  ["tag", "1.9 1.11 1.12", false],
  ["tag", "1.3 1.4 1.5 1.6 1.7 1.8 1.9 1.10 1.11", false],
  ["tag", "1 2 3 4 5 6 7 8 9", true],
  ["state", "1.9 1.10 1.11", false],
  ["state", "0.90 1.10 1.11", true],
  ["state", "1.0 1.25 1.5", true],
])("the %s values %s have a scale: %s", (kind, values, hasScale) => {
  const members = values.split(" ").map((v) => member({ name: v, tags: { v } }));
  const stateKeys = members.map(({ name }) => ({ member: name, key: "v", value: name }));
  const { scale, colourOf } = colouring(`${kind}:v`, { members, stateKeys, tokens, isDark: false });
  expect([scale !== undefined, new Set(members.map(colourOf)).size]).toEqual([hasScale, members.length]);
});
