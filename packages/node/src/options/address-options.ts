/** Checks the options that are addresses, and converts them. No DNS name is resolved. */

import { addressBytes, addressText } from "@hearsay/core";
import { optionError } from "../api/errors.ts";
import { barePortRule, isBarePort, parseTarget, splitHostPort, splitRange } from "../network/target.ts";

export function checkBind(option: string, bind: unknown, defaultPort: number): { host: string; port: number } {
  const rule = `must be a string such as "0.0.0.0:${defaultPort}" or "[::]:${defaultPort}"`;
  if (typeof bind !== "string") throw optionError(option, bind, rule);
  if (isBarePort(bind)) throw optionError(option, bind, barePortRule(bind, "0.0.0.0"));
  const split = splitHostPort(bind.trim());
  if ("problem" in split) throw optionError(option, bind, split.problem);
  const host = split.host === "" ? "0.0.0.0" : split.host;
  const port = split.port ?? defaultPort;
  return { host: plainHost(option, bind, host, "0.0.0.0, 10.0.0.5 or [::1]"), port };
}

/** As `checkBind`, for an address that may have a range of ports. */
export function checkBindRange(option: string, bind: unknown, defaultPort: number) {
  const range = splitRange(String(bind));
  if ("problem" in range) throw optionError(option, bind, range.problem);
  const { host, port } = checkBind(option, range.first === undefined ? bind : range.host, defaultPort);
  return { host, first: range.first ?? port, last: range.last ?? port };
}

export function checkAdvertise(option: string, advertise: unknown): { host: string; port: number | undefined } {
  if (typeof advertise !== "string") throw optionError(option, advertise, "must be a string of the form host[:port]");
  if (isBarePort(advertise)) throw optionError(option, advertise, barePortRule(advertise, "10.0.0.5"));
  const split = splitHostPort(advertise.trim());
  if ("problem" in split) throw optionError(option, advertise, split.problem);
  if (split.host === "") throw optionError(option, advertise, "must include a host");
  if (split.port === 0) throw optionError(option, advertise, "must have a port from 1 to 65535");
  const host = plainHost(option, advertise, split.host, "10.0.0.5 or [2001:db8::5]");
  if (host === "0.0.0.0" || host === "::") {
    throw optionError(option, advertise, "must be a specific address that other members can reach");
  }
  return { host, port: split.port };
}

/**
 * The normal form of an IP address, or the unchanged name.
 * @param examples correct values for the error message
 */
function plainHost(option: string, value: string, host: string, examples: string): string {
  const target = parseTarget(host.includes(":") ? `[${host}]` : host);
  if ("problem" in target) {
    // The value has a port, so a number before the colon is no bare port.
    throw optionError(option, value, isBarePort(host) ? "must be a valid IP address" : target.problem, {
      hint: `use an address such as ${examples}, with an optional port`,
    });
  }
  if (target.kind === "srv") throw optionError(option, value, "must be an address rather than an SRV name");
  if (target.kind === "host") return target.host;
  const bytes = addressBytes(host);
  return bytes ? addressText(bytes) : host;
}

export function checkSeeds(option: string, seeds: unknown): string[] {
  if (!Array.isArray(seeds)) throw optionError(option, seeds, 'must be an array of addresses such as "10.0.0.1:7946"');
  return seeds.map((seed: unknown, i) => {
    if (typeof seed !== "string")
      throw optionError(`${option}[${i}]`, seed, "must be a string of the form host[:port]");
    const target = parseTarget(seed);
    if ("problem" in target) throw optionError(`${option}[${i}]`, seed, target.problem, { hint: target.hint });
    return seed;
  });
}
