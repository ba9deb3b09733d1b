/**
 * docs/agent/commands.md has all commands, and has or links to their flags.
 * The tables of docs/agent/configuration.md have the settings of the agent, and no others.
 */
import { readFileSync } from "node:fs";
import { posix } from "node:path";
import { describe, expect, test } from "vitest";
import { MEMBER_FLAGS } from "../../../hearsay/src/commands/specs.ts";
import { COMMAND_SPECS, settingEntries } from "../../test/composed.ts";
import { type AgentSetting, isRepeatable } from "../config/settings.ts";
import { formatDuration } from "../duration.ts";
import { RPC_FLAGS } from "./client/rpc-connection.ts";

const read = (name: string) => readFileSync(new URL(`../../../../docs/${name}`, import.meta.url), "utf8");
const commandsPage = `${read("agent/commands.md")}\n## `;
const agentPage = read("agent/configuration.md");
/** Without `sim` and `plan`, whose many settings are described by their help and on their own pages. */
const told = COMMAND_SPECS.filter(({ name }) => name !== "sim" && name !== "plan");

function section(name: string): string {
  const [, text] = new RegExp(`^## hearsay ${name}\n(.*?)(?=^## )`, "ms").exec(commandsPage) ?? [];
  return text ?? "";
}

/** The pages that describe a command's subcommands and flags in place of its section. */
const topics: Record<string, string> = {
  agent: "agent/configuration.md",
  device: "fleets/sleeping-devices.md",
  health: "production/health-checks.md",
  identity: "production/signed-claims.md",
  rollout: "fleets/rollouts.md",
};

/** The section of a command or subcommand, and the topic's page to which that section links. */
function description(name: string): string {
  const command = name.split(" ")[0]!;
  const topic = topics[command];
  if (topic === undefined) return section(command);
  expect(section(command), name).toContain(`](${posix.relative("agent", topic)}`);
  return section(command) + read(topic);
}

test("commands", () => {
  expect(told.length).toBeGreaterThan(15);
  for (const { name } of COMMAND_SPECS) expect(section(name), name).not.toBe("");
});

test("flags, in their command's description", () => {
  const everybodys = new Set([...RPC_FLAGS, ...MEMBER_FLAGS].map(({ name }) => name));
  for (const { name, flags } of told.flatMap((spec) => [spec, ...(spec.verbs ?? [])])) {
    const text = description(name);
    for (const flag of flags) {
      if (everybodys.has(flag.name) && name !== "agent") continue;
      expect(text, `${name} -${flag.name}`).toMatch(new RegExp(`-${flag.name}(?![\\w-])`));
    }
  }
});

test("subcommands, in the description of their command", () => {
  const verbs = told.flatMap((spec) => spec.verbs ?? []);
  expect(verbs.length).toBeGreaterThan(10);
  for (const { name } of verbs) expect(description(name), name).toContain(`hearsay ${name}`);
});

interface SettingRow {
  readonly key: string;
  /** As in the page: `-join=ADDRESS` ∗ */
  readonly flag: string;
  readonly default: string;
}

/** The rows of all tables with a column "Key". */
function settingRows(page: string): SettingRow[] {
  const tables = [...page.matchAll(/^\|.*\n\| ---.*\n((?:\|.*\n)+)/gm)].map(([table]) => table.trimEnd().split("\n"));
  return tables.flatMap(([head, , ...rows]) => {
    const columns = cells(head!);
    if (!columns.includes("Key")) return [];
    return rows.map((row) => {
      const cell = (name: string) => cells(row)[columns.indexOf(name)] ?? "";
      // `mdns` (object): `interface`
      const key = [...cell("Key").matchAll(/`(.*?)`/g)].map(([, word]) => word).join(".");
      return { key, flag: cell("Flag"), default: cell("Default").replaceAll("`", "") };
    });
  });
}

const cells = (row: string) =>
  row
    .split(/(?<!\\)\|/)
    .slice(1, -1)
    .map((cell) => cell.trim());

function documentedFlag(setting: AgentSetting): string {
  if (setting.flag === undefined) return "";
  const [name, placeholder] = setting.flag;
  const value = setting.choices?.join("\\|") ?? placeholder;
  return `\`-${name}${value === undefined ? "" : `=${value}`}\`${isRepeatable(setting) ? " ∗" : ""}`;
}

/** Beginnings of the texts for a default value: help and page add the port to the gossip address. */
function defaultTexts({ kind, default: value }: AgentSetting): readonly string[] {
  if (typeof value === "boolean") return value ? ["on"] : ["off", "false"];
  if (typeof value === "number") return [kind === "duration" ? formatDuration(value) : `${value}`];
  return typeof value === "string" && value !== "" ? [value.toLowerCase()] : ["none"];
}

describe("the settings of the agent", () => {
  const rows = settingRows(agentPage);
  const settings = settingEntries.map(([, setting]) => setting);

  test("the page has each key with its flag, once, and no others", () => {
    const sorted = (pairs: readonly string[]) => [...pairs].sort();
    expect(sorted(rows.map(({ key, flag }) => `${key} ${flag}`))).toEqual(
      sorted(settings.map((setting) => `${setting.key} ${documentedFlag(setting)}`)),
    );
  });

  test.each(settings.filter((setting) => setting.default !== undefined))("default of $key", (setting) => {
    const shown = rows.find(({ key }) => key === setting.key)?.default;
    expect(shown).toMatch(new RegExp(`^(${defaultTexts(setting).join("|")})`));
    // Help has the defaults of values, but not "off" and "none".
    const [text] = defaultTexts(setting);
    if (setting.flag?.[1] !== undefined && text !== "none") expect(setting.help).toContain(text);
  });
});
