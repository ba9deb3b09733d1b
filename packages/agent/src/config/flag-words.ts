/** Rewrites errors for users of the agent: flags, or keys of configuration files, replace the names of library options. */
import { ONE_FOR_EACH_ITEM } from "@hearsay/node/network/target";
import type { AgentConfig, SettingTable } from "./config.ts";

/** A second option in a message, which the first is compared with or requires. */
const OTHER_OPTION = /\bconfig\.\w+Ms\b|(?<= requires )[\w.]+(?=$|[,;])/g;

/** The message of an error from starting a node, with the flag in front if the error names an option. */
export function inFlagWords(error: unknown, config: AgentConfig): string {
  const { option } = error as { readonly option?: string };
  const message = withFlagRemedies((error as Error).message);
  const flag = option === undefined ? undefined : flagOf(option, config);
  if (option === undefined || flag === undefined) return message;
  const rest = afterOption(message, option).replace(OTHER_OPTION, (other) => flagOf(other, config) ?? other);
  return (
    flag + rest.replace(ONE_FOR_EACH_ITEM, "repeat the flag for each address, or use an array in a configuration file")
  );
}

/** A text of the node about a missing key, with the remedies as a user of the command line applies them. */
export function withFlagRemedies(text: string): string {
  return text
    .replace("set a key (npx hearsay keygen)", 'put a key from "hearsay keygen" into HEARSAY_ENCRYPT_KEY')
    .replace("give all members the same key, or", "give all members the same key in HEARSAY_ENCRYPT_KEY, or")
    .replace(/\bor (set )?insecure\b/, "or set -insecure");
}

/** The text to put after the flag: ` must be …` if the option is the subject of the message, otherwise `: problem`. */
function afterOption(message: string, option: string): string {
  // The option may have an index or a key.
  const rest = message.slice(option.length).replace(/^(\.[^:\s]*|\[\d+\])*/, "");
  if (message.startsWith(option) && /^:? /.test(rest)) return rest;
  return `: ${message.replace(/^[A-Za-z]+(\.[^:\s]*|\[\d+\])*: /, "")}`;
}

/** An error text about flags, for a reader who looks at a configuration file: `"bind"` replaces `-bind`. */
export function inKeyWords(text: string, { entries }: SettingTable): string {
  return text.replace(/(?<![\w-])-([a-z][a-z-]*)(?:=(true|false)\b)?/g, (whole, name: string, value?: string) => {
    const setting = entries.find(([, { flag }]) => flag?.[0] === name)?.[1];
    return setting === undefined ? whole : `"${setting.key}"${value === undefined ? "" : `: ${value}`}`;
  });
}

/** The name in `AgentConfig` of the setting with which an error text begins. */
export function settingIn(text: string, { entries }: SettingTable): string {
  const [, word = ""] = /^-?([\w.-]+)/.exec(text) ?? [];
  return entries.find(([, { flag, key }]) => flag?.[0] === word || key === word)?.[0] ?? "";
}

function flagOf(option: string, { startJoin, keyringFile, table }: AgentConfig): string | undefined {
  const seed = /^seeds\[(\d+)\]$/.exec(option)?.[1];
  // The node's seeds are the addresses of -join, then the addresses of -retry-join.
  if (seed !== undefined) return Number(seed) < new Set(startJoin).size ? "-join" : "-retry-join";
  if (option === "keys") return keyringFile === undefined ? "-encrypt" : "-keyring-file";
  for (const [, { option: own, kind, flag, key }] of table.entries) {
    if (own === option.replace(/\[\d+\]$/, "")) return flag ? `-${flag[0]}` : key;
    if (kind === "tags" && option.startsWith(`${own}.`))
      return `${flag ? `-${flag[0]} ` : `${key}.`}${option.slice(own!.length + 1)}`;
  }
  return undefined;
}
