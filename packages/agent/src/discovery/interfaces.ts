/**
 * Network interfaces of this machine: finds the address that `-iface` means, and checks whether a peer is on the local link.
 */

import { BlockList, isIP } from "node:net";
import { type NetworkInterfaceInfo, networkInterfaces } from "node:os";
import { isLinkLocal } from "@hearsay/node/network/advertise";

/** By name. */
export type Interfaces = Readonly<Record<string, readonly NetworkInterfaceInfo[] | undefined>>;

/**
 * The address to bind when both an address and an interface are given. A wildcard is replaced by the interface's address of the
 * same family. Any other address must belong to the interface.
 * @throws Error with a one-line message
 */
export function checkInterface(bindHost: string, name: string, all: Interfaces = networkInterfaces()): string {
  if (bindHost === "" || bindHost === "0.0.0.0") return firstAddress(name, bindHost === "" ? undefined : "IPv4", all);
  if (/^[:0]+$/.test(bindHost)) return firstAddress(name, "IPv6", all);
  const addresses = addressesOf(name, all);
  const wanted = canonical(bindHost);
  if (addresses.some(({ address }) => isSame(address, wanted))) return bindHost;
  const list = addresses.map(({ address }) => address).join(", ") || "no addresses";
  throw new Error(
    `iface: ${JSON.stringify(name)} does not have the bind address ${bindHost} (it has ${list}); bind to one of its addresses or to a wildcard address`,
  );
}

/** Undefined when the system cannot list them, for example without a free file descriptor. Callers then keep the old list. */
export function listInterfaces(): Interfaces | undefined {
  try {
    return networkInterfaces();
  } catch {
    return undefined;
  }
}

/** Whether an address belongs to this machine or to a directly attached network. */
export class LinkScope {
  #list = new BlockList();

  constructor(all: Interfaces = networkInterfaces()) {
    this.refresh(all);
  }

  refresh(all: Interfaces | undefined = listInterfaces()): void {
    if (all === undefined) return;
    const list = new BlockList();
    list.addSubnet("169.254.0.0", 16, "ipv4");
    list.addSubnet("fe80::", 10, "ipv6");
    for (const { cidr, family } of Object.values(all).flatMap((each) => each ?? [])) {
      const [address, prefix] = cidr?.split("/") ?? [];
      if (address !== undefined) list.addSubnet(address, Number(prefix), family === "IPv4" ? "ipv4" : "ipv6");
    }
    this.#list = list;
  }

  /** @param address IP address text; IPv6 may have a zone */
  has(address: string): boolean {
    const bare = canonical(address);
    const version = isIP(bare);
    return version !== 0 && this.#list.check(bare, version === 4 ? "ipv4" : "ipv6");
  }
}

function firstAddress(name: string, family: "IPv4" | "IPv6" | undefined, all: Interfaces): string {
  const usable = addressesOf(name, all).filter(({ address }) => !isLinkLocal(address));
  const first = usable.find((each) => family === undefined || each.family === family);
  if (first) return first.address;
  const kind = family === undefined ? "" : `${family} `;
  throw new Error(
    `iface: ${JSON.stringify(name)} has no routable ${kind}address; assign one, or bind to an address instead`,
  );
}

function addressesOf(name: string, all: Interfaces): readonly NetworkInterfaceInfo[] {
  const addresses = Object.hasOwn(all, name) ? all[name] : undefined;
  if (addresses) return addresses;
  // `networkInterfaces` omits interfaces without an address.
  const names = Object.keys(all).sort().join(", ") || "none";
  throw new Error(`iface: ${JSON.stringify(name)} does not exist or has no address; available interfaces: ${names}`);
}

/** Removes brackets and zone. */
function canonical(address: string): string {
  return address.replace(/^\[(.*)\]$/, "$1").replace(/%.*$/, "");
}

function isSame(address: string, wanted: string): boolean {
  if (address === wanted) return true;
  if (isIP(address) !== 6 || isIP(wanted) !== 6) return false;
  // IPv6 addresses have several spellings. BlockList compares the address itself.
  const list = new BlockList();
  list.addAddress(address, "ipv6");
  return list.check(wanted, "ipv6");
}
