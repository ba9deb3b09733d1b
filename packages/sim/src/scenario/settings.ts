/** Parser for the lines that define the pool of a scenario: `nodes` and `config`. */
import { type ExperimentConfig, profiles, settingWord, swimSettings } from "@hearsay/core";
import type { PoolSettings } from "./scenario.ts";
import { listText, suggestionText, type Words } from "./syntax.ts";

export const nodesUsage =
  "nodes COUNT [profile lan|wan|local] [seed NUMBER] [layer memberlist|serf|hearsay] [fidelity bytes|objects] [meta BYTES]";
export const configUsage = "config SETTING VALUE";

/** Most nodes of a scenario: complete member lists take memory for each pair of nodes. */
const maxNodes = 20_000;
/** Pools above this size pass packets by reference, unless the file states a fidelity. */
const objectsAbove = 2000;

const pairs = ["profile", "seed", "layer", "fidelity", "meta"] as const;

/** Parses the line after `nodes`. */
export function parseNodes(words: Words): PoolSettings {
  words.usage = nodesUsage;
  const nodes = words.integer("COUNT", 1, maxNodes);
  const given = new Map<string, string | number>();
  while (!words.ended) {
    const key = words.next("a setting");
    if (given.has(key)) throw words.wrong(`${key} must appear only once`);
    if (key === "profile") given.set(key, words.choice("profile", ["lan", "wan", "local"]));
    else if (key === "seed") given.set(key, words.integer("seed", 0, Number.MAX_SAFE_INTEGER));
    else if (key === "layer") given.set(key, words.choice("layer", ["memberlist", "serf", "hearsay"]));
    else if (key === "fidelity") given.set(key, words.choice("fidelity", ["bytes", "objects"]));
    else if (key === "meta") given.set(key, words.integer("meta", 0, 512));
    else throw words.wrong(`unknown setting "${key}"${suggestionText(key, pairs) || `; expected ${listText(pairs)}`}`);
  }
  const layer = (given.get("layer") ?? "memberlist") as PoolSettings["layer"];
  if (layer !== "memberlist" && given.has("meta")) {
    throw words.wrong("meta requires layer memberlist; use tags with layer serf");
  }
  return {
    nodes,
    profile: (given.get("profile") ?? "lan") as PoolSettings["profile"],
    seed: (given.get("seed") ?? 1) as number,
    layer,
    fidelity: (given.get("fidelity") ?? (nodes > objectsAbove ? "objects" : "bytes")) as PoolSettings["fidelity"],
    metaBytes: (given.get("meta") ?? 0) as number,
    config: {},
  };
}

const ranges = { ...swimSettings, plainVerdicts: { kind: "switch", min: 0, max: 1 } } as const;

const keys: ReadonlyMap<string, keyof ExperimentConfig> = new Map(
  (Object.keys(ranges) as (keyof ExperimentConfig)[]).map((key) => [settingWord(key), key]),
);

/** Durations that may not be 0: without probes and gossip there is no protocol. */
const neverZero: readonly (keyof ExperimentConfig)[] = [
  "probeIntervalMs",
  "probeTimeoutMs",
  "gossipIntervalMs",
  "streamTimeoutMs",
];

/** Parses the line after `config` and adds the setting. */
export function parseConfig(words: Words, settings: PoolSettings): PoolSettings {
  words.usage = configUsage;
  const word = words.next("SETTING");
  const key = keys.get(word);
  if (key === undefined) {
    const names = [...keys.keys()];
    throw words.wrong(`unknown setting "${word}"${suggestionText(word, names) || "; see docs/internals/scenarios.md"}`);
  }
  const value = readValue(words, word, key);
  words.end();
  return { ...settings, config: { ...settings.config, [key]: value } };
}

function readValue(words: Words, word: string, key: keyof ExperimentConfig): number | boolean {
  const { kind, min, max } = ranges[key];
  switch (kind) {
    case "switch":
      return words.choice(word, ["on", "off"]) === "on";
    case "integer":
      // A scenario may try a pool without gossip.
      return words.integer(word, key === "gossipNodes" ? 0 : min, max);
    case "ms":
      return words.duration(word, neverZero.includes(key) ? 1 : min);
    case "share": {
      const share = words.share(word);
      if (share > max) throw words.wrong(`${word} must be at most ${100 * max}%`);
      return share;
    }
  }
}

/** An error text when two settings contradict each other. */
export function conflictIn({ profile, config }: PoolSettings): string | undefined {
  const { probeIntervalMs, probeTimeoutMs } = { ...profiles[profile], ...config };
  if (probeTimeoutMs <= probeIntervalMs) return undefined;
  return `probe-timeout (${probeTimeoutMs}ms) is longer than probe-interval (${probeIntervalMs}ms)`;
}

/** Names of all settings for `config`. */
export const configNames: readonly string[] = [...keys.keys()];
