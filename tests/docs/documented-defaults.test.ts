/** The defaults of replicated state in the manual, and in the comments from which the API reference is made, are those of the code. */
import { readFileSync } from "node:fs";
import { phiDefaults } from "@hearsay/features/detectors/protocol/phi/phi-config";
import { stateDefaults } from "@hearsay/features/state/protocol/config/config";
import { flowDefaults } from "@hearsay/features/state/protocol/config/flow-config";
import { expect, test } from "vitest";
import { channelDefaults } from "../../packages/features/src/channels/protocol/channels.ts";
import { heartbeatDefaults, phiOf } from "../../packages/features/src/detectors/protocol/phi/heartbeats.ts";
import { aggregateDefaults } from "../../packages/fleet/src/aggregates/protocol/aggregate-config.ts";

const page = (name: string) => readFileSync(new URL(`../../docs/${name}`, import.meta.url), "utf8");
const section = (title: string) =>
  page("reference/options.md")
    .split(/^#+ /m)
    .find((text) => text.startsWith(title))!;
const units: Record<string, number> = { "": 1, h: 3_600_000, min: 60_000, MiB: 2 ** 20 };

/** The value of a table cell, such as `64 MiB` or `"depth"`. Undefined: it is described in words. */
function valueIn(cell: string): unknown {
  const plain = cell.replaceAll(/[`",]/g, "").trim();
  const [, number, unit] = /^([\d\s.]+?) ?(h|min|MiB|)$/.exec(plain) ?? [];
  if (number !== undefined) return Number(number.replaceAll(/\s/g, "")) * units[unit!]!;
  if (plain === "unlimited") return Number.POSITIVE_INFINITY;
  return /^[a-z-]+$/.test(plain) && plain !== "off" ? plain : undefined;
}

/** The cells of a setting's row, without its name. */
function cellsOf(text: string, name: string): string[] {
  const row = text.split("\n").find((line) => line.startsWith(`| \`${name}\` |`));
  expect(row, name).toBeDefined();
  return row!.split("|").slice(2);
}

const hasRow = (text: string, name: string) => text.includes(`\n| \`${name}\` |`);

/** The default that the comment of a setting states. */
function commentedDefault(file: string, name: string): string {
  const source = readFileSync(new URL(`../../packages/features/src/${file}`, import.meta.url), "utf8");
  const comment = source
    .split(`readonly ${name}:`)[0]!
    .split("/**")
    .at(-1)!
    .replaceAll(/\n +\*/g, "");
  const [, value] = /Default:? (?:\S+ if set, else )?(.*?)\.(?!\w)/.exec(comment) ?? [];
  expect(value, name).toBeDefined();
  return value!;
}

test("state", () => {
  const text = section("Settings in `state`");
  const [swim, phi] = (["swim", "phi"] as const).map((detector) => ({
    ...stateDefaults,
    ...heartbeatDefaults(detector),
  }));
  let compared = 0;
  for (const name of Object.keys(stateDefaults) as (keyof typeof stateDefaults)[]) {
    const cell = hasRow(text, name)
      ? cellsOf(text, name)[0]!
      : commentedDefault("state/protocol/config/config.ts", name);
    const [usual, withPhi = usual] = cell.split(/; | with `detector/);
    if (valueIn(usual!) === undefined) continue;
    expect([name, valueIn(usual!), valueIn(withPhi!)]).toEqual([name, swim![name], phi![name]]);
    compared++;
  }
  expect(compared).toBe(Object.keys(stateDefaults).length - 2);
});

test("phi accrual", () => {
  const text = section("Settings in `phi`");
  for (const name of Object.keys(phiDefaults) as (keyof typeof phiDefaults)[]) {
    const usual = commentedDefault("detectors/protocol/phi/phi-config.ts", name);
    const documented = (hasRow(text, name) ? cellsOf(text, name).slice(0, 2) : [usual, usual]).map(valueIn);
    const real = (["swim", "phi"] as const).map((detector) => ({ ...phiDefaults, ...phiOf(detector) })[name]);
    // Some are described in words.
    expect([name, ...documented.map((value, i) => value ?? real[i])]).toEqual([name, ...real]);
  }
});

test("flow control, aggregates and channels", () => {
  for (const [name, value] of Object.entries(flowDefaults))
    expect(valueIn(commentedDefault("state/protocol/config/flow-config.ts", name)), name).toBe(value);
  const counters = page("guides/counters.md");
  for (const name of ["roundMs", "epochRounds"] as const)
    expect(valueIn(cellsOf(counters, name)[0]!)).toBe(aggregateDefaults[name]);
  const { maxMessages, maxBytes, maxAgeMs, maxTotalBytes } = channelDefaults;
  const ofSender = `${maxMessages.toLocaleString("en")} messages, ${maxBytes / 2 ** 20} MiB, ${maxAgeMs / 60_000} min`;
  expect(page("guides/channels.md")).toContain(`| ${ofSender}`);
  expect(page("guides/channels.md")).toContain(`| ${maxTotalBytes / 2 ** 20} MiB;`);
});
