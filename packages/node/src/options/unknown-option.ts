/** Refuses unknown options, and suggests the intended one: a similar name, or the same name at another level. */

import { NodeError, shortened } from "../api/errors.ts";
import { nearest } from "./nearest.ts";

/** The names of the settings in each option that is an object. */
export type NestedOptions = Readonly<Record<string, readonly string[]>>;

/** Texts that begin with the name of an option, each with the names that other libraries use for it, in lower case. */
const foreignNames: readonly (readonly [meant: string, names: string])[] = [
  ["config.gossipNodes", "fanout"],
  ["levels", "federation"],
  ['bind, as in bind: "0.0.0.0:7946"', "port host hostname address addr ip listen bindaddr bindport"],
  ['seeds, as in seeds: ["10.0.0.1:7946"]', "url urls uri peer peers nodes hosts members servers join bootstrap"],
  ["name", "id node nodeid nodename"],
  ["keys, with a key from hearsay keygen", "password secret token auth encrypt secretkey encryptionkey"],
  ['tags, as in tags: { role: "web" }', "meta metadata labels role roles"],
  ["meta", "metadata"],
  ["label", "cluster clustername pool namespace"],
  ["name", "namespace"],
  ["logger", "log debug verbose loglevel"],
  ["timeoutMs", "timeout deadline graceperiod"],
  ["ttl, in milliseconds", "ex px expire expires expiresin expiry maxage ttlseconds"],
  ["everyMs", "interval intervalms period repeat"],
  ["maxBytes", "max size maxsize limit"],
  ["cleanup", "onshutdown onstop onclose onsignal"],
];

/** The known option that other libraries call `name`. */
export function ownNameOf(name: string, known: readonly string[]): string | undefined {
  const fits = (meant: string, names: string) =>
    known.includes(meant.split(/\W/)[0]!) && names.split(" ").includes(name.toLowerCase());
  return foreignNames.find(([meant, names]) => fits(meant, names))?.[0];
}

/** The message omits the value, which may be a secret under a misspelt name. */
export function unknownOption(option: string, meant: string | undefined, known?: readonly string[]): NodeError {
  return new NodeError("BAD_OPTION", `unknown option ${shortened(option)}${suggestion(meant, known)}`, { option });
}

/** The end of a message about an unknown option: the intended one, or else all known ones. */
export function suggestion(meant: string | undefined, known?: readonly string[]): string {
  if (meant !== undefined) return `; did you mean ${meant}?`;
  return known === undefined ? "" : `; valid options: ${known.join(", ")}`;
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
    return groups.map((group) => `${group}.${name}`).join(" or ") || undefined;
  };
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined) continue;
    if (!known.includes(name)) {
      const meant = ownNameOf(name, known) ?? placeOf(name) ?? nearest(name, known);
      throw unknownOption(name, meant ?? nearestIn("config", name, nested.config));
    }
    const settings = nested[name];
    if (!settings || typeof value !== "object" || value === null || Array.isArray(value)) continue;
    const key = Object.keys(value).find((key) => value[key] !== undefined && !settings.includes(key));
    if (key !== undefined)
      throw unknownOption(`${name}.${key}`, placeOf(key) ?? nearestIn(name, key, settings) ?? ownNameOf(key, known));
  }
}

/** The full name of the most similar setting in a nested option. */
export function nearestIn(option: string, key: string, known: readonly string[] = []): string | undefined {
  const near = ownNameOf(key, known) ?? nearest(key, known);
  return near && `${option}.${near}`;
}
