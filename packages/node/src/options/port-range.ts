/** A range of ports in the option `bind`: several processes on a host start with equal options, and each takes the first free port. */

import { hostname } from "node:os";
import { NodeError, optionError, systemCode } from "../api/errors.ts";
import type { PoolOptions } from "../api/options-api.ts";
import { withCopiedKeys } from "../keys/encryption-key.ts";
import { parseTarget, splitRange } from "../network/target.ts";
import { checkAdvertise } from "./address-options.ts";

/** In the options for a port: the first port of the range that was in use. */
export const takenPortKey = Symbol("takenPort");

/**
 * Calls `start` with the options for each port of the range, until the port is free. Without a range the options are unchanged.
 * @throws NodeError BAD_OPTION, ADDRESS_IN_USE, BIND_FAILED, and the errors of `start`
 */
export async function onFreePort<O extends PoolOptions, T>(options: O, start: (options: O) => Promise<T>): Promise<T> {
  if (options?.bind === undefined) return start(options).catch(explainDefaultPort);
  if (typeof options.bind !== "string") return start(options);
  const { bind, advertise, seeds, name } = options;
  const range = splitRange(bind.trim());
  if ("problem" in range) throw optionError("bind", bind, range.problem);
  const { host, first, last } = range;
  if (first === undefined) return start(options);
  if (advertise !== undefined && checkAdvertise("advertise", advertise).port !== undefined)
    throw optionError("advertise", advertise, "must not include a port when bind has a port range");
  // Wrong seeds pass unchanged, and are refused later.
  const widen = (list: readonly string[] | undefined) =>
    Array.isArray(list) ? list.map((seed) => withPorts(seed, `${first}-${last}`)) : list;
  const wide = typeof seeds === "function" ? async () => widen(await seeds()) : widen(seeds);
  const kept = withCopiedKeys(options);
  let reserved = 0;
  let taken: number | undefined;
  for (let port = first; ; port++) {
    try {
      const ofPort = { bind: `${host}:${port}`, name: name ?? `${hostname()}:${port}`, [takenPortKey]: taken };
      return await start({ ...kept, ...ofPort, seeds: wide });
    } catch (cause) {
      if (!(cause instanceof NodeError)) throw cause;
      if (cause.code === "BIND_FAILED" && systemCode(cause.cause) === "EACCES") reserved++;
      else if (cause.code === "ADDRESS_IN_USE") taken ??= port;
      else throw cause;
      if (port !== last) continue;
      const isRefused = reserved === last - first + 1;
      const problem = isRefused
        ? "reserved or privileged (EACCES); use another range above 1023"
        : `in use${reserved > 0 ? " or reserved" : ""}; widen the range`;
      const text = `bind: all ports of ${bind} are ${problem}`;
      throw new NodeError(isRefused ? "BIND_FAILED" : "ADDRESS_IN_USE", text, { cause, option: "bind" });
    }
  }
}

/** Adds the ports to a seed that has none. */
export function withPorts(seed: string, ports: string): string {
  const target = typeof seed === "string" ? parseTarget(seed) : undefined;
  if (!target || "problem" in target || target.kind === "srv" || target.port !== undefined) return seed;
  const host = target.kind === "host" ? target.host : target.address;
  return `${host.includes(":") ? `[${host}]` : host}:${ports}`;
}

/** The default port is most often held by another copy of the same program. */
function explainDefaultPort(error: unknown): never {
  if (!(error instanceof NodeError) || error.code !== "ADDRESS_IN_USE" || error.option !== "bind") throw error;
  const hint =
    'to run several copies, use a port range such as bind: "127.0.0.1:7946-7961" with seeds: ["127.0.0.1"], or createNode({ ...optionsFromEnv() })';
  throw new NodeError(error.code, `${error.message}; ${hint}`, { cause: error.cause, option: "bind" });
}
