/**
 * Validation of decoded packet messages. memberlist does not check these fields. The checks do not affect compatibility,
 * because correct peers never send such messages.
 */

import {
  type Alive,
  type DropReason,
  type IndirectPing,
  namedVersionBytes,
  type PingSource,
  versionBytes,
} from "@hearsay/core";
import { maxMetaBytes } from "./limits.ts";

/** Requires a name, an address of 4 or 16 bytes, and a meta within its limit. Version bytes without a process id become six, or null. */
export function checkAlive(alive: Alive): DropReason | undefined {
  if (alive.node === "") return "name-invalid";
  if (!isAddress(alive.addr)) return "address-length";
  if (alive.meta !== null && alive.meta.length > maxMetaBytes) return "meta-too-long";
  if (alive.vsn !== null && alive.vsn.length !== versionBytes && alive.vsn.length !== namedVersionBytes)
    alive.vsn = alive.vsn.length < versionBytes ? null : alive.vsn.subarray(0, versionBytes);
  return undefined;
}

/** Requires a source address of 4 or 16 bytes, or none. Changes an empty one to null. */
export function checkSource(ping: PingSource): DropReason | undefined {
  if (ping.sourceAddr === null || isAddress(ping.sourceAddr)) return undefined;
  if (ping.sourceAddr.length > 0) return "address-length";
  ping.sourceAddr = null;
  return undefined;
}

/** Requires a valid target address, and a valid source address or none. */
export function checkIndirectPing(ping: IndirectPing): DropReason | undefined {
  return isAddress(ping.target) ? checkSource(ping) : "address-length";
}

/** Whether the bytes have the length of an IPv4 or IPv6 address. */
export function isAddress(addr: Uint8Array | null): boolean {
  return addr !== null && (addr.length === 4 || addr.length === 16);
}
