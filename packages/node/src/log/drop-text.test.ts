/** Tests that every drop reason has a text with its cause, and is explained in docs/reference/warnings.md. */

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { features } from "../testing/all-features.ts";
import { dropText } from "./drop-text.ts";

const textOf = (reason: string, isEncrypted = true) => dropText(reason, isEncrypted, features);
const read = (path: string) => readFileSync(new URL(path, import.meta.url), "utf8");

/** The words of a union type, from its source. */
function union(path: string, type: string): string[] {
  const body = new RegExp(`export type ${type} =(.*?);`, "s").exec(read(path))![1]!;
  return [...body.replace(/\/\*.*?\*\//gs, "").matchAll(/"([\w-]+)"/g)].map(([, word]) => word!);
}

/** Fields of counters, from their first value. */
const counted = (path: string, pattern: RegExp) =>
  [...pattern.exec(read(path))![1]!.matchAll(/(\w+): 0/g)].map((m) => m[1]!);

const core = union("../../../core/src/model/drop-reason.ts", "DropReason");
const serf = union("../../../serf/src/model/types.ts", "SerfDropReason");
const extended = union("../../../mesh/src/model/types.ts", "ExtensionDropReason");
const state = union("../../../features/src/state/protocol/model/types.ts", "StateDropReason").map(
  (reason) => `state: ${reason}`,
);
const aggregates = counted("../../../fleet/src/aggregates/protocol/aggregates.ts", /readonly stats = \{(.*?)\}/).map(
  (word) => `aggregates: ${word}`,
);
const channels = counted("../../../features/src/channels/protocol/channels.ts", /readonly stats = \{(.*?)\}/).map(
  (word) => `channels: ${word}`,
);
const counters = ["gap", "full", "own", "malformed", "unsent"].map((word) => `counters: ${word}`);

/** Reasons that also occur in healthy pools. */
const normal = new Set(
  `empty stream-truncated merge-refused unknown-ack serf-too-old serf-unasked serf-surplus-response serf-relay
  extension-stranger terminal-session`.split(/\s+/),
);

const levels = union("../../../fleet/src/levels/protocol/types.ts", "LevelsDropReason").map(
  (reason) => `levels: ${reason}`,
);

test("all parts are looked at", () => {
  expect([core.length, serf.length, extended.length, state.length, aggregates.length, levels.length]).toEqual([
    expect.toSatisfy((n: number) => n >= 35),
    expect.toSatisfy((n: number) => n >= 17),
    5,
    expect.toSatisfy((n: number) => n >= 12),
    7,
    6,
  ]);
  expect(channels).toEqual(["channels: malformed", "channels: unsent", "channels: full"]);
});

test.each([...core, ...serf, ...extended, ...state, ...aggregates, ...counters, ...channels, ...levels])(
  "%s",
  (reason) => {
    const { cause, isNormal = false } = textOf(reason);
    expect(cause).not.toBe(textOf("no such reason").cause);
    expect(cause.length).toBeGreaterThan(20);
    // One clause for the log, without the reason itself, which follows it.
    expect(cause).not.toMatch(/[.\n]$|^[A-Z]/);
    if (!reason.includes(": ")) expect(isNormal).toBe(normal.has(reason));
  },
);

const dropReasons = read("../../../../docs/reference/warnings.md").split(/^## Drop reasons$/m)[1]!;

test("the manual has a remedy or a limit for each reason that is not normal", () => {
  const namesIn = (tables: string, column: number) =>
    tables
      .split("\n")
      .flatMap((line) => [...(line.split("|")[column] ?? "").matchAll(/`([^`]+)`/g)])
      .map(([, reason]) => reason!);
  const wireLimits = read("../../../../docs/reference/wire-limits.md");
  const limits = read("../../../../docs/reference/limits.md") + wireLimits;
  const explained = [...namesIn(dropReasons, 1), ...namesIn(limits, 3)];
  // Replicated state also counts reasons of the layers below it.
  const own = state.filter((reason) => !core.includes(reason.replace("state: ", "")));
  const all = [...core, ...serf, ...extended, ...own, ...channels, ...levels];
  expect(all.filter((reason) => !textOf(reason).isNormal && !explained.includes(reason))).toEqual([]);
  expect(explained.filter((reason) => reason.startsWith("serf-") && !serf.includes(reason))).toEqual([]);
});

test("docs/reference/warnings.md lists the reasons of a healthy pool", () => {
  const [, section] = /^### Normal reasons$(.*?)^### /ms.exec(dropReasons)!;
  const listed = [...section!.matchAll(/^- (?:`(\w+:)`)?(.*)/gm)].flatMap(([, prefix = "", names]) =>
    [...names!.matchAll(/`([\w-]+)`/g)].map(([, name]) => `${prefix} ${name}`.trim()),
  );
  const all = [...core, ...serf, ...extended, ...state, ...aggregates, ...counters, ...channels, ...levels];
  // A refused clock is a fault. Its drops are quiet because the fault has a warning of its own.
  const quiet = all.filter((reason) => textOf(reason).isNormal && reason !== "state: clock-refused");
  expect(listed.sort()).toEqual(quiet.sort());
});

test("no two reasons of one part have the same line", () => {
  for (const part of [core, serf, extended, state, aggregates, counters, channels]) {
    expect(new Set(part.map((reason) => textOf(reason).cause)).size).toBe(part.length);
  }
});

// After an intended change, `npm test -- drop-text -u` writes the new texts.
test("texts", async () => {
  const claims = ["no-key", "invalid"].map((reason) => `claims: ${reason}`);
  const above = ["state: clock-drift", "aggregates: leaps", "decrypt-failed"].map((reason) => `levels ${reason}`);
  const reasons = [
    ...core,
    ...serf,
    ...extended,
    ...state,
    ...aggregates,
    ...counters,
    ...channels,
    "no such reason",
    ...levels,
    ...claims,
    "state: clock-refused",
    ...above,
  ];
  const lines = reasons.map((reason) => `${reason}: ${textOf(reason).cause}`);
  const plain = reasons.filter((reason) => textOf(reason, false).cause !== textOf(reason).cause);
  lines.push(
    "",
    "In a pool without encryption:",
    ...plain.map((reason) => `${reason}: ${textOf(reason, false).cause}`),
  );
  await expect(`${lines.join("\n")}\n`).toMatchFileSnapshot("drop-texts.txt");
});
