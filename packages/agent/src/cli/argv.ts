/**
 * Parses flags by Go's rules: `-name value`, `-name=value`, `--name value` and `--name=value`. A switch has the value "true" or
 * "false". Unlike in Go, flags may also follow arguments, except for commands whose arguments are data. `--` ends the flags.
 */
import { editDistance } from "@hearsay/core";
import { type FlagSpec, UsageError } from "./spec.ts";

interface Words {
  /** Names and values of the flags, in the order given. */
  readonly given: readonly (readonly [name: string, value: string])[];
  readonly args: readonly string[];
}

/**
 * Throws UsageError for an unknown flag, a missing value, and a switch that is neither true nor false.
 * @param flagsFirst no flags are accepted after the first argument, as in Go
 */
export function readWords(argv: readonly string[], flags: readonly FlagSpec[], flagsFirst = false): Words {
  const given: [string, string][] = [];
  const args: string[] = [];
  for (let i = 0; i < argv.length; i++) {
    const word = argv[i]!;
    if (word === "--") {
      args.push(...argv.slice(i + 1));
      break;
    }
    if (!isFlag(word)) {
      if (flagsFirst) {
        args.push(...argv.slice(i));
        break;
      }
      args.push(word);
      continue;
    }
    const [, name = "", inline] = /^--?([^=]*)(?:=(.*))?$/s.exec(word)!;
    const flag = flags.find((known) => known.name === name);
    if (flag === undefined) throw unknownFlag(name, flags);
    if (flag.value === undefined) given.push([name, switchValue(name, inline)]);
    else if (inline !== undefined) given.push([name, inline]);
    else if (++i < argv.length) given.push([name, argv[i]!]);
    else throw new UsageError(`-${name} requires a value: -${name}=${flag.value}`);
  }
  return { given, args };
}

/** The agent has Serf's names for these flags, and other commands that join a pool the second. The rest are from other tools. */
const SYNONYMS = [
  ["node", "name", "id"],
  ["join", "seeds", "seed", "peer", "peers"],
  ["encrypt", "secret", "password"],
];

/** The forms that a command may have in place of a flag of other commands, other tools or textbooks. */
const OTHER_FORMS = new Map([
  ["config", "config-file"],
  ["json", "format=json"],
  ["format", "json"],
  ["members", "nodes"],
  ["fanout", "gossip-nodes"],
  ["fan-out", "gossip-nodes"],
]);

/** Other tools take an address in parts. */
const ADDRESS_WORDS = ["port", "p", "host", "hostname", "address", "addr", "listen", "url"];

function unknownFlag(name: string, flags: readonly FlagSpec[]): UsageError {
  const names = flags.map((flag) => flag.name);
  // In other commands these words mean other things, such as the name of a file.
  const joinsPool = names.includes("join") || names.includes("seeds");
  const synonyms = joinsPool ? SYNONYMS.find((words) => words.includes(name)) : undefined;
  const addressFlag = ["bind", "rpc-addr"].find((word) => names.includes(word));
  const address = addressFlag && ADDRESS_WORDS.includes(name) ? `${addressFlag}=HOST:PORT` : undefined;
  const form = OTHER_FORMS.get(name);
  const otherForm = names.some((known) => known === form?.split("=")[0]) ? form : undefined;
  const meant = synonyms?.find((word) => names.includes(word)) ?? address ?? otherForm ?? nearest(name, names);
  return new UsageError(`unknown flag -${name}${meant === undefined ? "" : `; did you mean -${meant}?`}`);
}

/**
 * A single dash is an argument, and so is a negative number, since no flag begins with a digit. So is a public key: one in 64
 * begins with a dash.
 */
function isFlag(word: string): boolean {
  return word.startsWith("-") && word !== "-" && !/^-(\.?\d|[\w-]{42}$)/.test(word);
}

/** The words in which flags are accepted for a command with `flagsFirst`: all before the first argument or `--`. */
export function wordsBeforeData(argv: readonly string[], flags: readonly FlagSpec[]): readonly string[] {
  let i = 0;
  for (; i < argv.length; i++) {
    const word = argv[i]!;
    if (!isFlag(word) || word === "--") break;
    const [, name, inline] = /^--?([^=]*)(=.*)?$/s.exec(word)!;
    if (inline === undefined && flags.some((flag) => flag.name === name && flag.value !== undefined)) i++;
  }
  return argv.slice(0, i);
}

function switchValue(name: string, inline: string | undefined): "true" | "false" {
  // The values that Go's flag package accepts.
  if (inline === undefined || /^(1|t|true|T|TRUE|True)$/.test(inline)) return "true";
  if (/^(0|f|false|F|FALSE|False)$/.test(inline)) return "false";
  throw new UsageError(`-${name} is a boolean flag: use -${name} or -${name}=false, not -${name}=${inline}`);
}

/** The end of an error about an unknown word: `; did you mean "members"?`. Empty if no known word is similar. */
export function suggestion(
  word: string,
  known: readonly (string | { name: string })[],
  shown = (near: string) => `"${near}"`,
): string {
  const words = known.map((one) => (typeof one === "string" ? one : one.name));
  const near = nearest(word, words);
  return near === undefined ? "" : `; did you mean ${shown(near)}?`;
}

/** The known word that was most likely meant by a misspelt one; undefined if none is similar. */
export function nearest(word: string, words: readonly string[]): string | undefined {
  const longer = words.filter((one) => word.length >= 2 && one.startsWith(word));
  if (longer.length === 1) return longer[0];
  const ranked = words
    .map((one) => ({ one, distance: editDistance(word, one, true) }))
    .sort((a, b) => a.distance - b.distance);
  const best = ranked[0];
  return best !== undefined && 3 * best.distance <= word.length ? best.one : undefined;
}
