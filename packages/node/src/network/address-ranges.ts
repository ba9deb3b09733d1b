/** Address ranges in CIDR notation: the check of the option `cidrsAllowed`, and of addresses against it. */

import { isIP } from "node:net";
import { addressBytes, mappedBytes } from "@hearsay/core";
import { optionError } from "../api/errors.ts";
import { isLinkLocal, isLoopback, isWildcard } from "./advertise.ts";
import { plainAddress } from "./sockets.ts";
import { ONE_FOR_EACH_ITEM } from "./target.ts";

interface AddressRange {
  /** Always in the 16-byte form, so that a range of mapped addresses contains the IPv4 addresses. */
  readonly base: Uint8Array;
  /** Number of leading bits that an address in the range shares with `base`. */
  readonly bits: number;
}

/** @throws NodeError BAD_OPTION */
export function checkRanges(option: string, ranges: unknown): readonly string[] {
  if (!Array.isArray(ranges)) throw optionError(option, ranges, "must be an array of CIDR ranges such as 10.0.0.0/8");
  for (const [i, range] of ranges.entries()) {
    if (typeof range === "string" && rangeOf(range)) continue;
    if (typeof range === "string" && range.includes(","))
      throw optionError(`${option}[${i}]`, range, "must be a single CIDR range", { hint: ONE_FOR_EACH_ITEM });
    const isAddress = typeof range === "string" && addressBytes(range.trim()) !== undefined;
    const problem = isAddress
      ? `must include a prefix length, as in ${range.trim()}/${range.includes(":") ? 128 : 32}`
      : "must be a CIDR range such as 10.0.0.0/8 or fd00::/8";
    throw optionError(`${option}[${i}]`, range, problem);
  }
  return ranges;
}

/**
 * Whether an IP address is in one of the ranges. Undefined without ranges: all addresses are allowed.
 * @param ranges checked by `checkRanges`
 */
export function allowedBy(ranges: readonly string[]): ((address: string) => boolean) | undefined {
  if (ranges.length === 0) return undefined;
  const known = ranges.map((range) => rangeOf(range)!);
  return (address) => {
    const bytes = addressBytes(plainAddress(address));
    if (!bytes) return false;
    const whole = mappedBytes(bytes);
    return known.some((range) => contains(range, whole));
  };
}

/** The local address from which a node dials the IP address `to`. Undefined: the system chooses. */
export type SourceChoice = (to: string) => string | undefined;

/**
 * Peers check the source address of a TCP connection against their ranges, and on a host with several addresses the system may
 * choose one outside them. A node that is bound to an allowed address therefore dials from that address, as its UDP socket does.
 * The system still chooses for a node outside its own ranges (behind NAT), and for peers that the bound address cannot dial.
 */
export function allowedSource(bound: string, ranges: readonly string[]): SourceChoice | undefined {
  if (isWildcard(bound) || isLinkLocal(bound) || !allowedBy(ranges)?.(bound)) return undefined;
  return (to) => (isIP(to) === isIP(bound) && isLoopback(to) === isLoopback(bound) ? bound : undefined);
}

function rangeOf(text: string): AddressRange | undefined {
  const [, address = "", length = ""] = /^([^/]+)\/(0|[1-9]\d{0,2})$/.exec(text.trim()) ?? [];
  const bytes = addressBytes(address);
  if (!bytes || Number(length) > 8 * bytes.length) return undefined;
  return { base: mappedBytes(bytes), bits: Number(length) + 8 * (16 - bytes.length) };
}

function contains({ base, bits }: AddressRange, address: Uint8Array): boolean {
  for (let i = 0; 8 * i < bits; i++) {
    const ignored = Math.max(0, 8 * (i + 1) - bits);
    if ((base[i]! ^ address[i]!) >> ignored !== 0) return false;
  }
  return true;
}
