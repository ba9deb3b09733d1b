/** Refuses unknown options, and suggests the intended one: a similar name, or the same name at another level. */

import { NodeError } from "../api/errors.ts";
import { nearest } from "./nearest.ts";

/** The names of the settings in each option that is an object. */
export type NestedOptions = Readonly<Record<string, readonly string[]>>;

/** Names that other gossip libraries and the manual use, each with a text that begins with the option's name. */
const foreignNames = new Map([
  ["fanout", "config.gossipNodes"],
  ["federation", "levels"],
  ["port", 'bind, as in bind: "0.0.0.0:7946"'],
]);

/** The message omits the value, which may be a secret under a misspelt name. */
export function unknownOption(option: string, meant: string | undefined): NodeError {
  return new NodeError("BAD_OPTION", `unknown option ${option}${meant ? `; did you mean ${meant}?` : ""}`, { option });
}

/**
 * Checks the names at the top level and in the nested options.
 * @throws NodeError BAD_OPTION
 */
export function refuseUnknown(options: object, known: readonly string[], nested: NestedOptions): void {
  const placeOf = (name: string): string | undefined => {
    if (known.includes(name)) return name;
    const groups = Object.keys(nested).filter((group) => nested[group]!.includes(name));
    // Features inherit their gossip settings from `config`.
    if (groups.includes("config")) return `config.${name}`;
    const meant = foreignNames.get(name);
    // A raw pool and a device lack some options of a node.
    if (meant !== undefined && known.includes(meant.split(/\W/)[0]!)) return meant;
    return groups.map((group) => `${group}.${name}`).join(" or ") || undefined;
  };
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined) continue;
    if (!known.includes(name))
      throw unknownOption(name, placeOf(name) ?? nearest(name, known) ?? nearestIn("config", name, nested.config));
    const settings = nested[name];
    if (!settings || typeof value !== "object" || value === null || Array.isArray(value)) continue;
    const key = Object.keys(value).find((key) => value[key] !== undefined && !settings.includes(key));
    if (key !== undefined) throw unknownOption(`${name}.${key}`, placeOf(key) ?? nearestIn(name, key, settings));
  }
}

/** The full name of the most similar setting in a nested option. */
export function nearestIn(option: string, key: string, known: readonly string[] = []): string | undefined {
  const near = nearest(key, known);
  return near && `${option}.${near}`;
}
