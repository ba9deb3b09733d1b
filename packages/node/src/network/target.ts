/**
 * Parses the addresses that users write: `[name/]host[:port[-port]]`, `srv:_service._proto.domain`, and bind addresses. `resolve.ts`
 * looks up their names.
 */

import { addressBytes, addressText } from "@hearsay/core";

export type Target =
  | ({ readonly kind: "address"; readonly text: string; readonly address: string } & Ports)
  | ({ readonly kind: "host"; readonly text: string; readonly host: string } & Ports)
  | { readonly kind: "srv"; readonly text: string; readonly service: string };

interface Ports {
  readonly port: number | undefined;
  /** Of a range, which begins at `port`. */
  readonly lastPort?: number;
}

/** Stands for the program's function in a list of seeds. It is no valid target. */
export const seedFunction = "function()";

/** Most ports of a range. */
const MAX_RANGE = 256;

/** The rule that an address breaks, such as "must include a host". */
interface TargetProblem {
  readonly problem: string;
  readonly hint?: string;
}

/** The hint for an item of a list that has several addresses, separated by commas. */
export const ONE_FOR_EACH_ITEM = "use one array item for each address";

/** DNS names: labels of letters, digits, `-` and `_`, at most 253 characters, with an optional dot at the end. */
const hostPattern =
  /^(?=.{1,254}$)([a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?\.)*[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?\.?$/i;

/** Whether an address is only a port. The system's resolver would read it as a host: 7946 is 0.0.31.10. */
export function isBarePort(text: string): boolean {
  return /^[1-9]\d{0,4}$/.test(text.trim());
}

/** The rule that a bare port breaks. @param host an example */
export function barePortRule(port: string, host: string): string {
  return `must be HOST:PORT, such as ${host}:${port.trim()}`;
}

/** Parses the target of a join. A name before a slash is allowed, as in memberlist, but has no effect. */
export function parseTarget(text: string): Target | TargetProblem {
  const slash = text.indexOf("/");
  const rest = (slash < 0 ? text : text.slice(slash + 1)).trim();
  if (rest.includes(",")) return { problem: "must be a single address", hint: ONE_FOR_EACH_ITEM };
  if (isBarePort(text)) return { problem: barePortRule(text, "127.0.0.1") };
  const srv = /^srv:\/{0,2}/i.exec(text.trim());
  if (srv || rest.startsWith("_")) {
    const service = srv ? text.trim().slice(srv[0].length) : rest;
    if (service.includes(":")) return { problem: "must not include a port with an SRV name" };
    if (!hostPattern.test(service)) return { problem: "must be an SRV name of the form srv:_service._proto.domain" };
    return { kind: "srv", text, service };
  }
  const range = splitRange(rest);
  if ("problem" in range) return range;
  const last = range.last === undefined ? {} : { lastPort: range.last };
  const split = splitHostPort(range.first === undefined ? rest : `${range.host}:${range.first}`);
  if ("problem" in split) return split;
  const { host, port } = split;
  if (host === "") return { problem: "must include a host" };
  if (port === 0) return { problem: "must have a port from 1 to 65535" };
  const bytes = addressBytes(host);
  if (bytes) return { kind: "address", text, address: addressText(bytes), port, ...last };
  if (/^[\d.]+$/.test(host) || host.includes(":")) return { problem: "must be a valid IP address" };
  if (!hostPattern.test(host)) return { problem: "must be an IP address or a host name" };
  return { kind: "host", text, host, port, ...last };
}

/** Splits `host:first-last`. Any other text is returned as `host`. */
export function splitRange(text: string): { host: string; first?: number; last?: number } | TargetProblem {
  const [, host, ...ports] = /^(\[.*\]|[^:]*):(\d+)-(\d+)$/.exec(text) ?? [];
  if (host === undefined) return { host: text };
  const [first, last] = ports.map(Number) as [number, number];
  if (first >= 1 && first <= last && last <= 65535 && last - first < MAX_RANGE) return { host, first, last };
  return { problem: `must have an ascending range of at most ${MAX_RANGE} ports from 1 to 65535, such as 7946-7961` };
}

/**
 * Splits `host`, `host:port`, `:port`, `[v6]`, `[v6]:port`, or an IPv6 address without brackets and port (two colons or more).
 * `host` is "" if it is missing.
 */
export function splitHostPort(text: string): { host: string; port: number | undefined } | TargetProblem {
  let host = text;
  let portText: string | undefined;
  if (text.startsWith("[")) {
    const end = text.indexOf("]");
    if (end < 0) return { problem: "must have a closing bracket after the IPv6 address" };
    host = text.slice(1, end);
    const after = text.slice(end + 1);
    if (!host.includes(":")) return { problem: "must use brackets only around an IPv6 address" };
    if (after !== "" && !after.startsWith(":")) return { problem: "must have the form [address]:port" };
    if (after !== "") portText = after.slice(1);
  } else {
    const colon = text.indexOf(":");
    if (colon >= 0 && text.indexOf(":", colon + 1) < 0) {
      host = text.slice(0, colon);
      portText = text.slice(colon + 1);
    }
  }
  if (host.includes("%")) return { problem: "must not include an IPv6 zone ID" };
  if (portText === undefined) return { host, port: undefined };
  if (!/^\d{1,5}$/.test(portText) || Number(portText) > 65535) {
    return { problem: "must have a port from 0 to 65535" };
  }
  return { host, port: Number(portText) };
}
